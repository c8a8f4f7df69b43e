using Orleans.Coord.Migration.Import;
using Orleans.Coord.Tree;

namespace Orleans.Coord.SiloHost.Tests.Running;

/// <summary>Windows neither renames nor deletes an open file, unless it was opened so. These run under Wine.</summary>
public sealed class OpenFilesTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("coord-open-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public void A_live_import_goes_on_after_it_has_rewritten_its_file()
    {
        string file = Path.Combine(_folder.FullName, "spool");
        var tree = new TreeImport();
        Assert.True(tree.Put("/kept"u8, new ImportedZnode()));
        using (var spool = Spool.Open(file, static (_, _) => { }))
        {
            spool.Add("/deleted", new ImportedZnode());
            spool.Rewrite(tree);
            spool.Add("/later", new ImportedZnode());
        }

        List<string> paths = [];
        Spool.Open(file, (path, _) => paths.Add(path)).Dispose();
        Assert.Equal(["/kept", "/later"], paths.Intersect(["/deleted", "/kept", "/later"]));
    }

    [Fact]
    public async Task A_slow_download_of_a_snapshot_does_not_stop_the_log()
    {
        RunningSilo? running = null;
        await using var silo = new TestEnsemble(1) { WhileStarting = started => Task.FromResult(running = started) };
        await silo.StartAndServeAsync();
        using var client = BackupTests.Writer.Connect(silo, 1);
        ReplicaHost host = running!.Replica;
        var admin = new SnapshotAdmin(host.Pump, host.Directory, new Wal.NativeDisk(), new(), host.PeerSettings);
        await using Stream slow = (await admin.TakeAsync(default))!.Content;
        string file = host.Directory.FileOf(host.Directory.Snapshots.Latest!);

        for (int round = 0; round < 8; round++)
        {
            client.Create($"/{round}");
            await (await admin.TakeAsync(default))!.Content.DisposeAsync();
        }

        using var downloaded = new MemoryStream();
        await slow.CopyToAsync(downloaded);
        Assert.Equal(slow.Length, downloaded.Length);
        await slow.DisposeAsync();
        await Eventually.TrueAsync(() => !File.Exists(file), "the old snapshot's deletion");
        client.Create("/after");
    }
}
