using Microsoft.Extensions.Logging;
using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Replication.Owner;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Owner;

/// <summary>
/// One silo's time as the owner of the log: it claims the head, keeps writing it, runs the replica as a group of one,
/// and releases the head. A silo may have any number of these, one after the other.
/// </summary>
/// <param name="disk">Not claimed yet.</param>
/// <param name="note">What the claim writes.</param>
/// <param name="clock">The log's time.</param>
internal sealed class OwnerTerm(RecordDisk disk, OwnerNote note, SharedOwnerClock clock) : IAsyncDisposable
{
    /// <summary>The log's folder on its disk. The data must be found again under any ClusterId.</summary>
    public const string Folder = "/coord";

    // For so many pulses, the founder of a log makes sure that the store shows its head to the others.
    private const int FirstRereads = 30;

    // A store that does not answer must not hold up the silo's stop for longer.
    private static readonly TimeSpan _longestEnd = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan _longestTurn = TimeSpan.FromSeconds(5);

    private readonly CancellationTokenSource _over = new();
    private Task<Exception?>? _pulse;
    private volatile bool _isFull;
    private volatile Upgrade? _upgrade = note.Upgrade;
    private volatile Replica? _replica;
    private long _zxid;
    private volatile int _sessionMs;

    /// <summary>The replica; null until it is loaded.</summary>
    public RunningSilo? Silo { get; private set; }

    /// <summary>The feature level that the next owner needs, and runs with.</summary>
    public byte Level { get; set; } = note.Level;

    /// <summary>What the head says about the upgrade, from the next pulse on.</summary>
    public Upgrade? Upgrade
    {
        get => _upgrade;
        set => _upgrade = value;
    }

    /// <summary>The log's zxid at the last pulse.</summary>
    public long Zxid => Volatile.Read(ref _zxid);

    /// <summary>The longest time-out of a session that it has found in the log, or may grant.</summary>
    public int SessionMs => _sessionMs;

    /// <summary>The sessions that had ephemeral znodes when the replica ended; null if that is not known.</summary>
    public long[]? Holders { get; private set; }

    /// <summary>Whether the store has gone back behind this owner's writes.</summary>
    public bool HasLostWrites { get; private set; }

    /// <summary>The newest head that this owner has written; the default for none.</summary>
    public HeadMark Written => disk.Written is { } last ? new(last.Epoch, last.Sequence) : default;

    /// <summary>How long ago that was.</summary>
    public long QuietMs => Environment.TickCount64 - (disk.Written?.AtMs ?? 0);

    /// <summary>Whether the tree was full at the last pulse.</summary>
    public bool IsFull => _isFull;

    /// <summary>Whether another silo has taken over. The release finds that out at the latest.</summary>
    public bool IsDeposed { get; private set; }

    /// <summary>Completes with the reason when the replica has failed, or another silo has taken over.</summary>
    public Task<Exception> Failure => field ??= Task.WhenAny(_pulse!, Silo!.Failure!).Unwrap()!;

    /// <summary>Claims the head, and loads the replica. Returns false if the head has changed meanwhile.</summary>
    /// <param name="watched">The head as it was read; null if there was none.</param>
    /// <param name="ownership">Has just asked for this claim.</param>
    /// <param name="import">What an empty log begins with; null for an empty tree.</param>
    /// <param name="settings">Checked settings.</param>
    /// <param name="loggers">For the replica and its gateway.</param>
    /// <param name="stop">Ends the waiting for the store.</param>
    public async Task<bool> TryBeginAsync(
        StoredRecord? watched, Ownership ownership, SnapshotImport? import, CoordSettings settings,
        ILoggerFactory loggers, CancellationToken stop)
    {
        await using CancellationTokenRegistration giveUp = stop.Register(disk.StopWaiting);
        (long, long) above = ownership.HasGoneBack ? ownership.Memory.Ceiling(clock.Correct().WallMs) : default;
        if (!await OnOwnThread(() => disk.TryClaim(watched, above)))
        {
            return false;
        }

        // It begins before the loading, or the others would take a loading owner for a dead one.
        _pulse = OnOwnThread<Exception?>(() => Pulse(rereads: watched is null ? FirstRereads : 0));

        if (disk.HasFiles && disk.List(Folder).Count == 0)
        {
            throw new StorageException(
                $"The head record names files, but none in {Folder}, so the tree would be empty. Something else has "
                + "written these records. Choose another ServiceId, or bring the log's records back.");
        }

        _sessionMs = settings.MaxTimeout;
        var storage = new ReplicaStorage(disk, Folder) { Owned = log => Prepare(log, ownership, import) };
        settings = settings with { FeatureLevel = note.Level };
        Silo = await OnOwnThread(() => RunningSilo.Open(
            settings, links: null, loggers, storage, new() { IsEmbedded = true, OwnerClock = clock }));
        Silo.Replica.Pump.Inspect(replica =>
        {
            // A log in a store records no founding. By this line, clients tell the applications of one database apart.
            replica.Machine.ReadRules =
                replica.Machine.ReadRules with { About = $"cluster {Uri.EscapeDataString(note.Cluster)}\n" };
            replica.Reachable(true);
            _replica = replica;
        });
        return await Task.WhenAny(Silo.Replica.Pump.Serving, Failure).WaitAsync(stop) == Failure
            ? throw await Failure
            : true;
    }

