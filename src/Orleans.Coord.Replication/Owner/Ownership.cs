namespace Orleans.Coord.Replication.Owner;

/// <summary>What a silo knows about the owner of a log in grain storage.</summary>
internal enum OwnershipState
{
    /// <summary>No owner answers. The silo reads the head record again and again.</summary>
    Watching,

    /// <summary>The owner answers its probes, so the store is left alone.</summary>
    Following,

    /// <summary>This silo claims the log, or owns it.</summary>
    Owning,

    /// <summary>The head names a silo of another cluster, which cannot be called.</summary>
    OtherCluster,

    /// <summary>No owner answers, and the log needs a feature level that this silo lacks.</summary>
    TooOld,

    /// <summary>Only silos that do not answer could tell whether the store has lost writes.</summary>
    Unsure,

    /// <summary>The store has lost writes. An owner would give the same fencing tokens out again.</summary>
    RolledBack,
}

/// <summary>What a silo does next about the ownership.</summary>
internal enum OwnershipAction
{
    /// <summary>Reads the head record.</summary>
    Read,

    /// <summary>Calls the owner that the head names.</summary>
    Probe,

    /// <summary>Asks the other running silos what they remember.</summary>
    Ask,

    /// <summary>Claims exactly the head that it has just read, and runs the log if it wins.</summary>
    Claim,
}

/// <summary>An action, and the pause before it.</summary>
internal readonly record struct OwnershipStep(OwnershipAction Action, int AfterMs = 0);

/// <summary>
/// Decides when a silo takes over a log in grain storage. The host begins with <see cref="First"/>, does one step
/// at a time, and tells how it went. Safety does not depend on these times: the head's etag fences a former owner. They
/// only keep a living owner in place, and replace a dead one while the clients still trust their sessions.
/// </summary>
/// <param name="own">This silo, with the highest feature level that it can run.</param>
internal sealed class Ownership(OwnerNote own)
{
    /// <summary>An owner writes the head at least this often, from its claim on.</summary>
    public const int PulseMs = 1000;

    /// <summary>The pause between two probes, and the time that a probe may take.</summary>
    public const int ProbeMs = 500;

    /// <summary>A head that is unchanged for so long has no owner.</summary>
    public const int PatienceMs = 2 * PulseMs;

    private const int WatchMs = 200;

    // One answer of the store counts for no more than this. While the store or this process stood still, the owner
    // could not write either.
    private const int MostCreditMs = 500;

    // The time that the silo whose turn it is gets ahead of the others.
    private const int TurnMs = 1000;

    // The silos of the owner's own cluster go first.
    private const int StrangerMs = 10_000;

    // Another cluster cannot be asked whether its owner lives, and it never gets the log back. So a stall of its store
    // or its network must not cost it the log.
    private const int SilentStrangerMs = 60_000;

    // A silo that keeps failing as the owner waits longer each time, unless it has lasted for a while.
    private const int MostDoublings = 4;
    private const int ForgivenAfterMs = 30_000;

    private HeadMark? _watched;
    private long _unchangedMs;
    private long _readAtMs;
    private long _notBeforeMs = long.MinValue;
    private int _failures;
    private bool _hasAsked;
    private bool _isUnsure;

    /// <summary>A new silo learns at once what the others remember, because they may be the next to stop.</summary>
    public static OwnershipStep First => new(OwnershipAction.Ask);

    /// <summary>What the last step has shown.</summary>
    public OwnershipState State { get; private set; }

    /// <summary>The head as it was last read; null if there was none.</summary>
    public SeenHead? Head { get; private set; }

    /// <summary>What this silo has seen, or has heard from others.</summary>
    public LogMemory Memory { get; private set; } = LogMemory.None;

    /// <summary>
    /// Whether the head is sure to have its owner's last write. A running silo must have seen that owner serve, and the
    /// owner must not have crashed, because a store that fails with it may lose writes that only the owner knew of.
    /// Whoever claims another head must raise the zxid to the clock before it serves.
    /// </summary>
    public bool IsHeadKnown =>
        Head?.Mark.Epoch == Memory.ServedEpoch && (Head.Note.IsReleased || Head.Note.Silo == own.Silo);

    /// <summary>
    /// What this silo writes when it claims. The level stays, so that older silos can serve again after a newer one.
    /// </summary>
    public OwnerNote Claim => own with { Level = Head?.Note.Level ?? own.Level };

