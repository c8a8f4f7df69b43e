using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Server.Grid;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>A snapshot becomes the data of a namespace's founder, or leaves nothing behind.</summary>
public sealed class SeedsTests : IDisposable
{
    private const long Memory = GridRequest.DefaultMemoryBytes;

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("seeds-");
    private readonly Seeds _seeds;
    private long _ids;

    public SeedsTests() => _seeds = new(
        new CoordSettings { DataDirectory = _folder.FullName, ReplicaId = 4, NamespaceMemoryBytes = 2 * Memory },
        () => ++_ids);

    private string Parent => Path.Combine(_folder.FullName, "namespaces");

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData(0)]
    [InlineData(1L << 60)]
    public async Task It_begins_above_all_known_zxids_and_those_of_earlier_restores(long above)
    {
        long before = FirstZxids.At(DateTimeOffset.UtcNow);
        Seed seed = await MakeAsync("a", Snapshot(), above);

        Assert.Equal((4, 1), (seed.Silo, seed.Space));
        Assert.InRange(seed.Zxid, Math.Max(before, above + (1L << 32)), long.MaxValue);
        Assert.Equal(["a-1-1"], Folders());
        using DataDirectory data = DataDirectory.Open(
            Path.Combine(Parent, "a-1-1"), new WalOptions { OwnThreads = false }, new NativeDisk());
        Assert.Equal((seed.Incarnation, seed.Zxid), (MemberHost.IncarnationOf(data), data.Log.LastIndex.Value));
    }

    [Fact]
    public async Task What_is_refused_leaves_nothing_behind()
    {
        byte[] whole = Snapshot();
        await RefusedAsync("cannot be restored", () => MakeAsync("a", whole[..^9]));
        await RefusedAsync("not the name", () => MakeAsync("../a", whole));
        await RefusedAsync("no room for further writes", () => MakeAsync("a", whole, above: long.MaxValue));
        await RefusedAsync("Pass a larger --memory", () => MakeAsync("a", Snapshot(megabytes: 140)));
        Assert.Empty(Folders());

        static async Task RefusedAsync(string cause, Func<Task> make) =>
            Assert.Contains(cause, (await Assert.ThrowsAsync<GridRefusedException>(make)).Message);
    }

    [Fact]
    public async Task Only_an_old_seed_that_has_never_run_and_is_not_in_the_catalog_is_swept()
    {
        byte[] whole = Snapshot();
        await MakeAsync("abandoned", whole);
        await MakeAsync("replaced", whole);
        DirectoryOwner.Settle(Path.Combine(Parent, "replaced-2-1"), new NativeDisk(), new ReplicaId(1), "2");
        Seed listed = await MakeAsync("listed", whole);
        Catalog catalog = Catalog.Empty.With(new("listed", listed.Space, 2200, Memory, 3, 4, []));

        _seeds.Sweep(catalog, Directory.GetCreationTimeUtc(_folder.FullName));
        Assert.Equal(3, Folders().Length);
        _seeds.Sweep(catalog, DateTime.UtcNow + (2 * Seeds.Life));
        Assert.Equal(["listed-3-1", "replaced-2-1"], Folders());
    }

    private async Task<Seed> MakeAsync(string name, byte[] snapshot, long above = 0)
    {
        using var stream = new MemoryStream(snapshot);
        return await _seeds.MakeAsync(name, stream, above, Memory, CancellationToken.None);
    }

    private string[] Folders() => [.. new DirectoryInfo(Parent).GetDirectories().Select(one => one.Name).Order()];

    private byte[] Snapshot(int megabytes = 0)
    {
        var tree = new TreeImport();
        var znode = new ImportedZnode { Data = new byte[1 << 20] };
        for (int i = 0; i < megabytes; i++)
        {
            Assert.True(tree.Put(System.Text.Encoding.UTF8.GetBytes($"/{i}"), znode));
        }

        DirectoryInfo source = _folder.CreateSubdirectory($"source-{megabytes}");
        ImportTarget.Write(source.FullName, [new ReplicaId(1)], tree.Finish(500));
        return File.ReadAllBytes(source.GetFiles("snapshot-*").Single().FullName);
    }
}
