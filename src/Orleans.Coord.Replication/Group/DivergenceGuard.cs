using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>What the voters' digests of one entry show together.</summary>
internal enum DigestVerdict
{
    /// <summary>All is well, or not enough is known yet.</summary>
    None,

    /// <summary>A majority has another digest than this member.</summary>
    Diverged,

    /// <summary>No digest can have a majority any more.</summary>
    Split,
}

/// <summary>
/// Compares the state digests that the members report at regular entries. Its memory is bounded: it keeps only the
/// newest entries reported, its own and others'. Reports of entries that this member has not reached are kept apart.
/// Otherwise false ones from far ahead would push out all others.
/// </summary>
internal sealed class DivergenceGuard(ReplicaId self)
{
    private const int Kept = 64;
    private readonly SortedDictionary<long, Dictionary<ReplicaId, ulong>> _reports = [];
    private readonly SortedDictionary<long, Dictionary<ReplicaId, ulong>> _ahead = [];
    private long _reached;

    /// <summary>The newest entry on which a majority of voters and this member agreed; 0 if none.</summary>
    public long AgreedIndex { get; private set; }

    /// <summary>Takes a member's digest, or this member's own, and judges.</summary>
    public DigestVerdict Take(ReplicaId from, long index, ulong digest, QuorumConfig config)
    {
        _reached = from == self ? Math.Max(_reached, index) : _reached;
        SortedDictionary<long, Dictionary<ReplicaId, ulong>> table = TableOf(index);
        if (!table.TryGetValue(index, out Dictionary<ReplicaId, ulong>? votes))
        {
            if (table.Count >= Kept && index < table.First().Key)
            {
                return DigestVerdict.None;
            }

            votes = _ahead.Remove(index, out Dictionary<ReplicaId, ulong>? early) ? early : [];
            table.Add(index, votes);
            if (table.Count > Kept)
            {
                table.Remove(table.First().Key);
            }
        }

        votes[from] = digest;
        // What a majority has agreed on stays true, whatever a member says later.
        return index > AgreedIndex ? Judge(index, votes, config) : DigestVerdict.None;
    }

    /// <summary>This member's own digest of an entry, if it is still remembered.</summary>
    public ulong? Own(long index) =>
        _reports.TryGetValue(index, out Dictionary<ReplicaId, ulong>? votes) && votes.TryGetValue(self, out ulong own)
            ? own
            : null;

    /// <summary>
    /// The newest entry for which both a member and this one have reported a digest, and whether they agree.
    /// </summary>
    public (long Index, bool IsSame)? CompareWith(ReplicaId member)
    {
        foreach ((long index, Dictionary<ReplicaId, ulong> votes) in _reports.Reverse())
        {
            if (votes.TryGetValue(self, out ulong own) && votes.TryGetValue(member, out ulong other))
            {
                return (index, own == other);
            }
        }

        return null;
    }

    /// <summary>Which member reported which digest of an entry, as text for people.</summary>
    public string Describe(long index) => string.Join(", ", TableOf(index)[index]
        .OrderBy(vote => vote.Key.Value).Select(vote => $"member {vote.Key.Value}: {vote.Value:x16}"));

    private SortedDictionary<long, Dictionary<ReplicaId, ulong>> TableOf(long index) =>
        index > _reached ? _ahead : _reports;

    private DigestVerdict Judge(long index, Dictionary<ReplicaId, ulong> votes, QuorumConfig config)
    {
        if (config.Voters.Length == 0)
        {
            // A member that waits to be added knows no voters yet, so no majority can be missing.
            return DigestVerdict.None;
        }

        int majority = (config.Voters.Length / 2) + 1;
        int most = 0;
        int heard = 0;
        ulong winner = 0;
        foreach (ReplicaId voter in config.Voters)
        {
            if (!votes.TryGetValue(voter, out ulong digest))
            {
                continue;
            }

            heard++;
            int same = CountOf(digest, votes, config);
            (most, winner) = same > most ? (same, digest) : (most, winner);
        }

        if (most >= majority && votes.TryGetValue(self, out ulong own))
        {
            AgreedIndex = own == winner ? Math.Max(AgreedIndex, index) : AgreedIndex;
            return own == winner ? DigestVerdict.None : DigestVerdict.Diverged;
        }

        return most + (config.Voters.Length - heard) < majority ? DigestVerdict.Split : DigestVerdict.None;
    }

    private static int CountOf(ulong digest, Dictionary<ReplicaId, ulong> votes, QuorumConfig config)
    {
        int count = 0;
        foreach (ReplicaId voter in config.Voters)
        {
            count += votes.TryGetValue(voter, out ulong other) && other == digest ? 1 : 0;
        }

        return count;
    }
}
