using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Committed entries that this member has not applied yet. One turn usually applies all of them. If they take long,
/// mostly because they fire many watch events, they take several turns, with reads in between.
/// </summary>
/// <param name="core">What the replica's parts share.</param>
/// <param name="proposals">Goes on with large commands once their first parts are applied.</param>
/// <param name="reads">Counts the reads that must be answered between two entries.</param>
/// <param name="apply">Applies an entry, or puts it off.</param>
internal sealed class CommittedEntries(ReplicaCore core, Proposals proposals, ReadBudget reads, Action<Entry> apply)
{
    private const int BatchBytes = 1 << 20;

    // If more entries wait, the group commits faster than this member can apply, and its turns become longer.
    private const long MostLeft = 10_000;
    private const int LongerTurns = 4;

    // Applying more entries than this takes longer than sending what the turn has for the other members.
    private const int Few = 64;

    // An entry that changes so many znodes takes about a millisecond. So does a multi with so many bytes.
    private const int ManyZnodes = 1000;
    private const int ManyBytes = 32 << 10;

    private LogIndex _last;
    private long _spent;

    // Whether the last turn that applied entries was long. Then the next one will probably be long too.
    private bool _wasLong;

    // The last entry that was put off, and whether that was in this turn.
    private LogIndex _putOff;
    private bool _isPutOff;

    /// <summary>Whether another turn must follow at once.</summary>
    public bool WantsTurn => IsAnyReady || proposals.Large.WantsTurn;

    /// <summary>Whether a command waits for time to pass.</summary>
    public bool WantsTick => proposals.Large.IsResting;

    private bool IsAnyReady => _last.Value > core.Machine.LastApplied && !core.IsSnapshotBehind && !core.IsHollow;

    private bool IsFarBehind => _last.Value - core.Machine.LastApplied > MostLeft;

    /// <summary>A turn begins.</summary>
    public void BeginTurn()
    {
        _wasLong = _spent == 0 ? _wasLong : _spent >= core.Options.ApplyWork / 2;
        _spent = 0;
        _isPutOff = false;
        proposals.Large.BeginTurn();
    }

    /// <summary>Applies as many entries as this turn may.</summary>
    public void Apply()
    {
        if (MayApply)
        {
            ApplySome();
        }
        else if (core.Raft.Log.Applied < _last)
        {
            // Lets Raft drop waiting entries from memory. After a snapshot, the state may be ahead of them.
            core.Raft.Applied(LogIndex.Min(_last, new LogIndex(core.Machine.LastApplied)));
        }

        core.Pace.Judge();
        proposals.Continue();
    }

    /// <summary>
    /// Puts an entry off, once, if it takes long or begins a long run, and clients wait for what the turn has done
    /// before it. Messages to other members leave before it in any case, because those members have to apply it too.
    /// </summary>
    /// <returns>Whether the entry has to wait for the next turn.</returns>
    public bool PutsOff(LogIndex index, in Command command, bool hasAnswers)
    {
        // A flood of requests gets no turn of its own, because it would then have twice its share.
        bool beginsLongRun = _wasLong && _spent == 0 && !reads.IsTurnSpent && !IsFarBehind;
        if (!beginsLongRun && !TakesLong(command))
        {
            return false;
        }

        core.Peers?.Flush();
        _isPutOff = index != _putOff && (hasAnswers || _spent > 0);
        _putOff = index;
        return _isPutOff;
    }

    /// <summary>More entries are committed.</summary>
    public void Add(IndexRange committed) => _last = LogIndex.Max(_last, committed.Last);

    /// <summary>An entry of so many bytes was applied.</summary>
    public void Applied(int bytes)
    {
        core.Pace.Applied(bytes, core.Result.CommonWork);
        _spent += Plants.Built && core.Has(ReplicaFaults.ApplyAll) ? 0 : core.Result.Work;
        // A snapshot can begin only between two large commands, and not in the middle of a turn.
        _isPutOff |= !core.Machine.Joined.IsEmpty;
    }

    // Whether this turn applies the next entry.
    private bool MayApply => IsAnyReady && !_isPutOff && !reads.IsMustSpent
        && _spent < core.Options.ApplyWork * (IsFarBehind ? LongerTurns : 1);

    private void ApplySome()
    {
        long before = core.Machine.LastApplied;
        if (_last.Value - before > Few)
        {
            // Other members do not wait for what takes long here.
            core.Peers?.Flush();
        }

        core.Options.ApplyMeter?.Begin();
        while (MayApply)
        {
            ReadOnlySpan<Entry> entries =
                core.Raft.Log.Read(new LogIndex(core.Machine.LastApplied + 1), _last, BatchBytes);
            for (int i = 0; i < entries.Length && MayApply; i++)
            {
                if (i % Prefetch.MaxRequests == 0)
                {
                    ReadAhead(entries[i..]);
                }

                apply(entries[i]);
            }

            core.Raft.Applied(new LogIndex(core.Machine.LastApplied));
        }

        core.Options.ApplyMeter?.End((int)(core.Machine.LastApplied - before));
    }

    // Reads what the next entries need, if the tree is large. A single one gains nothing.
    private void ReadAhead(ReadOnlySpan<Entry> entries)
    {
        Prefetch prefetch = core.Machine.Prefetch;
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

    // An estimate that costs nothing for ordinary writes.
    private bool TakesLong(in Command command) => (command.Kind, command.Op) switch
    {
        (CommandKind.Request, OpCode.Multi or OpCode.Numbered) =>
            command.Body.Length > ManyBytes || (MayRemoveMany(command.Body) && IsHeavy(command)),
        (CommandKind.Request, OpCode.RemoveRecursive) => IsHeavy(command),
        (CommandKind.Part, _) => command.Part == command.Parts,
        (CommandKind.Request, OpCode.CloseSession) or (CommandKind.ExpireSession, _) =>
            WriteShape.WeighEnd(core.Machine, command.SessionId) > ManyZnodes,
        _ => false,
    };

    private bool IsHeavy(in Command command) =>
        core.Machine.WeightOf(command.Op, command.Body, identityBytes: 0) > ManyZnodes;

    // Looks for the operation's number anywhere, because reading all parts takes longer.
    private static bool MayRemoveMany(ReadOnlySpan<byte> multi)
    {
        const int Op = (int)OpCode.RemoveRecursive;
        ReadOnlySpan<byte> number = [0, 0, Op >> 8, Op & 0xFF];
        return multi.IndexOf(number) >= 0;
    }
}
