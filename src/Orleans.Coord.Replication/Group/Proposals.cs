using Orleans.Coord.Consensus;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>A command's way into the log: this member's own log if it leads, otherwise the leader's.</summary>
internal sealed class Proposals(
    ReplicaOptions options, RaftNode raft, RaftWork raftWork, CurrentTree tree, ReplicaTime clock,
    WriteBuffers buffers, FeatureAgreement features, DivergenceWatch divergence, Forwarding forwarding)
{
    private const int PayloadChunkBytes = 64 << 10;

    private byte[] _payloads = [];
    private int _payloadsUsed;

    /// <summary>The commands that go in parts.</summary>
    public LargeCommands Large { get; } = new(options, raft, raftWork, tree, clock);

    /// <summary>
    /// Sends a command to the log. Returns false if nobody accepts it now or there is no room. The caller keeps it and
    /// tries again.
    /// </summary>
    public bool TrySubmit(ReadOnlySpan<byte> command) =>
        divergence.WritesStopped is null && (raft.Leads() ? TryAppend(command) : forwarding.TryForward(command));

    /// <summary>
    /// Does the same with a client's request for which <see cref="GoesInParts"/> is true, and releases it at the end.
    /// If it returns false, the caller releases it.
    /// </summary>
    public bool TrySubmit(LargeBytes command) => divergence.WritesStopped is null
        && (raft.Leads() ? Large.TryAdd(command) : forwarding.TryForward(command));

    /// <summary>
    /// Whether a client's request of this size goes to the log, or to the leader, in parts. It need not be copied then.
    /// </summary>
    public bool GoesInParts(int bytes) => bytes > (raft.Leads() ? options.MaxEntryBytes : PieceSender.MaxWholeBytes);

    /// <summary>Appends a command to this leader's log. Returns false if there is no room.</summary>
    public bool TryAppend(ReadOnlySpan<byte> command)
    {
        bool inParts = GoesInParts(command.Length)
            && Command.TryRead(command, out Command read) && read.Kind == CommandKind.Request;
        return inParts ? Large.TryAdd(new LargeBytes([command.ToArray()])) : Propose(command).IsAccepted;
    }

    /// <summary>Goes on with large commands, as far as the log has applied the earlier ones.</summary>
    public void Continue()
    {
        while (divergence.WritesStopped is null && Large.TryWriteNext(buffers.Command))
        {
            ProposeResult result = Propose(buffers.Command.Written);
            if (!result.IsAccepted)
            {
                return;
            }

            Large.Accepted(result.Index);
        }
    }

    private ProposeResult Propose(ReadOnlySpan<byte> command)
    {
        // The copy of the command stays until the entry is no longer needed. Many commands share one chunk.
        if (_payloads.Length - _payloadsUsed < command.Length)
        {
            _payloads = GC.AllocateUninitializedArray<byte>(Math.Max(PayloadChunkBytes, command.Length));
            _payloadsUsed = 0;
        }

        Memory<byte> payload = _payloads.AsMemory(_payloadsUsed, command.Length);
        command.CopyTo(payload.Span);
        CommandCodec.SetLevel(payload.Span, features.LevelToPropose());
        ProposeResult result = raft.Propose(payload);
        if (result.IsAccepted)
        {
            _payloadsUsed += command.Length;
            raftWork.IsPending = true;
        }

        return result;
    }
}
