using System.Security.Cryptography;
using Orleans.Coord.Migration;
using Orleans.Coord.Migration.Export;
using Orleans.Coord.Wal;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary><c>recover</c> and <c>export</c> read a stopped silo's directory, which may be the last copy.</summary>
public sealed class SavedStateTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("coord-saved-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void Reading_past_a_damaged_tail_changes_no_file()
    {
        DataDirectory.Open(_folder.FullName, new WalOptions { OwnThreads = false }, new NativeDisk()).Dispose();
        using (FileStream segment = _folder.GetFiles("*.wal").Single().OpenWrite())
        {
            segment.SetLength(segment.Length / 2);
        }

        File.WriteAllText(Path.Combine(_folder.FullName, "notes.tmp"), "an operator's");
        string[] before = Contents();
        SavedState saved = SavedState.OfMember(_folder.FullName, acceptTailLoss: true);
        Assert.Contains("is lost", Assert.Single(saved.Notes), StringComparison.Ordinal);
        Assert.Equal(before, Contents());
        Assert.Throws<StartupException>(() => SavedState.OfMember(_folder.FullName));
    }

    [Fact]
    public void An_import_refuses_a_used_folder_without_opening_it()
    {
        DataDirectory.Open(_folder.FullName, new WalOptions { OwnThreads = false }, new NativeDisk()).Dispose();
        string[] before = Contents();
        Assert.Throws<StartupException>(ImportEmptyTree);
        Assert.Equal(before, Contents());
    }

    [Fact]
    public void The_folder_of_an_import_that_failed_cannot_be_used()
    {
        DirectoryInfo obstacle = _folder.CreateSubdirectory("VOTERS");
        Assert.Throws<Replication.StorageException>(ImportEmptyTree);
        obstacle.Delete();
        var refusal = Assert.Throws<StartupException>(() => SavedState.OfMember(_folder.FullName));
        Assert.Contains("did not finish", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_folder_that_no_silo_has_used_is_not_an_empty_tree()
    {
        var refusal = Assert.Throws<StartupException>(() => SavedState.OfDirectory(_folder.FullName));
        Assert.Contains("not a silo's data directory", refusal.Message, StringComparison.Ordinal);
        Assert.Empty(_folder.GetFiles());
    }

    private void ImportEmptyTree() =>
        ImportTarget.Write(
            TargetFolder.ForSilo(_folder.FullName), [new ReplicaId(1)], new Tree.TreeImport().Finish(5));

    private string[] Contents() =>
    [
        .. _folder.GetFiles().Where(static file => file.Name != "LOCK")
            .Select(static file => file.Name + Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(file.FullName))))
            .Order(StringComparer.Ordinal),
    ];
}
