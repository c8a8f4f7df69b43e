using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Large commands on their way into this leader's log, one after the other. Each goes in parts, and few parts are under
/// way at a time. So no entry holds up heartbeats for long, and small commands pass between the parts.
/// </summary>
internal sealed class LargeCommands(
    ReplicaOptions options, RaftNode raft, RaftWork raftWork, CurrentTree tree, ReplicaTime clock)
{
    private const int PartsOfSmallest = 5;
    private const int MostUnderWay = 4;

    private readonly Queue<LargeBytes> _waiting = [];
    private readonly HashSet<(long Session, int Generation, long Position)> _waitingKeys = [];
    private readonly Queue<LogIndex> _underWay = new();
    private long _waitingBytes;
    private int _sentBytes;
    private byte[] _part = [];
    private Term _term;

    private int PartBytes => options.MaxEntryBytes / PartsOfSmallest;

    /// <summary>Takes a command, and releases it at the end. Returns false if there is no room.</summary>
    public bool TryAdd(LargeBytes command)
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

        _waiting.Enqueue(command);
        _waitingKeys.Add(KeyOf(command));
        _waitingBytes += command.Length;
        raftWork.IsPending = true;
        return true;
    }

    /// <summary>Writes the next entry, if one may follow now. <see cref="Accepted"/> must hear that it did.</summary>
    public bool TryWriteNext(JuteWriter output)
    {
        ForgetEarlierTerm();
        while (_underWay.TryPeek(out LogIndex index) && index.Value <= tree.Machine.LastApplied)
        {
            _underWay.Dequeue();
        }

        if (_underWay.Count >= MostUnderWay || !_waiting.TryPeek(out LargeBytes? command))
        {
            return false;
        }

        output.Clear();
        int parts = (command.Length + PartBytes - 1) / PartBytes;
        _part = _part.Length == PartBytes ? _part : new byte[PartBytes];
        Span<byte> part = _part.AsSpan(0, Math.Min(PartBytes, command.Length - _sentBytes));
        command.CopyTo(_sentBytes, part);
        CommandCodec.WritePart(output, clock.StampMs, 1 + (_sentBytes / PartBytes), parts, part);
        return true;
    }

    /// <summary>The entry that was written last is in the log.</summary>
    public void Accepted(LogIndex index)
    {
        _underWay.Enqueue(index);
        _sentBytes += PartBytes;
        if (_sentBytes >= _waiting.Peek().Length)
        {
            LargeBytes command = _waiting.Dequeue();
            _waitingKeys.Remove(KeyOf(command));
            _waitingBytes -= command.Length;
            _sentBytes = 0;
            command.Release();
        }
    }

    private static (long, int, long) KeyOf(LargeBytes bytes)
    {
        Command.TryRead(bytes.Head.Span, out Command command);
        return (command.SessionId, command.Generation, command.Position);
    }

    // What an earlier term has left is asked for again.
    private void ForgetEarlierTerm()
    {
        if (raft.Leads() && _term == raft.Term)
        {
            return;
        }

        _term = raft.Term;
        while (_waiting.TryDequeue(out LargeBytes? command))
        {
            command.Release();
        }

        _waitingKeys.Clear();
        _underWay.Clear();
        (_waitingBytes, _sentBytes) = (0, 0);
    }
}
