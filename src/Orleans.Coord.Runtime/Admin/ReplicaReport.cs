using System.Collections.Concurrent;
using System.Globalization;
using System.Text;
using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Figures;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Runtime.Admin;

/// <summary>
/// Answers what the four-letter words and the admin server ask about the replica. It reads the replica in one of its
/// turns.
/// </summary>
internal sealed class ReplicaReport(
    ReplicaHost host, CoordSettings settings, SiloEnvironment environment, IMemberLinks? links = null) : IServerReport
{
    private readonly ReplicaPump _pump = host.Pump;

    // The descriptions that wait for a turn.
    private readonly ConcurrentDictionary<ReportParts, Lazy<Task<ServerStatistics>>> _asked = new();

    public async ValueTask<ServerStatistics?> ReadAsync(ReportParts parts, CancellationToken cancellationToken)
    {
        ServerStatistics server = await DescribeAsync(parts).WaitAsync(cancellationToken);
        var listings = new ReplicaListings(_pump, settings.Memory);
        return server with
        {
            Sessions = parts.HasFlag(ReportParts.Sessions) ? await listings.SessionsAsync(cancellationToken) : [],
            Watches = parts.HasFlag(ReportParts.Watches) ? await listings.WatchesAsync(cancellationToken) : [],
            IsCutShort = listings.IsCutShort,
        };
    }

    public async ValueTask<bool> EndSessionAsync(long sessionId, CancellationToken cancellationToken) =>
        await _pump.AskAsync(replica => replica.EndSession(sessionId)).WaitAsync(cancellationToken);

    // Thousands of callers may ask at once. All who ask before a turn share its answer.
    private Task<ServerStatistics> DescribeAsync(ReportParts parts) =>
        _asked.GetOrAdd(parts, _ => new(() => DescribeNextAsync(parts))).Value;

    private async Task<ServerStatistics> DescribeNextAsync(ReportParts parts)
    {
        // The caller's thread may poll other clients' sockets, so it must not do this work.
        await Task.Yield();
        ServerStatistics server = await _pump.LookAsync(replica =>
        {
            _asked.TryRemove(parts, out _);
            return Describe(replica, parts);
        });

        // Reads sizes on disk here, because the replica's turn must not touch files.
        SnapshotReport? snapshot = LastSnapshot();
        Figure[] ofGrid = host.Grid is { } grid ? await grid.MeasureAsync() : [];
        return server with
        {
            Configuration = Complete(server.Configuration),
            LastSnapshot = snapshot,
            Figures =
            [
                .. server.Figures,
                .. links?.Figures ?? [],
                ReplicaFigures.OfGrains(environment.GrainRefusals()),
                .. ReplicaFigures.OfCluster(environment.IsInCluster()),
                .. host.Archiver?.Figures ?? [],
                .. host.Namespaces?.Figures() ?? [],
                .. ofGrid,
                .. StorageFigures.Of(host.Directory, host.Storage, snapshot, settings),
            ],
        };
    }

    private ServerStatistics Describe(Replica replica, ReportParts parts)
    {
        bool isServing = replica.CanServe || replica.IsReadOnly;
        CoordStateMachine machine = replica.Machine;
        // ZooKeeper's tools know a server without other members as standalone.
        bool isAlone = replica.IsAlone || (settings.IsLone && machine.Ensemble.Members.Count <= 1);
        return new ServerStatistics
        {
            IsServing = isServing,
            Mode = replica.IsReadOnly ? "read-only"
                : !isServing ? "looking"
                : isAlone ? "standalone"
                : replica.Raft.Role == Consensus.RaftRole.Leader ? "leader"
                : replica.IsVoter ? "follower" : "observer",
            PeerState = isAlone || !isServing ? null
                : replica.IsReadOnly ? "looking - election"
                : replica.Raft.Role == Consensus.RaftRole.Leader ? "leading - broadcast"
                : replica.IsVoter ? "following - broadcast" : "observing - broadcast",
            LastZxid = machine.LastApplied,
            ZnodeCount = machine.ZnodeCount,
            EphemeralCount = machine.EphemeralCount,
            ApproximateDataBytes = machine.ApproximateDataSize,
            SessionCount = machine.Sessions.Count,
            LocalSessionCount = replica.LocalSessions.Count(),
            WatchCount = machine.Watches.Count,
            WatchedPaths = machine.Watches.PathCount,
            WatchingSessions = machine.Watches.SessionCount,
            Figures =
            [
                .. ReplicaFigures.OfGroup(replica, host.Watch),
                .. ReplicaFigures.OfIds(machine, settings.HasCluster || settings.IsOfNamespace),
                .. ReplicaFigures.OfWork(replica, _pump, host.Watch, host.Meters.Service),
                .. parts.HasFlag(ReportParts.Quotas) ? ReplicaFigures.OfQuotas(replica.Machine.Quotas) : [],
                .. ReplicaFigures.OfElection(replica.IsAlone ? null : host.Elections.Measured),
            ],
            Times = host.Meters.Times,
            Configuration = new ServerConfiguration
            {
                More = GroupLines(replica),
                Membership = machine.Ensemble.IsEmpty ? null : Encoding.UTF8.GetString(machine.Ensemble.ToText()),
            },
            Members = [.. machine.Ensemble.Members.Select(static one => new MemberReport(
                one.Id, one.Host, one.PeerPort, one.ElectionPort, one.Clients, one.IsObserver))],
            LeaderId = replica.Raft.Leader == ReplicaId.None ? -1 : replica.Raft.Leader.Value,
            Digests = parts.HasFlag(ReportParts.Digests) ? [.. machine.Digests.Digests] : [],
            SlowRequests = parts.HasFlag(ReportParts.SlowRequests) ? host.SlowRequests : [],
            Elections = parts.HasFlag(ReportParts.Elections) && !replica.IsAlone ? host.Elections.Elections : [],
            LocalSessions = parts.HasFlag(ReportParts.Sessions) && (settings.LocalSessions || replica.IsReadOnly)
                ? LocalSessions(replica) : null,
        };
    }

    // What ZooKeeper adds to conf in a quorum, without the settings that do not exist here.
    private static List<KeyValuePair<string, string>> GroupLines(Replica replica)
    {
        EnsembleConfig ensemble = replica.Machine.Ensemble;
        if (ensemble.IsEmpty)
        {
            return [];
        }

        List<KeyValuePair<string, string>> lines = [];
        if (ensemble.Find(replica.Raft.Id) is { } own)
        {
            lines.Add(new("electionPort", own.ElectionPort.ToString(CultureInfo.InvariantCulture)));
            lines.Add(new("quorumPort", own.PeerPort.ToString(CultureInfo.InvariantCulture)));
        }

        lines.Add(new("peerType", replica.IsVoter ? "0" : "1"));
        return lines;
    }

    private ServerConfiguration Complete(ServerConfiguration ofGroup) => ofGroup with
    {
        DataDirectory = host.Storage.Path,
        DataDirectoryBytes = host.Directory.SnapshotBytes,
        LogDirectory = host.Storage.Path,
        LogDirectoryBytes = host.Directory.LogBytes,
        TickTimeMs = settings.TickTimeMs,
        MinSessionTimeoutMs = settings.MinTimeout,
        MaxSessionTimeoutMs = settings.MaxTimeout,
        ServerId = settings.HasMembers ? settings.ReplicaId : 0,
        Members = settings.Members,
    };

    private SnapshotReport? LastSnapshot()
    {
        if (host.Directory.Snapshots.Latest is not { } latest)
        {
            return null;
        }

        // A snapshot from before this start is as old as its file, if there is a file.
        DateTimeOffset? time = host.Watch.Snapshots.NewestTime;
        if (time is null && host.Storage.Disk is NativeDisk)
        {
            var file = new FileInfo(host.Directory.FileOf(latest));
            time = file.Exists ? file.LastWriteTimeUtc : null;
        }

        return new SnapshotReport(latest.Index.Value, time?.ToUnixTimeMilliseconds() ?? -1);
    }

    private static List<SessionReport> LocalSessions(Replica replica)
    {
        DateTimeOffset now = DateTimeOffset.FromUnixTimeMilliseconds(replica.Now.WallMs);
        return [.. replica.LocalSessions.Select(session => new SessionReport(
            session.SessionId, session.TimeoutMs, now.AddMilliseconds(session.RemainingMs), []))];
    }
}
