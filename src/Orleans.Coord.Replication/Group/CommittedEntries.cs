using Orleans.Coord.Consensus;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Committed entries that this member has not applied yet. One turn usually applies all of them. If they take long,
/// mostly because they fire many watch events, they take several turns, with reads in between.
/// </summary>
/// <param name="options">What the host decides.</param>
/// <param name="raft">The consensus core.</param>
/// <param name="tree">The tree.</param>
/// <param name="lastResult">The outcome of the newest entry.</param>
/// <param name="transport">The links to the other members; null for a group of one.</param>
/// <param name="pace">Whether this member is too far ahead of another one.</param>
/// <param name="proposals">Goes on with large commands once their first parts are applied.</param>
/// <param name="server">Answers the reads that must come before the next entry.</param>
/// <param name="replies">Entries wait while it is full.</param>
/// <param name="apply">Applies an entry.</param>
internal sealed class CommittedEntries(
    ReplicaOptions options, RaftNode raft, CurrentTree tree, ApplyResult lastResult, IPeerTransport? transport,
    GroupPace pace, Proposals proposals, RequestServer server, ReplyRoom replies, Action<Entry> apply)
{
    private const int BatchBytes = 1 << 20;

    // If more entries wait, the group commits faster than this member can apply, and its turns become longer.
    private const long MostLeft = 10_000;
    private const int LongerTurns = 4;

    // Applying more entries than this takes longer than sending what the turn has for the other members.
    private const int Few = 64;

    private LogIndex _last;
    private long _spent;

    // What the entries of the last turn that applied any have cost.
    private (long Work, long Count) _recent;

    // A snapshot can begin only between two large commands, and not in the middle of a turn.
    private bool _hasEndedLargeCommand;

    /// <summary>Whether entries wait, or reads that must be answered before them.</summary>
    public bool AnyWait => IsAnyReady || server.HasDueRead;

    /// <summary>Whether another turn must follow at once.</summary>
    public bool WantsTurn => AnyWait && !replies.IsFull;

    /// <summary>
    /// The cost of one entry, if the waiting ones will take more than <see cref="ReplicaOptions.OverloadWork"/>;
    /// otherwise 0. It assumes that they are like the last ones.
    /// </summary>
    public long Overload => _recent.Work / Math.Max(1, _recent.Count) is var each
        && each * (_last.Value - tree.Machine.LastApplied) > options.OverloadWork ? each : 0;

    private bool IsAnyReady => _last.Value > tree.Machine.LastApplied && !tree.IsSnapshotBehind && !tree.IsHollow;

    private bool IsFarBehind => _last.Value - tree.Machine.LastApplied > MostLeft;

    private bool HasRoom =>
        !_hasEndedLargeCommand && _spent < options.ApplyWork * (IsFarBehind ? LongerTurns : 1) && !replies.IsFull;

    /// <summary>A turn begins.</summary>
    public void BeginTurn() => (_spent, _hasEndedLargeCommand) = (0, false);

    /// <summary>Applies as many entries as this turn may.</summary>
    public void Apply()
    {
        if (PrepareNext())
        {
            ApplySome();
            server.Retry();
        }
        else if (raft.Log.Applied < _last)
        {
            // Lets Raft drop waiting entries from memory. After a snapshot, the state may be ahead of them.
            raft.Applied(LogIndex.Min(_last, new LogIndex(tree.Machine.LastApplied)));
        }

        pace.Judge();
        proposals.Continue();
    }

    /// <summary>More entries are committed.</summary>
    public void Add(IndexRange committed) => _last = LogIndex.Max(_last, committed.Last);

    /// <summary>An entry of so many bytes was applied.</summary>
    public void Applied(int bytes)
    {
        pace.Applied(bytes, lastResult.CommonWork);
        _spent += Plants.Built && options.Has(ReplicaFaults.ApplyAll) ? 0 : lastResult.Work;
        _hasEndedLargeCommand |= !tree.Machine.Joined.IsEmpty;
    }

    // Answers the reads that the last entry has made due. Returns whether this turn applies the next entry.
    private bool PrepareNext()
    {
        while (server.HasDueRead && HasRoom)
        {
            _spent += server.AnswerDueRead();
        }

        return IsAnyReady && HasRoom;
    }

    private void ApplySome()
    {
        (long before, long spentBefore) = (tree.Machine.LastApplied, _spent);
        if (_last.Value - before > Few)
        {
            // Other members do not wait for what takes long here.
            transport?.Flush();
        }

        options.ApplyMeter?.Begin();
        for (bool goesOn = true; goesOn;)
        {
            ReadOnlySpan<Entry> entries =
                raft.Log.Read(new LogIndex(tree.Machine.LastApplied + 1), _last, BatchBytes);
            for (int i = 0; i < entries.Length && goesOn; i++)
            {
                if (i % Prefetch.MaxRequests == 0)
                {
                    ReadAhead(entries[i..]);
                }

                apply(entries[i]);
                goesOn = PrepareNext();
            }

            raft.Applied(new LogIndex(tree.Machine.LastApplied));
        }

        _recent = (_spent - spentBefore, tree.Machine.LastApplied - before);
        options.ApplyMeter?.End((int)_recent.Count);
    }

    // Reads what the next entries need, if the tree is large. A single one gains nothing.
    private void ReadAhead(ReadOnlySpan<Entry> entries)
    {
        Prefetch prefetch = tree.Machine.Prefetch;
        if (entries.Length < 2 || !prefetch.IsWorthwhile)
        {
            return;
        }

        foreach (ref readonly Entry entry in entries[..Math.Min(Prefetch.MaxRequests, entries.Length)])
        {
            if (entry.Kind == EntryKind.Command && Command.TryRead(entry.Payload.Span, out Command command)
                && command.Kind == CommandKind.Request)
            {
                prefetch.Add(command.Op, command.Body);
            }
        }

        prefetch.Run();
    }
}
