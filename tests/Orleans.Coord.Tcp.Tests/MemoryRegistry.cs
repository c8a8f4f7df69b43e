using System.Collections.Concurrent;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Tcp.Tests;

/// <summary>Remembers incarnations as a host's registry does, but in memory.</summary>
internal sealed class MemoryRegistry : IPeerRegistry
{
    private readonly ConcurrentDictionary<ReplicaId, ulong> _known = [];

    /// <summary>Asked for each time a member says hello.</summary>
    public int Calls { get; private set; }

    /// <summary>Whether a thread has asked that serves other connections too.</summary>
    public bool HasBlockedOthers { get; private set; }

    public Exception? Failure { get; set; }

    /// <summary>What the member said last.</summary>
    public PeerIdentity Last { get; private set; }

    /// <summary>A log that ends before this is an old copy's.</summary>
    public long Needed { get; set; }

    public IReadOnlyList<ReplicaId> RefusedBy { get; private set; } = [];

    public void NoteAnswer(ReplicaId member, bool isRefused) =>
        RefusedBy = [.. isRefused ? RefusedBy.Union([member]) : RefusedBy.Except([member])];

    public ulong? Find(byte member) =>
        _known.TryGetValue(new ReplicaId(member), out ulong incarnation) ? incarnation : null;

    public bool Knows(ReplicaId member) => _known.ContainsKey(member);

    public PeerJudgement Judge(ReplicaId member, in PeerIdentity shown)
    {
        Calls++;
        HasBlockedOthers |= Thread.CurrentThread.IsThreadPoolThread;
        if (Failure is not null)
        {
            throw Failure;
        }

        Last = shown;
        _known.TryAdd(member, shown.Incarnation);
        return _known[member] != shown.Incarnation ? PeerJudgement.OtherData
            : shown.LastIndex < Needed ? PeerJudgement.LostEntries
            : PeerJudgement.Welcome;
    }
}