    /// <summary>The store has answered a read.</summary>
    /// <param name="nowMs">The time of the answer.</param>
    /// <param name="head">Null if there is none.</param>
    /// <param name="isYoungest">Whether no other active silo started later, apart from the head's owner.</param>
    public OwnershipStep Read(long nowMs, SeenHead? head, bool isYoungest)
    {
        HeadMark mark = head?.Mark ?? default;
        if (mark.IsBefore(Memory.Newest))
        {
            (State, _watched) = (OwnershipState.RolledBack, null);
            return new(OwnershipAction.Read, PulseMs);
        }

        bool hasChanged = mark != _watched;
        _unchangedMs = hasChanged ? 0 : _unchangedMs + Math.Min(nowMs - _readAtMs, MostCreditMs);
        (Head, Memory, _watched, _readAtMs) = (head, Memory with { Newest = mark }, mark, nowMs);
        (_hasAsked, _isUnsure) = (_hasAsked && !hasChanged, _isUnsure && !hasChanged);
        bool isStrange = head is not null && head.Note.Cluster != own.Cluster;
        State = isStrange ? OwnershipState.OtherCluster : OwnershipState.Watching;
        long leftMs = PatienceFor(head?.Note, isYoungest) - _unchangedMs;

        // A dead owner lets the question wait for as long as a probe. That time is part of the patience.
        if (!_hasAsked && leftMs <= (hasChanged ? 0 : ProbeMs))
        {
            State = _isUnsure ? OwnershipState.Unsure : State;
            return new(OwnershipAction.Ask);
        }

        if (leftMs <= 0 && nowMs >= _notBeforeMs)
        {
            if (Claim.Level <= own.Level)
            {
                State = OwnershipState.Owning;
                return new(OwnershipAction.Claim);
            }

            State = OwnershipState.TooOld;
            return new(OwnershipAction.Read, ProbeMs);
        }

        // A probe of a frozen owner takes long, so only a sign of life is worth one.
        return hasChanged && !isStrange && head is { Note.IsReleased: false } && head.Note.Silo != own.Silo
            ? new(OwnershipAction.Probe)
            : new(OwnershipAction.Read, isStrange ? MostCreditMs : WatchMs);
    }

    /// <summary>The store has not answered. The watch begins again, so that the owner gets its time too.</summary>
    public OwnershipStep ReadFailed()
    {
        (State, _watched) = (OwnershipState.Watching, null);
        // The owner may reach the store, although this silo does not.
        return Head is { Note.IsReleased: false } head && head.Note.Cluster == own.Cluster && head.Note.Silo != own.Silo
            ? new(OwnershipAction.Probe, ProbeMs)
            : new(OwnershipAction.Read, ProbeMs);
    }

    /// <summary>The other silos were asked.</summary>
    /// <param name="answers">What each remembers; null for one that may run, but is silent.</param>
    public OwnershipStep Asked(IReadOnlyList<LogMemory?> answers)
    {
        Memory = answers.Aggregate(Memory, static (known, answer) => known.With(answer ?? LogMemory.None));
        _hasAsked = HasHeardEnough(answers);
        _isUnsure = !_hasAsked;

        // What they remember may be newer than the last read.
        return new(OwnershipAction.Read, _hasAsked ? 0 : WatchMs);
    }

    /// <summary>
    /// Whether silent silos need not be waited for, because this one or another has followed the log. Otherwise the
    /// wait ends when they answer, or Orleans declares them dead.
    /// </summary>
    public bool HasHeardEnough(IReadOnlyList<LogMemory?> answers) => Memory.ServedEpoch > 0
        || answers.Any(static answer => answer?.ServedEpoch > 0) || answers.All(static answer => answer is not null);

    /// <summary>A probe has ended.</summary>
    /// <param name="quietMs">How long ago the owner wrote the head; null unless it has said that it serves.</param>
    /// <param name="known">What it remembers; null without an answer.</param>
    public OwnershipStep Probed(long? quietMs, LogMemory? known)
    {
        Memory = Memory.With(known ?? LogMemory.None);
        if (quietMs <= PulseMs + ProbeMs)
        {
            (State, _watched) = (OwnershipState.Following, null);
            return new(OwnershipAction.Probe, ProbeMs);
        }

        bool isFirstMiss = State == OwnershipState.Following;
        State = OwnershipState.Watching;
        return new(OwnershipAction.Read, isFirstMiss ? 0 : WatchMs);
    }

    /// <summary>The claim was lost, or this silo's time as the owner is over.</summary>
    /// <param name="nowMs">The time.</param>
    /// <param name="written">The last head that it has written; the default for none.</param>
    /// <param name="hasServed">Whether it has come as far as to serve.</param>
    /// <param name="hasFailed">Whether it could not run the log. Another silo may have more luck.</param>
    public OwnershipStep Ended(long nowMs, HeadMark written, bool hasServed, bool hasFailed)
    {
        Memory = Memory.With(new(written, hasServed ? written.Epoch : 0));
        _failures = Math.Min(nowMs - _readAtMs > ForgivenAfterMs ? 0 : _failures, MostDoublings) + (hasFailed ? 1 : 0);
        _notBeforeMs = hasFailed ? nowMs + (WatchMs << _failures) : _notBeforeMs;
        (State, _watched) = (OwnershipState.Watching, null);

        // Another silo is about to make the first head.
        return new(OwnershipAction.Read, Head is null && written == default ? WatchMs : 0);
    }

    private int PatienceFor(OwnerNote? owner, bool isYoungest) => owner switch
    {
        null => 0,
        _ when owner.Cluster != own.Cluster => owner.IsReleased ? StrangerMs : SilentStrangerMs,

        // A deployment stops the youngest silo last, so the log moves only once or twice.
        { IsReleased: true } => isYoungest ? 0 : TurnMs,
        _ when owner.Silo == own.Silo => 0,
        _ => PatienceMs,
    };
}
