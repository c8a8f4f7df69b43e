using System.Text;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree.Tests;

/// <summary>A tree with many folders remembers them by their paths, and never finds one that is gone.</summary>
public sealed class RecentFoldersTests
{
    private readonly ZnodeTree _tree = new();

    [Fact]
    public void A_walk_finds_the_new_table_of_a_folder_that_was_empty()
    {
        var grid = new Harness();
        grid.Create("/a");
        for (int round = 0; round < 2; round++)
        {
            Assert.Equal(CoordErrorCode.Ok, grid.Create("/a/b"));
            Assert.Equal(CoordErrorCode.Ok, grid.GetData("/a/b"));
            Assert.Equal(CoordErrorCode.Ok, grid.Delete("/a/b"));
        }
    }

    [Theory]
    [InlineData(300)]
    [InlineData(10_000)]
    public void Paths_lead_where_a_walk_does_while_folders_come_go_and_come_back(int folders)
    {
        var random = new SplitMix64(1);
        string AnyName()
        {
            int number = random.Below(folders);
            return number + new string('f', number % 7 == 0 ? number % 140 : 0);
        }

        for (int step = 1; step < 30_000; step++)
        {
            string name = AnyName();
            _tree.BeginUndoable();
            ReadAhead(name);
            for (int changes = random.Below(4); changes > 0; changes--)
            {
                Toggle(Encoding.UTF8.GetBytes(name), removesFolder: random.Below(2) == 0, new Change(step, step));
                Check(AnyName(), name, name);
                ReadAhead(name);
            }

            Action end = random.Below(3) == 0 ? _tree.Rollback : _tree.Commit;
            end();
            _tree.EndEntry();
            Check(AnyName(), name);
        }
    }

    private void ReadAhead(string name)
    {
        _tree.Prefetch.Add(OpCode.GetData, Body.PathWatch($"/{name}/leaf", watch: false));
        _tree.Prefetch.Run();
    }

    private void Toggle(byte[] name, bool removesFolder, Change change)
    {
        Znode folder = _tree.Root.FindChild(name) ?? Create(_tree.Root, name, change);
        if (folder.FindChild("leaf"u8) is not { } leaf)
        {
            Create(folder, "leaf"u8, change);
            return;
        }

        _tree.Delete(leaf, change);
        if (removesFolder)
        {
            _tree.Delete(folder, change);
        }
    }

    private Znode Create(Znode parent, ReadOnlySpan<byte> name, Change change) =>
        _tree.Create(parent, name, null, _tree.Acls.Open, ZnodeKind.Persistent, 0, change);

    private void Check(params string[] names)
    {
        foreach (string name in names)
        {
            Assert.Equal(
                _tree.Root.FindChild(Encoding.UTF8.GetBytes(name))?.FindChild("leaf"u8)?.Slot,
                _tree.Find(Encoding.UTF8.GetBytes($"/{name}/leaf"))?.Slot);
        }
    }
}
