using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Silo;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Runs voters whose own silos are gone, if all silos can reach their data. So a quorum heals without an operator. When
/// a silo comes back, it takes over its replica, and the silo that ran it stops doing so.
/// </summary>
internal sealed partial class StandIns : IAsyncDisposable
{
    private const string NoMemory = "this silo has too little memory for another tree; give it more";

    // A state that did not fit may have shrunk after this time.
    private const int TooLargeMs = 60_000;

    // When a whole cluster starts, its silos come one after the other.
    private static readonly TimeSpan _patienceAtStart = TimeSpan.FromSeconds(5);

    // A silo that is only restarted is back sooner than this.
    private static readonly TimeSpan _holdDown = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _period = TimeSpan.FromMilliseconds(200);

    // A replica that has not served for so long may have missed a change of the voters. An election is shorter.
    private static readonly TimeSpan _outOfTouch = TimeSpan.FromSeconds(5);

    // If a replica cannot be run here, or soon stops, the attempts become less and less frequent.
    private static readonly TimeSpan _longestRetry = TimeSpan.FromSeconds(5);

    private readonly CoordSettings _settings;
    private readonly IServiceProvider _silo;
    private readonly ReplicaStore _store;
    private readonly ReplicaHost _own;
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _logger;
    private readonly ReplicaSilos _silos;
    private readonly LocalReplicas _local;
    private readonly Dictionary<ReplicaId, Running> _running = [];
    private readonly Dictionary<ReplicaId, long> _goneSince = [];
    private readonly Dictionary<ReplicaId, Trouble> _troubles = [];

    // Replicas that were called here but have no vote. That cannot change until their own silos are back.
    private readonly HashSet<ReplicaId> _voteless = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _watch;
    private volatile RecordDisk? _opening;
    private bool _serves;
    private long _servedAt = Environment.TickCount64;

    // The size of the state that did not fit. Without it, this silo would load that state again and again.
    private (long Bytes, long Until) _tooLarge;

    private StandIns(
        CoordSettings settings, IServiceProvider silo, ReplicaStore store, ReplicaHost own, ILoggerFactory loggers)
    {
        _settings = settings;
        _silo = silo;
        _store = store;
        _own = own;
        _loggers = loggers;
        _logger = loggers.CreateLogger("Orleans.Coord.StandIns");
        _silos = silo.GetRequiredService<ReplicaSilos>();
        _local = silo.GetRequiredService<LocalReplicas>();
        _watch = WatchAsync();
    }

    /// <summary>Watches the cluster until disposed.</summary>
    public static StandIns Start(
        CoordSettings settings, IServiceProvider silo, ReplicaStore store, ReplicaHost own, ILoggerFactory loggers) =>
        new(settings, silo, store, own, loggers);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        // It may wait for a database that does not answer.
        _opening?.StopWaiting();
        await _watch;
        foreach (ReplicaId id in _running.Keys.ToArray())
        {
            await StopAsync(id, "this silo is stopping");
        }

