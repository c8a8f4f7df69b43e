using System.Text;
using Orleans.Coord.Jute;
using Orleans.Coord.Migration.Backup;
using Orleans.Coord.Migration.Import;
using Orleans.Coord.Runtime.Admin;
using Orleans.Coord.Runtime.Backup;
using Orleans.Coord.Tree;

namespace Orleans.Coord.SiloHost.Tests.Running;

/// <summary>Backups on schedule, and any moment restored from them.</summary>
public sealed class BackupTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("coord-backup-");
    private readonly List<string> _said = [];

    public void Dispose()
    {
        // A silo that stops does not wait for its last upload, so a file may still appear.
        if (Record.Exception(() => _folder.Delete(recursive: true)) is not null)
        {
            _folder.Delete(recursive: true);
        }
    }

    [Fact]
    public async Task Any_write_of_a_silo_can_be_the_last_one_of_a_restore()
    {
        long[] zxids = new long[40];
        await using (var silo = new TestEnsemble(1, Settings(("SnapshotIntervalMs", "100"))))
        {
            await silo.StartAndServeAsync();
            using var client = Writer.Connect(silo, 1);
            for (int i = 0; i < zxids.Length; i++)
            {
                zxids[i] = client.Create($"/n{i}");
                if (i % 10 == 0)
                {
                    // So that there are several pieces, the first of them before the rest.
                    await BackedUpAsync(silo, 1, zxids[i]);
                }
            }

            await BackedUpAsync(silo, 1, zxids[^1]);
        }

        ArchiveLine line = Assert.Single(await LinesAsync());
        Assert.Empty(line.Gaps());
        foreach (int last in new[] { 5, 17, zxids.Length - 1 })
        {
            CoordStateMachine state = await ReadAsync(line, RestorePoint.Newest with { Zxid = zxids[last] });
            Assert.Equal((last + 1, zxids[last]), (CountOf(state), state.LastApplied));
        }

        // Without the log between there is no way to a later write, and the operator hears which file it is.
        ArchiveFile piece = line.After(line.Snapshots[0].Last)!;
        string file = Path.Combine(_folder.FullName, piece.Name);
        byte[] bytes = await File.ReadAllBytesAsync(file);
        ArchiveLine fromTheFirst = ArchiveLine.Of(
            [line.Snapshots[0].Name, .. line.Pieces.Select(one => one.Name)])[0];
        // One flipped bit may do no harm: gzip can then refer to another place with the same bytes.
        bytes.AsSpan(bytes.Length / 2, 16).Clear();
        await File.WriteAllBytesAsync(file, bytes);
        StartupException damaged = await Assert.ThrowsAsync<StartupException>(
            () => ReadAsync(fromTheFirst, RestorePoint.Newest));
        Assert.Contains($"{piece.Name} is damaged", damaged.Message, StringComparison.Ordinal);
        ArchiveLine without = ArchiveLine.Of(
            [line.Snapshots[0].Name, .. line.Pieces.Where(one => one != piece).Select(one => one.Name)])[0];
        StartupException missing = await Assert.ThrowsAsync<StartupException>(
            () => ReadAsync(without, RestorePoint.Newest));
        Assert.Contains(
            $"log-{line.Snapshots[0].Last + 1:x16}-… is missing", missing.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_store_that_is_away_is_told_of_once_and_costs_clients_nothing()
    {
        string away = _folder.FullName + "-away";
        await using var silo = new TestEnsemble(1, Settings());
        await silo.StartAndServeAsync();
        using var client = Writer.Connect(silo, 1);
        await BackedUpAsync(silo, 1, client.Create("/before"));
        Directory.Move(_folder.FullName, away);
        long during = client.Create("/during");
        await Eventually.TrueAsync(
            async () => await silo.FigureAsync(1, "coord_backup_failures_total") >= 3, "three tries");
        string told = Assert.Single(silo.Told(1, 452));
        Assert.Contains(_folder.FullName, told, StringComparison.Ordinal);
        Directory.Move(away, _folder.FullName);
        await BackedUpAsync(silo, 1, during);
        Assert.Single(await silo.ToldAsync(1, 453));
        Assert.Empty(Assert.Single(await LinesAsync()).Gaps());
    }

    [Fact]
    public async Task What_is_written_while_the_first_snapshot_is_on_its_way_is_in_the_backup()
    {
        using var slow = new SlowStore(_folder.FullName);
        await using var silo = new TestEnsemble(1, [.. Settings(), ("AdminSnapshotIntervalMs", "0")])
        {
            Environment = new SiloEnvironment { OpenBackups = _ => slow },
        };
        await silo.StartAndServeAsync();
        // So far there is nothing to begin a backup with.
        int looks = slow.Looks;
        await Eventually.TrueAsync(() => Task.FromResult(slow.Looks > looks + 1), "a look at the backup");
        using var client = Writer.Connect(silo, 1);
        client.Create("/first");
        await slow.HasSnapshot;
        long last = 0;
        for (int i = 0; i < 24; i++)
        {
            // More than one file of the log has room for; a snapshot lets the silo delete those before it.
            last = client.Create($"/n{i}", 400_000);
            if (i % 8 == 7)
            {
                Assert.Equal(200, (await silo.AskAdminAsync(1, "/commands/snapshot?streaming=false")).Status);
            }
        }

        slow.GoOn();
        await BackedUpAsync(silo, 1, last);
        Assert.Empty(Assert.Single(await LinesAsync()).Gaps());
    }

    [Fact]
    public async Task Snapshots_are_taken_even_if_something_is_written_during_each_upload()
    {
        using var slow = new SlowStore(_folder.FullName);
        await using var silo = new TestEnsemble(1, Settings(("SnapshotIntervalMs", "100")))
        {
            Environment = new SiloEnvironment { OpenBackups = _ => slow },
        };
        await silo.StartAndServeAsync();
        using var client = Writer.Connect(silo, 1);
        using var during = Writer.Connect(silo, 1);
        int writes = 0;
        slow.DuringUpload = () => during.Create($"/n{writes++}");
        slow.GoOn();
        client.Create("/first");
        await Eventually.TrueAsync(
            async () => await LinesAsync() is [{ Snapshots.Count: > 2 }], "further snapshots");
        await silo.StopAsync(1);
    }

    [Theory]
    [InlineData(65, false)]
    [InlineData(90, true)]
    public async Task A_slow_store_keeps_the_log_only_while_its_backlog_is_small(int megabytes, bool letsGo)
    {
        using var slow = new SlowStore(_folder.FullName);
        await using var silo = new TestEnsemble(1, Settings(("MaxLogBytes", "67108864")))
        {
            Environment = new SiloEnvironment { OpenBackups = _ => slow },
        };
        await silo.StartAndServeAsync();
        using var client = Writer.Connect(silo, 1);
        client.Create("/first");
        await slow.HasSnapshot;
        long last = 0;
        for (int i = 0; i < megabytes; i++)
        {
            last = client.Create($"/n{i}", 1_000_000);
        }

        slow.GoOn();
        await BackedUpAsync(silo, 1, last);
        Assert.Equal(letsGo, silo.Told(1, 454).Count > 0);
    }

    [Fact]
    public async Task A_store_that_lists_but_refuses_uploads_does_not_keep_the_log_for_ever()
    {
        using var full = new SlowStore(_folder.FullName);
        full.GoOn();
        RunningSilo? running = null;
        await using var silo = new TestEnsemble(1, Settings(("MaxLogBytes", "67108864")))
        {
            Environment = new SiloEnvironment { OpenBackups = _ => full },
            WhileStarting = started => Task.FromResult(running = started),
        };
        await silo.StartAndServeAsync();
        using var client = Writer.Connect(silo, 1);
        await BackedUpAsync(silo, 1, client.Create("/first"));
        full.DuringUpload = static () => throw new TimeoutException("A library's own exception");
        for (int i = 0; i < 70; i++)
        {
            client.Create($"/n{i}", 1_000_000);
        }

        await Eventually.TrueAsync(() => silo.Told(1, 454).Count > 0, "the log to be let go");
        int looks = full.Looks;
        await Eventually.TrueAsync(() => full.Looks > looks + 1, "another attempt");
        await Eventually.TrueAsync(
            () =>
            {
                client.Create($"/later{++looks}", 1);
                return running!.Replica.AskAsync(static replica =>
                {
                    replica.SnapshotSoon();
                    return replica.FirstReadable.Value > 10;
                });
            },
            "the old log to go");
    }

    [Fact]
    public async Task A_store_that_fails_briefly_keeps_the_log_however_much_of_it_is_backed_up_already()
    {
        using var store = new SlowStore(_folder.FullName);
        store.GoOn();
        await using var silo = new TestEnsemble(1, Settings(("MaxLogBytes", "67108864")))
        {
            Environment = new SiloEnvironment { OpenBackups = _ => store },
        };
        await silo.StartAndServeAsync();
        using var client = Writer.Connect(silo, 1);
        for (int half = 0; half < 2; half++)
        {
            await BackedUpAsync(silo, 1, Enumerable.Range(0, 35).Max(i => client.Create($"/{half}-{i}", 1_000_000)));
        }

        store.DuringUpload = static () => throw new TimeoutException("A library's own exception");
        client.Create("/last");
        await Eventually.TrueAsync(() => silo.Told(1, 452).Count > 0, "a failure");
        int looks = store.Looks;
        await Eventually.TrueAsync(() => store.Looks > looks, "another attempt");
        Assert.Empty(silo.Told(1, 454));
    }

    [Fact]
    public async Task A_snapshot_whose_upload_hangs_does_not_keep_the_log_for_ever()
    {
        using var slow = new SlowStore(_folder.FullName);
        await using var silo = new TestEnsemble(1, Settings(("MaxLogBytes", "67108864")))
        {
            Environment = new SiloEnvironment { OpenBackups = _ => slow },
        };
        await silo.StartAndServeAsync();
        using var client = Writer.Connect(silo, 1);
        client.Create("/first");
        await slow.HasSnapshot;
        for (int i = 0; i < 100; i++)
        {
            client.Create($"/n{i}", 1_000_000);
        }

        await Eventually.TrueAsync(() => silo.Told(1, 454).Count > 0, "the log to be let go");
    }

    [Fact]
    public async Task A_backup_that_cannot_read_the_log_begins_a_new_line_and_stops_nothing()
    {
        RunningSilo? running = null;
        await using var silo = new TestEnsemble(1, Settings())
        {
            WhileStarting = started => Task.FromResult(running = started),
        };
        await silo.StartAndServeAsync();
        using var client = Writer.Connect(silo, 1);
        await BackedUpAsync(silo, 1, client.Create("/first", 1_000_000));
        long last = await running!.Replica.AskAsync(replica =>
        {
            foreach (string segment in Directory.GetFiles(running.Replica.Directory.Path, "*.wal"))
            {
                File.Open(segment, FileMode.Truncate, FileAccess.Write, FileShare.ReadWrite).Dispose();
            }

            return replica.Machine.LastApplied;
        });
        await Eventually.TrueAsync(() => silo.Told(1, 376).Count > 0, "new files");
        await Eventually.TrueAsync(
            () => running.Replica.AskAsync(replica => replica.FirstReadable.Value > last), "a look at the log");
        await BackedUpAsync(silo, 1, client.Create("/second"));
        Assert.Equal(2, (await LinesAsync()).Count);
    }

    [Fact]
    public async Task A_snapshot_that_takes_longer_than_usual_is_still_delivered()
    {
        RunningSilo? running = null;
        await using var silo = new TestEnsemble(1) { WhileStarting = started => Task.FromResult(running = started) };
        await silo.StartAndServeAsync();
        using var client = Writer.Connect(silo, 1);
        long last = client.Create("/a", 1_000_000);
        var admin = new SnapshotAdmin(
            running!.Replica.Pump, running.Replica.Directory, new Wal.NativeDisk(), new(), running.Replica.PeerSettings)
        {
            SnapshotPatience = TimeSpan.Zero,
        };
        Gateway.SnapshotDownload? snapshot = await admin.TakeAsync(default);
        Assert.True(snapshot?.Zxid >= last);
        await snapshot.Content.DisposeAsync();
    }

    [Fact]
    public async Task A_restore_that_fails_or_stalls_does_not_block_the_next_one()
    {
        RunningSilo? running = null;
        await using var silo = new TestEnsemble(1) { WhileStarting = started => Task.FromResult(running = started) };
        await silo.StartAndServeAsync();
        var admin = new SnapshotAdmin(
            running!.Replica.Pump, running.Replica.Directory, new Wal.NativeDisk(), new(), running.Replica.PeerSettings)
        {
            UploadPatience = TimeSpan.Zero,
        };
        using Stream stalled = new System.IO.Pipelines.Pipe().Reader.AsStream();
        DirectoryInfo obstacle = new DirectoryInfo(running.Replica.Directory.Path).CreateSubdirectory("restore.tmp");
        await Assert.ThrowsAsync<UnauthorizedAccessException>(() => admin.RestoreAsync(stalled, default));
        obstacle.Delete();
        for (int attempt = 0; attempt < 2; attempt++)
        {
            (_, string? refusal) = await admin.RestoreAsync(stalled, default).WaitAsync(Eventually.Patience);
            Assert.Contains("has stalled", refusal);
        }
    }

    [Fact]
    public async Task A_restore_that_is_cancelled_after_its_upload_changes_nothing()
    {
        RunningSilo? running = null;
        await using var silo = new TestEnsemble(1) { WhileStarting = started => Task.FromResult(running = started) };
        await silo.StartAndServeAsync();
        using var client = Writer.Connect(silo, 1);
        ReplicaHost host = running!.Replica;
        var admin = new SnapshotAdmin(host.Pump, host.Directory, new Wal.NativeDisk(), new(), host.PeerSettings);
        await using Stream snapshot = (await admin.TakeAsync(default))!.Content;
        using var upload = new AbandonedUpload(snapshot);
        await Assert.ThrowsAsync<OperationCanceledException>(() => admin.RestoreAsync(upload, upload.Gone.Token));
        // A restore would have ended this session.
        client.Create("/after");
    }

    [Fact]
    public async Task The_mark_of_a_log_costs_one_entry_however_large_those_before_it_are()
    {
        RunningSilo? running = null;
        await using var silo = new TestEnsemble(1) { WhileStarting = started => Task.FromResult(running = started) };
        await silo.StartAndServeAsync();
        using var client = Writer.Connect(silo, 1);
        long last = Enumerable.Range(0, 12).Max(i => client.Create($"/n{i}", 500_000));
        long bytes = await running!.Replica.AskAsync(replica =>
        {
            long before = GC.GetAllocatedBytesForCurrentThread();
            LogMark.At(replica, last);
            return GC.GetAllocatedBytesForCurrentThread() - before;
        });
        Assert.InRange(bytes, 0, 3_000_000);
    }

    [Theory]
    [InlineData(10, true)]
    [InlineData(40, false)]
    public async Task A_follower_without_a_line_keeps_a_short_log_so_that_it_can_take_over(int megabytes, bool keeps)
    {
        List<SlowStore> stores = [];
        List<RunningSilo> running = [];
        await using var ensemble = new TestEnsemble(2, Settings(("MaxLogBytes", "67108864")))
        {
            Environment = new SiloEnvironment
            {
                OpenBackups = _ => Note(stores, new(_folder.FullName) { DuringUpload = () => throw new IOException() }),
            },
            WhileStarting = started => Task.FromResult(Note(running, started)),
        };
        await ensemble.StartAndServeAsync();
        int leader = await ensemble.LeaderAsync();
        using var client = Writer.Connect(ensemble, 3 - leader);
        bool isFirst = await running[0].Replica.AskAsync(replica => replica.Raft.Id.Value != leader);
        ReplicaHost follower = running[isFirst ? 0 : 1].Replica;
        LogIndex first = await follower.AskAsync(static replica => replica.Raft.Log.BaseIndex);
        _ = Enumerable.Range(0, megabytes).Max(i => client.Create($"/large{i}", 1_000_000));
        _ = Enumerable.Range(0, 300).Max(i => client.Create($"/small{i}"));
        _ = Enumerable.Range(0, megabytes).Max(i => client.Create($"/more{i}", 1_000_000));
        int[] looks = [.. stores.Select(store => store.Looks)];
        await Eventually.TrueAsync(() => stores.Zip(looks).All(one => one.First.Looks > one.Second + 1), "looks");
        for (int i = 0; i < 3; i++)
        {
            client.Create($"/later{i}");
            await follower.AskAsync(static replica =>
            {
                replica.SnapshotSoon();
                return true;
            });
            await Eventually.TrueAsync(() => follower.AskAsync(replica => !replica.IsSnapshotPending), "a snapshot");
        }

        Assert.Equal(keeps, await follower.AskAsync(replica => replica.Raft.Log.BaseIndex == first));

        static T Note<T>(List<T> all, T one)
        {
            lock (all)
            {
                all.Add(one);
                return one;
            }
        }
    }

    [Fact]
    public async Task A_machine_whose_clock_is_ahead_of_the_group_deletes_no_recent_backup()
    {
        await using var silo = new TestEnsemble(1, Settings(("SnapshotIntervalMs", "100")))
        {
            Environment = new SiloEnvironment { Time = new ShiftedClock(TimeProvider.System) { Days = -30 } },
        };
        await silo.StartAndServeAsync();
        using var client = Writer.Connect(silo, 1);
        long first = client.Create("/first");
        for (int i = 0; i < 6; i++)
        {
            await BackedUpAsync(silo, 1, client.Create($"/n{i}"));
        }

        Assert.InRange(Assert.Single(await LinesAsync()).Pieces[0].First, 1, first);
    }

    [Fact]
    public async Task The_whole_archive_is_listed_only_to_remove_old_files_or_when_the_line_is_gone()
    {
        using var store = new SlowStore(_folder.FullName);
        store.GoOn();
        var clock = new ShiftedClock(TimeProvider.System) { Days = -3 };
        await using var silo = new TestEnsemble(1, Settings(("KeepDays", "1"), ("SnapshotIntervalMs", "3600000")))
        {
            Environment = new SiloEnvironment { OpenBackups = _ => store, Time = clock },
        };
        await silo.StartAndServeAsync();
        int writes = 0;
        async Task WriteAsync()
        {
            using var client = Writer.Connect(silo, 1);
            await BackedUpAsync(silo, 1, client.Create($"/n{writes++}"));
        }

        await WriteAsync();
        await WriteAsync();
        int whole = store.WholeListings;
        await WriteAsync();
        await WriteAsync();
        Assert.Equal(whole, store.WholeListings);

        ArchiveFile oldest = Assert.Single(await LinesAsync()).Snapshots[0];
        for (int day = -2; day <= 2; day += 2)
        {
            await silo.StopAsync(1);
            clock.Days = day;
            await silo.StartAndServeAsync();
            await WriteAsync();
            await WriteAsync();
        }

        await Eventually.TrueAsync(async () => !(await LinesAsync())[^1].Files.Contains(oldest), "old files to go");
        ArchiveLine line = Assert.Single(await LinesAsync());
        Assert.Equal(writes, CountOf(await ReadAsync(line, RestorePoint.Newest)));

        Directory.Move(Path.Combine(_folder.FullName, line.Name), Path.Combine(_folder.FullName, "lost+found"));
        await Eventually.TrueAsync(async () => await LinesAsync() is [.., { Snapshots.Count: > 0 }], "a new line");
    }

    [Fact]
    public async Task Members_share_one_line_and_another_one_goes_on_when_a_member_stops()
    {
        await using var ensemble = new TestEnsemble(3, Settings());
        await ensemble.StartAndServeAsync();
        int leader = await ensemble.LeaderAsync();
        int[] others = [.. Enumerable.Range(1, 3).Where(id => id != leader)];
        using (var client = Writer.Connect(ensemble, leader))
        {
            await BackedUpAsync(ensemble, leader, client.Create("/a"));
        }

        await ensemble.StopAsync(leader);
        int next = await ensemble.LeaderAsync();
        using (var client = Writer.Connect(ensemble, next))
        {
            await BackedUpAsync(ensemble, others[0], client.Create("/b"));
        }

        ArchiveLine line = Assert.Single(await LinesAsync());
        Assert.Equal(2, CountOf(await ReadAsync(line, RestorePoint.Newest)));
    }

    private static int CountOf(CoordStateMachine state)
    {
        // The root, and the three of /zookeeper.
        const int Own = 4;
        return state.ZnodeCount - Own;
    }

    private static Task BackedUpAsync(TestEnsemble silos, int id, long zxid) => Eventually.TrueAsync(
        async () => await silos.FigureAsync(id, "coord_backup_zxid") >= zxid, "the backup to have a write");

    private (string, string)[] Settings(params (string Key, string Value)[] more) =>
    [
        ("Backup:To", _folder.FullName), ("Backup:IntervalMs", "100"),
        .. more.Select(one => ("Backup:" + one.Key, one.Value)),
    ];

    private async Task<IReadOnlyList<ArchiveLine>> LinesAsync()
    {
        using var store = new FolderStore(_folder.FullName);
        return ArchiveLine.Of(await store.ListAsync(CancellationToken.None));
    }

    private async Task<CoordStateMachine> ReadAsync(ArchiveLine line, RestorePoint point)
    {
        using var store = new FolderStore(_folder.FullName);
        string scratch = Path.Combine(_folder.FullName, "scratch");
        return await new ArchiveReader(store, line, scratch, _said.Add).ReadAsync(point, CancellationToken.None);
    }

    /// <summary>A folder that takes snapshots only once it is told to.</summary>
    private sealed class SlowStore(string folder) : IBackupStore
    {
        private readonly FolderStore _folder = new(folder);
        private readonly TaskCompletionSource _hasSnapshot = new(TaskCreationOptions.RunContinuationsAsynchronously);
        private readonly TaskCompletionSource _goOn = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public int Looks { get; private set; }

        public int WholeListings { get; private set; }

        public Action? DuringUpload { get; set; }

        public Task HasSnapshot => _hasSnapshot.Task.Soon();

        public void GoOn() => _goOn.TrySetResult();

        public Task ListAsync(string? after, Action<string> found, CancellationToken cancellationToken)
        {
            Looks++;
            WholeListings += after is null ? 1 : 0;
            return _folder.ListAsync(after, found, cancellationToken);
        }

        public async Task PutAsync(string name, Stream content, CancellationToken cancellationToken)
        {
            if (name.EndsWith(".snap", StringComparison.Ordinal))
            {
                _hasSnapshot.TrySetResult();
                await _goOn.Task.WaitAsync(cancellationToken);
            }

            DuringUpload?.Invoke();
            await _folder.PutAsync(name, content, cancellationToken);
        }

        public Task GetAsync(string name, Stream target, CancellationToken cancellationToken) =>
            _folder.GetAsync(name, target, cancellationToken);

        public Task DeleteAsync(string name, CancellationToken cancellationToken) =>
            _folder.DeleteAsync(name, cancellationToken);

        public void Dispose() => _folder.Dispose();
    }

    /// <summary>A client that creates znodes.</summary>
    internal sealed class Writer(ZooKeeperConnection connection) : IDisposable
    {
        public static Writer Connect(TestEnsemble silos, int id) =>
            new(ZooKeeperConnection.Open("127.0.0.1", (ushort)silos.ClientPort(id), 30_000));

        /// <summary>Creates a znode and returns its zxid.</summary>
        public long Create(string path, int length = 0)
        {
            CoordErrorCode code = connection.Call(
                OpCode.Create2,
                body =>
                {
                    body.WriteString(path);
                    body.WriteBuffer(Encoding.UTF8.GetBytes(("data of " + path).PadRight(length)));
                    body.WriteRaw(Lists.Open);
                    body.WriteInt(0);
                },
                out byte[] reply);
            Assert.Equal(CoordErrorCode.Ok, code);
            var reader = new JuteReader(reply);
            reader.ReadString();
            return reader.ReadStat().Czxid;
        }

        public void Dispose() => connection.Dispose();
    }

    // Its sender leaves when the server has stored everything, and asks for more once again.
    private sealed class AbandonedUpload(Stream content) : MemoryStream
    {
        private int _ends;

        public CancellationTokenSource Gone { get; } = new();

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken)
        {
            int read = await content.ReadAsync(buffer, cancellationToken);
            await (read == 0 && ++_ends == 2 ? Gone.CancelAsync() : Task.CompletedTask);
            return read;
        }
    }
}
