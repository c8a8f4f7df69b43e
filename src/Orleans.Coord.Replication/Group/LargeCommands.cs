using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Large and heavy commands on their way into this leader's log, one after the other. A large one goes in parts, and
/// few parts are under way at a time. After a heavy one, the next one waits as long as that one took to apply. So a
/// small command waits for a few parts or one heavy command at most, and heavy ones leave half of the time to others.
/// </summary>
internal sealed class LargeCommands(ReplicaCore core)
{
    private const int MaxRestMs = 250;
    private const int PartsOfSmallest = 5;
    private const int MostUnderWay = 4;

    private readonly List<(LargeBytes Command, bool InParts)> _waiting = [];
    private readonly HashSet<(long Session, int Generation, long Position)> _waitingKeys = [];
    private readonly Queue<LogIndex> _underWay = new();
    private readonly WriteAllowance _allowance = new(core);
    private long _waitingBytes;
    private int _sentBytes;
    private byte[] _part = [];
    private Term _term;

    // The entry that ends the newest heavy command, until the turn after the one that applies it.
    private LogIndex? _heavy;
    private long _turnMs;
    private long _restEndMs = long.MinValue;

    /// <summary>Whether this turn has applied a heavy command. The next turn shows how long that took.</summary>
    public bool WantsTurn => _heavy?.Value <= core.Machine.LastApplied;

    /// <summary>Whether a command waits for the end of the rest after a heavy one.</summary>
    public bool IsResting => _waiting.Count > 0 && core.Now.MonotonicMs < _restEndMs;

    private int PartBytes => core.Options.MaxEntryBytes / PartsOfSmallest;

    private int NextBytes => _waiting[0].InParts
        ? PartBytes
        : Math.Max(_waiting[0].Command.Length, core.Options.HeavyWriteZnodes * WriteAllowance.BytesPerZnode);

    /// <summary>A turn begins.</summary>
    public void BeginTurn()
    {
        long nowMs = core.Now.MonotonicMs;
        if (WantsTurn)
        {
            (_heavy, _restEndMs) = (null, nowMs + Math.Min(nowMs - _turnMs, MaxRestMs));
        }

        _turnMs = nowMs;
    }

    /// <summary>Takes a command, and releases it at the end. Returns false if there is no room.</summary>
    /// <param name="command">A client's request.</param>
    /// <param name="inParts">If not, it takes one entry, and its head must be all of it.</param>
    public bool TryAdd(LargeBytes command, bool inParts)
    {
        ForgetEarlierTerm();
        if (_waitingKeys.Contains(KeyOf(command)))
        {
            // Its sender has lost patience.
            command.Release();
            return true;
        }

        if (_waitingBytes > 0 && _waitingBytes + command.Length > CoordLimits.MaxWaitingWriteBytes)
        {
            return false;
        }

        _waiting.Add((command, inParts));
        _waitingKeys.Add(KeyOf(command));
        _waitingBytes += command.Length;
        core.RaftHasWork = true;
        return true;
    }

    /// <summary>Writes the next entry, if one may follow now. <see cref="Accepted"/> must hear that it did.</summary>
    public bool TryWriteNext(JuteWriter output)
    {
        ForgetEarlierTerm();
        while (_underWay.TryPeek(out LogIndex index) && index.Value <= core.Machine.LastApplied)
        {
            _underWay.Dequeue();
        }

        if (_waiting.Count == 0 || _underWay.Count >= MostUnderWay || !TryChoose()
            || !_allowance.Allows(NextBytes, isAlone: true))
        {
            return false;
        }

        (LargeBytes command, bool inParts) = _waiting[0];
        output.Clear();
        if (!inParts)
        {
            output.WriteRaw(command.Head.Span);
            CommandCodec.Stamp(output, core.StampMs);
            return true;
        }

        int parts = (command.Length + PartBytes - 1) / PartBytes;
        _part = _part.Length == PartBytes ? _part : new byte[PartBytes];
        Span<byte> part = _part.AsSpan(0, Math.Min(PartBytes, command.Length - _sentBytes));
        command.CopyTo(_sentBytes, part);
        CommandCodec.WritePart(output, core.StampMs, 1 + (_sentBytes / PartBytes), parts, part);
        return true;
    }

    /// <summary>The entry that was written last is in the log.</summary>
    public void Accepted(LogIndex index)
    {
        _underWay.Enqueue(index);
        _allowance.Spend(NextBytes);
        _sentBytes += PartBytes;
        (LargeBytes command, bool inParts) = _waiting[0];
        if (!inParts || _sentBytes >= command.Length)
        {
            _heavy = Command.IsHeavy(command.Head.Span) ? index : _heavy;
            _waiting.RemoveAt(0);
            _waitingKeys.Remove(KeyOf(command));
            _waitingBytes -= command.Length;
            _sentBytes = 0;
            command.Release();
        }
    }

    // Moves the first command that may go now to the front. A command that has begun is there already.
    private bool TryChoose()
    {
        int next = _heavy is null && !IsResting ? 0
            : _waiting.FindIndex(static one => !Command.IsHeavy(one.Command.Head.Span));
        if (next > 0)
        {
            _waiting.Insert(0, _waiting[next]);
            _waiting.RemoveAt(next + 1);
        }

        return next >= 0;
    }

    private static (long, int, long) KeyOf(LargeBytes bytes)
    {
        Command.TryRead(bytes.Head.Span, out Command command);
        return (command.SessionId, command.Generation, command.Position);
    }

    // What an earlier term has left is asked for again.
    private void ForgetEarlierTerm()
    {
        if (core.Leads && _term == core.Raft.Term)
        {
            return;
        }

        _term = core.Raft.Term;
        _waiting.ForEach(static one => one.Command.Release());
        _waiting.Clear();
        _waitingKeys.Clear();
        _underWay.Clear();
        (_waitingBytes, _sentBytes, _heavy) = (0, 0, null);
    }
}
