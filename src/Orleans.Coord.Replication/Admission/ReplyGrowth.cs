using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication;

/// <summary>
/// Moves a large, unfinished reply into a larger buffer, one slice at a time. A writer that grows by itself copies all
/// of it at once, and all clients would wait for that. Nobody may write to the reply meanwhile.
/// </summary>
internal sealed class ReplyGrowth
{
    // Smaller buffers grow by themselves.
    private const int LeastBytes = 16 << 20;

    // Room for the next slice, and for what follows the reply in the same turn.
    private const int SpareBytes = 4 << 20;
    private const int LeastSliceBytes = 64 << 10;

    private readonly JuteWriter _reply;
    private readonly JuteWriter _larger;

    private ReplyGrowth(JuteWriter reply, int capacity)
    {
        (_reply, _larger) = (reply, new JuteWriter(0) { LargeBuffers = reply.LargeBuffers });
        _larger.Reserve(capacity);
        _larger.Clear();
    }

    /// <summary>What it counts for. With the reply's own bytes, that is about half of both buffers.</summary>
    public int HeldBytes => _larger.Capacity / 4;

    /// <summary>Begins to move a reply. Returns null if it is small, or has enough room.</summary>
    public static ReplyGrowth? BeginIfDue(JuteWriter reply, int maxReplyBytes)
    {
        int most = maxReplyBytes + SpareBytes;
        bool isSmall = reply.Capacity < LeastBytes || maxReplyBytes <= LeastBytes;
        return isSmall || reply.Capacity >= most || reply.Capacity - reply.Length >= SpareBytes
            ? null
            : new(reply, reply.Capacity < maxReplyBytes / 2 ? 2 * reply.Capacity : most);
    }

    /// <summary>Copies one slice. Returns true once the reply has its new buffer.</summary>
    public bool Continue(ReadBudget budget)
    {
        int bytes = (int)Math.Min(_reply.Length - _larger.Length, Math.Max(budget.Left, LeastSliceBytes));
        _larger.WriteRaw(_reply.Written.Slice(_larger.Length, bytes));
        budget.Spend(bytes);
        if (_larger.Length < _reply.Length)
        {
            return false;
        }

        _reply.Exchange(_larger);
        Release();
        return true;
    }

    /// <summary>Gives its own buffer back to the pool.</summary>
    public void Release() => _larger.Clear(keepBytes: 0);
}
