using System.Buffers.Binary;
using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication;

/// <summary>
/// Watches for divergence. At regular entries each member tells the others its state's digest. A member that differs
/// from the majority stops. While no digest has a majority, no member accepts writes.
/// </summary>
internal sealed class DivergenceWatch(
    ReplicaOptions options, RaftNode raft, CurrentTree tree, ReplicaTime clock, ReplicaStatus status, PeerLinks links)
{
    private const int DigestBytes = 2 * sizeof(long);

    // No turn applies so many entries that a member would send more reports at once.
    private const int MostReports = 4096;

    // Two members that differ would otherwise answer each other's answers without a pause.
    private const int AnswerPauseMs = 100;

    private readonly Dictionary<ReplicaId, long> _nextAnswerMs = [];
    private readonly DivergenceGuard _guard = new(options.Id);
    private readonly JuteWriter _digests = new();

    /// <summary>
    /// Why writes are refused: after some entry, no majority of the voters agrees on the state. Null while all is well.
    /// </summary>
    public string? WritesStopped { get; private set; }

    /// <summary>The newest entry after which a majority of the voters is known to have this member's state.</summary>
    public long AgreedIndex => _guard.AgreedIndex;

    /// <summary>See <see cref="DivergenceGuard.CompareWith"/>.</summary>
    public (long Index, bool IsSame)? CompareWith(ReplicaId member) => _guard.CompareWith(member);

    /// <summary>An entry was applied. After some entries, the digest must be reported.</summary>
    /// <exception cref="DivergenceException">A majority has another state.</exception>
    public void Applied(long index)
    {
        if (status.IsAlone || index % options.DigestEvery != 0)
        {
            return;
        }

        ulong digest = tree.Machine.Digest;
        _digests.WriteLong(index);
        _digests.WriteLong((long)digest);
        Judge(options.Id, index, digest);
    }

    /// <summary>Sends the turn's reports. A lost report does no harm, because the next one shows the same.</summary>
    public void Send()
    {
        if (_digests.Length == 0)
        {
            return;
        }

        Send(raft.Configuration.Voters);
        Send(raft.Configuration.Learners);
        _digests.Clear();
    }

    /// <summary>A member reports.</summary>
    /// <exception cref="DivergenceException">A majority has another state than this member.</exception>
    public void Take(ReplicaId from, ReadOnlySpan<byte> body)
    {
        Span<byte> mine = stackalloc byte[DigestBytes];
        bool mayAnswer = clock.Now.MonotonicMs >= _nextAnswerMs.GetValueOrDefault(from, long.MinValue);
        body = body[..Math.Min(body.Length, MostReports * DigestBytes)];
        for (; body.Length >= DigestBytes; body = body[DigestBytes..])
        {
            long index = BinaryPrimitives.ReadInt64BigEndian(body);
            ulong digest = BinaryPrimitives.ReadUInt64BigEndian(body[sizeof(long)..]);
            if (index % options.DigestEvery != 0)
            {
                // No member reports such an entry, and it would take the place of a real report.
                continue;
            }

            if (mayAnswer && _guard.Own(index) is { } own && own != digest)
            {
                // It may have missed this member's report, so it must learn that its digest differs.
                BinaryPrimitives.WriteInt64BigEndian(mine, index);
                BinaryPrimitives.WriteUInt64BigEndian(mine[sizeof(long)..], own);
                Send(from, mine);
                _nextAnswerMs[from] = clock.Now.MonotonicMs + AnswerPauseMs;
            }

            Judge(from, index, digest);
        }
    }

    private void Send(ReadOnlySpan<ReplicaId> members)
    {
        foreach (ReplicaId member in members)
        {
            if (member != options.Id)
            {
                Send(member, _digests.Written);
            }
        }
    }

    private void Send(ReplicaId to, ReadOnlySpan<byte> reports)
    {
        links.Begin(EnvelopeKind.Digest).Write(reports);
        links.Send(to);
    }

    private void Judge(ReplicaId from, long index, ulong digest)
    {
        switch (_guard.Take(from, index, digest, raft.Configuration))
        {
            case DigestVerdict.Diverged:
                throw new DivergenceException(
                    $"This replica ({options.Id.Value}) has diverged: after entry {index}, a majority has another "
                    + $"state ({_guard.Describe(index)}). It stops, so that nobody reads from it. Keep its data "
                    + "directory, so that the cause can be found. Replace the member with one that has a new id and an "
                    + "empty directory. Under the old id, the others refuse an empty directory for good.");
            case DigestVerdict.Split:
                WritesStopped ??=
                    $"no state has a majority after entry {index} ({_guard.Describe(index)})";
                break;
        }
    }
}