        _stop.Dispose();
    }

    private async Task WatchAsync()
    {
        await PauseAsync(_patienceAtStart);
        string? told = null;
        // Once this silo's own replica has stopped, the silo is about to end.
        while (!_stop.IsCancellationRequested && !_own.Pump.Failure.IsCompleted)
        {
            try
            {
                await LookAsync();
                told = null;
            }
            catch (OperationCanceledException) when (_stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception e)
            {
                // Any error may be gone at the next attempt. It is logged once.
                if (told != e.Message)
                {
                    told = e.Message;
                    Failed(_logger, e);
                }
            }

            await PauseAsync(_period);
        }
    }

    private Task PauseAsync(TimeSpan time) =>
        Task.Delay(time, _stop.Token).ContinueWith(_ => { }, TaskScheduler.Default);

    private async Task LookAsync()
    {
        (List<ReplicaId> mine, ReplicaId[] known) = await MineAsync();
        foreach (ReplicaId id in _troubles.Keys.Where(id => !mine.Contains(id)).ToArray())
        {
            _troubles.Remove(id);
        }

        foreach ((ReplicaId id, Running running) in _running.ToArray())
        {
            if (running.Host.Pump.Failure.IsCompleted)
            {
                string reason = (await running.Host.Pump.Failure).Message;
                await StopAsync(id, reason);
                if (Environment.TickCount64 - running.Since > _longestRetry.TotalMilliseconds)
                {
                    _troubles.Remove(id);
                }

                Postpone(id, reason);
            }
            else if (!mine.Contains(id))
            {
                await StopAsync(id, "another silo runs it now");
            }
            else if (await running.Host.AskAsync(HasNoVote).WaitAsync(_stop.Token))
            {
                _voteless.Add(id);
                mine.Remove(id);
                await StopAsync(id, "it does not vote");
            }
            else if (!await HasMemoryAsync(_running.Count))
            {
                await StopAsync(id, NoMemory);
            }
            else
            {
                // It serves no clients. A member that does is a better leader, but another stand-in is not.
                await running.Host.AskAsync(replica => replica.HandOver(voter => _silos.StandInFor(voter) is null))
                    .WaitAsync(_stop.Token);
            }
        }

        // Checks again, because a silo may have returned while the previous replica was recovering.
        foreach (ReplicaId id in mine.Where(
            id => !_running.ContainsKey(id) && IsDue(id) && _silos.StandInFor(id) == _local.OwnId))
        {
            if (await HasMemoryAsync(_running.Count + 1))
            {
                // Not on this thread, because recovering the data means waiting.
                await Task.Run(() => Run(id));
            }
            else if (known.Contains(id) && _running.Keys.Except(known).ToArray() is [var other, ..])
            {
                await StopAsync(other, "a voter needs the memory");
                return;
            }
            else if (Postpone(id, NoMemory))
            {
                NotRun(_logger, id, NoMemory);
            }
        }
    }

    private static bool HasNoVote(Replica replica) =>
        replica is { CanServe: true, IsVoter: false }
        && replica.Machine.Ensemble.Find(replica.Raft.Id) is { IsObserver: true };

    // Each replica has its own tree and sessions. Together they may take four fifths of the memory.
    private async Task<bool> HasMemoryAsync(int standIns)
    {
        // A new silo's own tree is still empty.
        long tree = 0;
        foreach (ReplicaHost host in _running.Values.Select(static running => running.Host).Append(_own))
        {
            Task<long> size = host.AskAsync(static replica => replica.Machine.StateBytes);
            await Task.WhenAny(size, host.Pump.Failure).WaitAsync(_stop.Token);
            tree = Math.Max(tree, size.IsCompletedSuccessfully ? await size : 0);
        }

        (long now, long most) = (Environment.TickCount64, _settings.Memory.Bytes / 5 * 4 / (1 + standIns));
        _tooLarge = tree > most ? (tree, now + TooLargeMs) : _tooLarge;
        return tree <= most && (_serves || now >= _tooLarge.Until || _tooLarge.Bytes <= most);
    }

    // The voters that this silo must run for others, and all voters that its own replica knows.
    private async Task<(List<ReplicaId> Mine, ReplicaId[] Known)> MineAsync()
    {
        // A change of the voters needs the outgoing ones too, until it is complete.
        (ReplicaId[] known, bool serves) = await _own.AskAsync<(ReplicaId[], bool)>(static replica =>
            ([.. replica.Raft.Configuration.Voters, .. replica.Raft.Configuration.Outgoing], replica.CanServe))
            .WaitAsync(_stop.Token);
        long now = Environment.TickCount64;
        (_serves, _servedAt) = (serves, serves ? now : _servedAt);
        _voteless.RemoveWhere(id => serves || _silos.StandInFor(id) is null);
        // A silo that is new, removed or behind is chosen like any other. But no leader may tell it who the voters are.
        IEnumerable<ReplicaId> voters = known.Length == 0 ? _settings.VoterIds.Union(_local.Called)
            : known.Union(now - _servedAt > _outOfTouch.TotalMilliseconds ? _local.Called : []);
        List<ReplicaId> mine = [];
        foreach (ReplicaId id in voters.Except(_voteless))
        {
            ReplicaId? standIn = _silos.StandInFor(id);
            if (standIn is null)
            {
                _goneSince.Remove(id);
                continue;
            }

            _goneSince.TryAdd(id, now);
            if (standIn == _local.OwnId && now - _goneSince[id] >= _holdDown.TotalMilliseconds)
            {
                mine.Add(id);
            }
        }

        return (mine, known);
    }

    private void Run(ReplicaId id)
    {
        (RecordDisk disk, ReplicaStorage storage) = _store.Of(id);
        ReplicaHost? host = null;
        _opening = disk;
        disk.MayTakeOver = () => _silos.StandInFor(id) == _local.OwnId;
        if (_stop.IsCancellationRequested)
        {
            disk.StopWaiting();
        }

        try
        {
            // Otherwise one silo with a wrong setting would make up a majority, and serve an empty tree.
            if (!disk.WasEverOwned())
            {
                throw new StorageException(
                    "its own silo has never run it in this database. If the group is not new, check Coord:ClusterId, "
                    + "Coord:Database and Coord:Storage");
            }

            host = ReplicaHost.Open(_settings, storage, _loggers, isStandIn: true);
            IReadOnlyList<ReplicaId> voters = FirstVoters.Settle(
                storage.Path, storage.Disk, _settings.VoterIds.Contains(id) ? _settings.VoterIds : []);
            GrainPeerTransport links = PeerAdmission.LinksOf(id, voters, _loggers);
            var memory = new PeerMemory(storage);
            PeerIdentity identity = PeerAdmission.IdentityOf(host.Directory);
            ReplicaOptions options = ReplicaHost.OptionsOf(_settings, id, voters) with
            {
                PeerMemory = memory,
                // The silo's own replica may take half of the memory.
                SnapshotMemoryBytes = _settings.Memory.Bytes / 8,
            };
            host.Start(options, links);
            // If all voters are stand-ins, one of them must add the new silos.
            Roster roster = Roster.Start(_silo, host, _settings.VoterIds, longestAbsence: null, _loggers);
            _running.Add(id, new Running(host, disk, links, memory, roster, Environment.TickCount64));
            LocalReplica guarded = new PeerAdmission(memory, links).Guard(id, host.Pump);
            _local.Add(guarded with { ExpectedFounders = _settings.VoterIds });
            links.Start(_silo, identity, host.Pump);
            Runs(_logger, id);
        }
        catch (Exception e)
        {
            // Whatever went wrong, this silo's own replica is not affected.
            host?.DisposeAsync().AsTask().GetAwaiter().GetResult();
            _store.Release(disk);
            if (!_stop.IsCancellationRequested && Postpone(id, e.Message))
            {
                NotRun(_logger, id, e is StorageException or FeatureLevelException ? e.Message : e.ToString());
            }
        }
        finally
        {
            _opening = null;
        }
    }

    private bool IsDue(ReplicaId id) =>
        !_troubles.TryGetValue(id, out Trouble? trouble) || Environment.TickCount64 >= trouble.NotBefore;

    // Each wait is twice as long as the last. Returns whether the reason is new.
    private bool Postpone(ReplicaId id, string reason)
    {
        Trouble? last = _troubles.GetValueOrDefault(id);
        TimeSpan pause = last is null ? _period : 2 * last.Pause;
        pause = pause < _longestRetry ? pause : _longestRetry;
        _troubles[id] = new Trouble(reason, Environment.TickCount64 + (long)pause.TotalMilliseconds, pause);
        return reason != last?.Reason;
    }

    private async Task StopAsync(ReplicaId id, string reason)
    {
        if (!_running.Remove(id, out Running? running))
        {
            return;
        }

        _local.Remove(id);
        await running.Roster.DisposeAsync();
        await running.Host.HandOverAsync();
        running.Disk.StopWaiting();
        running.Memory.Dispose();
        await running.Host.DisposeAsync();
        running.Links.Stop();
        _store.Release(running.Disk);
        Stopped(_logger, id, reason);
    }

    [LoggerMessage(
        387, LogLevel.Information,
        "The silo of replica {Replica} is gone. This silo runs that replica in its place")]
    private static partial void Runs(ILogger logger, ReplicaId replica);

    [LoggerMessage(
        388, LogLevel.Information,
        "This silo no longer runs replica {Replica} in another silo's place: {Reason}")]
    private static partial void Stopped(ILogger logger, ReplicaId replica, string reason);

    [LoggerMessage(
        389, LogLevel.Warning,
        "The silo of replica {Replica} is gone, and the replica could not be run here: {Reason}. This silo tries "
        + "again; until then the group has one voter less. Start the missing silo if you can")]
    private static partial void NotRun(ILogger logger, ReplicaId replica, string reason);

    [LoggerMessage(
        390, LogLevel.Error,
        "Looking for replicas whose silos are gone failed. This silo tries again. Until it succeeds, these replicas do "
        + "not run. If this lasts, please report it with the exception")]
    private static partial void Failed(ILogger logger, Exception exception);

    // Times are those of Environment.TickCount64.
    private sealed record Running(
        ReplicaHost Host, RecordDisk Disk, GrainPeerTransport Links, PeerMemory Memory, Roster Roster, long Since);

    private sealed record Trouble(string Reason, long NotBefore, TimeSpan Pause);
}
