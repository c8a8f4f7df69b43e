using System.Collections.Concurrent;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Grid;

/// <summary>
/// Decides from which members a replica accepts messages. It refuses a member that was removed, that has other data
/// than at first, or that has an old copy of its data. It admits only the process that opened the data last.
/// </summary>
internal sealed class PeerAdmission(PeerMemory memory, GrainPeerTransport links)
{
    // Every call checks this first, because a judgement may wait for the disk.
    private readonly ConcurrentDictionary<ReplicaId, PeerIdentity> _welcome = [];
    private readonly Lock _judging = new();

    /// <summary>What a member says about the data that it has just opened.</summary>
    public static PeerIdentity IdentityOf(DataDirectory directory) => new(
        directory.Incarnation, directory.Generation, Run: (ulong)Random.Shared.NextInt64(1, long.MaxValue),
        directory.Log.LastIndex.Value);

    /// <summary>The replica as its grain sees it, with this object as its judge.</summary>
    public LocalReplica Guard(ReplicaId id, ReplicaPump pump) =>
        new(id, pump) { Peers = pump, Links = links, Admit = Admit, HasAdmitted = HasAdmitted };

    /// <summary>Whether to take envelopes from a member.</summary>
    public bool Admit(ReplicaId peer, PeerIdentity shown)
    {
        memory.Hear(peer, shown.Incarnation);
        return !links.IsRefused(peer)
            && ((_welcome.TryGetValue(peer, out PeerIdentity known) && known == shown) || Judge(peer, shown));
    }

    private bool HasAdmitted(ReplicaId peer, ulong run) =>
        !links.IsRefused(peer) && _welcome.TryGetValue(peer, out PeerIdentity known) && known.Run == run;

    private bool Judge(ReplicaId peer, PeerIdentity shown)
    {
        lock (_judging)
        {
            // A member names its log as it was when its run began. It may have committed much more since.
            // Older versions do not record the run. Then the generation decides.
            bool isKnownRun = memory.Find(peer) is { } known
                && (known.Run == 0 ? known.Generation == shown.Generation : known.Run == shown.Run);
            bool isWelcome = memory.Judge(peer, isKnownRun ? shown with { LastIndex = long.MaxValue } : shown)
                == PeerJudgement.Welcome;
            if (isWelcome)
            {
                _welcome[peer] = shown;
            }

            return isWelcome;
        }
    }
}
