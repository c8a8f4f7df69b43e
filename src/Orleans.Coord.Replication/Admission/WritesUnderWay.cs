using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// The writes of this member's clients that are in the log or on their way there. If a client hangs up, its writes
/// still count, because others still wait for them.
/// </summary>
internal sealed class WritesUnderWay(ReplicaCore core)
{
    // The writes of a client that is gone may have been lost on their way to the leader. After this time they count as
    // lost.
    private const int LostAfterMs = 5_000;

    // Every write that has to wait asks for a look, and there may be thousands of both.
    private const int LookEveryMs = 1_000;

    // What clients that are gone have left, and the position of the last of these writes.
    private readonly Dictionary<(long Session, int Generation), Rest> _left = [];
    private long _lookedMs;
    private Load _load;

    /// <summary>Bytes of those that count as one znode.</summary>
    public long Bytes => _load.Bytes;

    /// <summary>The part of <see cref="Bytes"/> that pipelines have.</summary>
    public long PipelinedBytes => _load.Pipelined;

    /// <summary>Bytes of further ones that belong to short bursts.</summary>
    public long BurstBytes => _load.BurstBytes;

    /// <summary>Bytes of further ones that are tiny, and their sessions' only ones.</summary>
    public long TinyBytes => _load.TinyBytes;

    /// <summary>Znodes of those that count as several, and are not heavy.</summary>
    public long Znodes => _load.Znodes;

    /// <summary>The number of heavy ones.</summary>
    public int Heavy => _load.Heavy;

    /// <summary>How long they take.</summary>
    public WriteDelay Delay { get; } = new(core);

    /// <summary>A write is on its way.</summary>
    public void Begin(ClientSession session, in PendingRequest write)
    {
        Delay.Begin(session, write);
        session.PendingWrites++;
        _load = _load.Plus(Load.Of(write));
    }

    /// <summary>A write is applied, and its client is there.</summary>
    public void End(ClientSession session, in PendingRequest write)
    {
        Delay.End(session, write);
        session.PendingWrites--;
        Invariant.Check(session.PendingWrites >= 0);
        _load = _load.Minus(Load.Of(write));
    }

    /// <summary>A write is applied, whether its client is still there or not.</summary>
    public void Applied(in Command command)
    {
        if (_left.Count > 0
            && _left.TryGetValue((command.SessionId, command.Generation), out Rest rest)
            && command.Position >= rest.LastPosition)
        {
            Forget((command.SessionId, command.Generation), rest);
        }
    }

    /// <summary>A client has hung up.</summary>
    public void Leave(ClientSession session, long nowMs)
    {
        Delay.Leave(session);
        Load left = default;
        for (int i = 0; i < session.Pending.Count; i++)
        {
            left = left.Plus(Load.Of(session.Pending[i]));
        }

        session.PendingWrites = 0;
        if (left != default
            && !_left.TryAdd((session.Id, session.Generation), new Rest(session.LastPosition, left, nowMs)))
        {
            _load = _load.Minus(left);
        }
    }

    /// <summary>Stops counting what seems to be lost. Looks at most once a second.</summary>
    public void ForgetLost(long nowMs)
    {
        if (_left.Count == 0 || nowMs - _lookedMs < LookEveryMs)
        {
            return;
        }

        _lookedMs = nowMs;
        foreach ((var session, Rest rest) in _left)
        {
            if (nowMs - rest.SinceMs >= LostAfterMs)
            {
                Forget(session, rest);
            }
        }
    }

    /// <summary>Stops counting all writes of clients that are gone, because this member may never apply them.</summary>
    public void ForgetLeft()
    {
        foreach ((var session, Rest rest) in _left)
        {
            Forget(session, rest);
        }
    }

    private void Forget((long Session, int Generation) session, in Rest rest)
    {
        _left.Remove(session);
        _load = _load.Minus(rest.Load);
    }

    private readonly record struct Rest(long LastPosition, Load Load, long SinceMs);

    private readonly record struct Load(
        long Bytes, long BurstBytes, long TinyBytes, long Znodes, int Heavy, long Pipelined)
    {
        public static Load Of(in PendingRequest write) =>
            write.IsHeavy ? new() { Heavy = 1 }
            : write.IsInBurst ? new() { BurstBytes = write.Bytes }
            : write.IsTiny ? new() { TinyBytes = write.Bytes }
            : new() { Bytes = write.Bytes, Znodes = write.Znodes, Pipelined = write.IsPipelined ? write.Bytes : 0 };

        public Load Plus(Load other) => new(
            Bytes + other.Bytes, BurstBytes + other.BurstBytes, TinyBytes + other.TinyBytes, Znodes + other.Znodes,
            Heavy + other.Heavy, Pipelined + other.Pipelined);

        public Load Minus(Load other)
        {
            Load rest = new(
                Bytes - other.Bytes, BurstBytes - other.BurstBytes, TinyBytes - other.TinyBytes, Znodes - other.Znodes,
                Heavy - other.Heavy, Pipelined - other.Pipelined);
            Invariant.Check(rest is { Bytes: >= 0, BurstBytes: >= 0, TinyBytes: >= 0, Znodes: >= 0, Heavy: >= 0 });
            return rest;
        }
    }
}