    /// <summary>Completes if the replica takes no more turns. The pulse alone would keep the others away.</summary>
    public async Task<Exception> FindHangAsync(CancellationToken over)
    {
        Task turn;
        do
        {
            await Task.Delay(Ownership.PulseMs, over);
            turn = Task.Run(() => Silo!.Replica.Pump.AskAsync(Look), over);
            await turn.WaitAsync(_longestTurn, over).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        while (turn.IsCompleted);

        return new StorageException("The replica has stood still for 5 s. Check the silo's processor and memory.");
    }

    /// <summary>
    /// Releases the head if this silo still has it, and closes the disk. This comes before the replica's end, which the
    /// next owner need not wait for: whatever was acknowledged is in the store.
    /// </summary>
    public async Task ReleaseAsync()
    {
        using var limit = new CancellationTokenSource(_longestEnd);
        await using CancellationTokenRegistration giveUp = limit.Token.Register(disk.StopWaiting);
        await _over.CancelAsync();
        await (_pulse ?? Task.CompletedTask);
        disk.Dispose();
    }

    /// <summary>Ends the replica. One that hangs is left behind.</summary>
    public async ValueTask DisposeAsync()
    {
        Task ending = Task.Run(() => Silo?.DisposeAsync().AsTask() ?? Task.CompletedTask);
        await ending.WaitAsync(_longestEnd).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (ending.IsCompleted && _replica?.Machine is { } tree)
        {
            // No turn runs any more.
            Holders = [.. tree.Sessions.All.Select(static one => one.Id).Where(id => tree.EphemeralCountOf(id) > 0)];
            Volatile.Write(ref _zxid, tree.LastApplied);
        }

        _over.Dispose();
    }

    /// <summary>Runs work that waits for the store, whose calls need the thread pool.</summary>
    public static Task OnOwnThread(Action work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private static Task<T> OnOwnThread<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private bool Look(Replica replica)
    {
        Volatile.Write(ref _zxid, replica.Machine.LastApplied);
        return _isFull = replica.IsTreeFull;
    }

    private void Prepare(OwnedLog log, Ownership ownership, SnapshotImport? import)
    {
        if (!ownership.IsHeadKnown)
        {
            Leap(log, ownership, import);
        }

        Volatile.Write(ref _zxid, log.Tree.LastApplied);
        _sessionMs = log.Tree.Sessions.All.Select(static session => session.TimeoutMs).Append(_sessionMs).Max();
    }

    private void Leap(OwnedLog log, Ownership ownership, SnapshotImport? import)
    {
        // This is the log's time, because this silo's clock may be wrong.
        DateTimeOffset now = DateTimeOffset.FromUnixTimeMilliseconds(clock.Correct().WallMs);
        if (import?.TreeFor(disk, log.Tree.LastApplied, note.Level) is { } tree)
        {
            log.Begin(tree, FirstZxids.After(tree.LastApplied, now));
        }
        else if (ownership.EndsSessions)
        {
            log.LeapWithoutSessions(FirstZxids.OfOwner(log.HighestZxid, ownership.Memory.Zxid, now));
        }
        else
        {
            log.Leap(FirstZxids.OfOwner(log.HighestZxid, ownership.Memory.Zxid, now), note.Level);
        }
    }

    private StorageException? Pulse(int rereads)
    {
        try
        {
            OwnerNote written = note;
            while (!_over.Token.WaitHandle.WaitOne((int)Math.Max(0, Ownership.PulseMs - QuietMs)))
            {
                if (QuietMs >= Ownership.PulseMs || written.Upgrade != Upgrade)
                {
                    written = note with { Upgrade = Upgrade };
                    disk.Touch(written.ToString());
                }

                if (rereads > 0)
                {
                    rereads--;
                    disk.RequireOwnHead();
                }
            }

            disk.Touch((note with { Level = Level, Upgrade = Upgrade, IsReleased = true }).ToString());
            return null;
        }
        catch (DiskException e)
        {
            (IsDeposed, HasLostWrites) = (e.Error == DiskError.TakenOver, e.Error == DiskError.RolledBack);
            return Refusal.DiskFailed(e);
        }
    }
}
