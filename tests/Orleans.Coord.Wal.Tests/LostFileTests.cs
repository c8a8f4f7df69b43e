using System.Diagnostics;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal.Tests;

/// <summary>Somebody deletes, moves or overwrites single files while the directory is in use.</summary>
public sealed class LostFileTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly Recorder _recorder = new();
    private DataDirectory _directory;
    private long _last;

    public LostFileTests()
    {
        Open().Dispose();
        Shell("cp -r data first");
        _directory = Open();
        _directory.Start(_recorder);
        for (int snapshots = 0; snapshots < 3; snapshots++)
        {
            Append(80);
            TakeSnapshot();
        }

        Shell("cp -r data older");
        Append(80);
        while (!File.Exists(_folder["data/spare.tmp"]))
        {
            Append(1);
        }

        Shell("cp -r data newer");
        _directory.CheckFiles();
        Append(1);
    }

    public void Dispose()
    {
        _directory.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData("rm data/*.snap", true)]
    [InlineData("truncate -s 0 data/*.snap", true)]
    [InlineData("rm $(ls data/*.wal | head -n -1)", true)]
    [InlineData("mv data/*.wal .", true)]
    [InlineData("truncate -s 0 data/*.wal", true)]
    [InlineData("rm data/MANIFEST", true)]
    [InlineData("echo >data/MANIFEST", true)]
    [InlineData("cp first/* data", true)]
    [InlineData("cp older/* data", true)]
    [InlineData("cp newer/* data", true)]
    [InlineData("rm data/*.wal data/*.snap data/MANIFEST", false)]
    [InlineData("rm -f data/*.tmp data/*.wal", false)]
    public void New_files_replace_the_lost_ones(string mistake, bool writesMeanwhile)
    {
        Shell(mistake);
        Append(writesMeanwhile ? 1 : 0);
        _directory.CheckFiles();
        Assert.NotEmpty(_recorder.Lost);
        Assert.Equal(0, _recorder.Replacements);
        Run();
        if (_recorder.SnapshotsNeeded > 0)
        {
            TakeSnapshot();
        }

        (int, int) reported = (_recorder.Lost.Count, _recorder.SnapshotsNeeded);
        _directory.CheckFiles();
        Assert.Equal(reported, (_recorder.Lost.Count, _recorder.SnapshotsNeeded));
        Assert.Equal(1, _recorder.Replacements);
        Append(1);
        AssertRestartFindsAll();
    }

    [Theory]
    [InlineData("touch data/*; cp -al data linked")]
    [InlineData("rm $(ls data/*.snap | head -n 1) $(ls data/*.wal | head -n 1)")]
    [InlineData("rm data/*.tmp")]
    public void Changes_that_lose_nothing_raise_no_alarm(string change)
    {
        Shell(change);
        _directory.CheckFiles();
        Append(80);
        _directory.CheckFiles();
        Assert.Equal((0, 0), (_recorder.Lost.Count, _recorder.SnapshotsNeeded));
        AssertRestartFindsAll();
    }

    [Theory]
    [InlineData("rm data/snapshot*")]
    [InlineData("mv data/snapshot* .")]
    public void A_snapshot_that_is_lost_before_it_is_finished_stops_nothing(string mistake)
    {
        ISnapshotWriter writer = _directory.Snapshots.Create(Make.Metadata(_last));
        writer.Write([1]);
        Run();
        Shell(mistake);
        writer.Commit();
        Run();
        _directory.CheckFiles();
        Assert.Equal(1, _recorder.SnapshotsNeeded);
        TakeSnapshot();
        Append(1);
        AssertRestartFindsAll();
    }

    [Fact]
    public void It_asks_for_snapshots_until_one_covers_the_lost_entries()
    {
        Shell("mv data/*.wal .");
        _directory.CheckFiles();
        TakeSnapshot(behind: 1);
        _directory.CheckFiles();
        Assert.Equal((2, 0), (_recorder.SnapshotsNeeded, _recorder.Replacements));
    }

    [Fact]
    public void Members_stay_known_without_the_file_of_peers()
    {
        var member = new ReplicaId(2);
        new PeerRegistry(_directory.Path, new NativeDisk()).Judge(member, new PeerIdentity(1, 1, 1, 0));
        Shell("rm data/PEERS");
        Assert.True(new PeerRegistry(_directory.Path, new NativeDisk()).Knows(member));
    }

    private DataDirectory Open() => DataDirectory.Open(_folder["data"], Make.SmallOptions, new NativeDisk());

    private void AssertRestartFindsAll()
    {
        _directory.Dispose();
        _directory = Open();
        Assert.Equal((3, Make.HardState(1)), (_directory.Generation, _directory.Log.HardState));
        ILogStore log = _directory.Log;
        Make.AssertEqual(Make.Entries(log.FirstIndex.Value, _last, bytes: 900), Make.ReadAll(log));
    }

    private void Append(int entries)
    {
        for (int i = 0; i < entries; i++)
        {
            _last++;
            _directory.Log.Append([Make.Entry(_last, bytes: 900)], _last == 1 ? Make.HardState(1) : null, _last);
            Run();
        }
    }

    private void TakeSnapshot(int behind = 0)
    {
        ISnapshotWriter writer = _directory.Snapshots.Create(Make.Metadata(_last - behind));
        writer.Write([1]);
        writer.Commit();
        Run();
        _directory.Log.TrimTo(new LogIndex(_last));
        Run();
    }

    private void Run()
    {
        while (_directory.RunOnce())
        {
        }

        Assert.Null(_recorder.Error);
    }

    private void Shell(string command)
    {
        using var shell = Process.Start("/bin/sh", ["-ec", "cd \"$0\"; " + command, _folder.Path]);
        shell.WaitForExit();
        Assert.Equal(0, shell.ExitCode);
    }
}
