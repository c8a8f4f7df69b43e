using System.Buffers;
using System.Buffers.Binary;
using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>
/// Members tell each other how far they have committed durably, so that they notice a member that returns with less.
/// Each member reports from time to time. The leader also knows it from the answers to its entries.
/// </summary>
/// <param name="memory">Where the reports are kept.</param>
internal sealed class CommitReports(IPeerMemory memory)
{
    private const int EveryMs = 500;
    private const int ReportBytes = 2 * sizeof(long);

    // An idle member reports too. Its clock may have been set, or its last report may have been read late.
    private const int IdleEveryMs = 3000;

    private long _checkedMs = long.MinValue / 2;
    private long? _toldMs;
    private LogIndex _told;

    /// <summary>Time has passed: tells the others if there is something new, or the last report is old.</summary>
    public void ReportIfDue(ReplicaId self, RaftNode raft, TurnTime now, PeerLinks links)
    {
        if (!IsDue(raft, now.MonotonicMs))
        {
            return;
        }

        Write(links.Begin(EnvelopeKind.Committed).Body, _told, now.WallMs);
        Report(self, raft, links, raft.Configuration.Voters);
        Report(self, raft, links, raft.Configuration.Learners);
    }

    /// <summary>Writes a report: the entry, and what the sender's clock shows.</summary>
    public static void Write(IBufferWriter<byte> output, LogIndex index, long wallMs)
    {
        Span<byte> body = output.GetSpan(ReportBytes);
        BinaryPrimitives.WriteInt64BigEndian(body, index.Value);
        BinaryPrimitives.WriteInt64BigEndian(body[sizeof(long)..], wallMs);
        output.Advance(ReportBytes);
    }

    /// <summary>A member reports. Returns the time on its clock; null if the report is not valid.</summary>
    public long? Take(ReplicaId from, ReadOnlySpan<byte> body)
    {
        if (body.Length != ReportBytes)
        {
            return null;
        }

        long index = BinaryPrimitives.ReadInt64BigEndian(body);
        long wallMs = BinaryPrimitives.ReadInt64BigEndian(body[sizeof(long)..]);
        if (index is < 0 or >= long.MaxValue / 2 || wallMs < 0
            || wallMs > DateTimeOffset.MaxValue.ToUnixTimeMilliseconds())
        {
            return null;
        }

        memory.Committed(from, index);
        return wallMs;
    }

    private bool IsDue(RaftNode raft, long nowMs)
    {
        if (nowMs - _checkedMs < EveryMs)
        {
            return false;
        }

        _checkedMs = nowMs;
        LogIndex index = raft.Log.Commit < raft.Log.Stable ? raft.Log.Commit : raft.Log.Stable;
        bool isDue = index > _told || nowMs - _toldMs >= IdleEveryMs;
        _told = index;
        _toldMs = isDue ? nowMs : _toldMs;
        return isDue;
    }

    private void Report(ReplicaId self, RaftNode raft, PeerLinks links, ReadOnlySpan<ReplicaId> members)
    {
        foreach (ReplicaId member in members)
        {
            if (member == self)
            {
                continue;
            }

            links.Send(member);
            if (raft.Leads())
            {
                // A member that has acknowledged an entry has it durably.
                LogIndex match = raft.MatchOf(member);
                memory.Committed(member, Math.Min(match.Value, raft.Log.Commit.Value));
            }
        }
    }
}
