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
/// only keep a living owner in place, and replace a dead one while the clients still trust their sessions. The one
/// exception is a store that has gone back: it has forgotten holders, and only time makes sure that they have given up.
/// </summary>
/// <param name="own">This silo, with the highest feature level that it can run.</param>
/// <param name="longestSessionMs">
/// With its own longest session time-out, the silo goes on from a store that has gone back. With null, it refuses.
/// </param>
internal sealed class Ownership(OwnerNote own, int? longestSessionMs = null)
{
    /// <summary>An owner writes the head at least this often, from its claim on.</summary>
    public const int PulseMs = 1000;

    /// <summary>The pause between two probes, and the time that a probe may take.</summary>
    public const int ProbeMs = 500;

    /// <summary>A head that is unchanged for so long has no owner.</summary>
    public const int PatienceMs = 2 * PulseMs;

    /// <summary>The pause between two reads of the head that stand in for probes.</summary>
    public const int GlanceMs = PatienceMs;

    // Only a probe tells the owner's time, its zxid, and whether its tree is full. Health must show a full tree
    // within seconds.
    private const int GlancesPerProbe = 4;

    // A fail-over breaks the way to a far owner, and may lose writes that only that owner knows of. So it gets time to
    // connect again before it is taken for dead, and more if this silo has seen the store fail. Slow answers of
    // the store do not stretch this time, because the holders' sessions run out meanwhile.
    private const int FarPatienceMs = 4000;
    private const int FarPatienceAfterOutageMs = 8000;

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
    private long _changedAtMs;
    private long _readAtMs;
    private long _notBeforeMs = long.MinValue;
    private int _failures;
    private bool _hasAsked;
    private bool _isUnsure;
    private bool _hasSeenOutage;
    private int _glancesLeft;
    private Loss? _loss;
    private HeadMark? _toldAt;

    /// <summary>A new silo learns at once what the others remember, because they may be the next to stop.</summary>
    public static OwnershipStep First => new(OwnershipAction.Ask);

    /// <summary>What the last step has shown.</summary>
    public OwnershipState State { get; private set; }

    /// <summary>The head as it was last read; null if there was none.</summary>
    public SeenHead? Head { get; private set; }

    /// <summary>What this silo has seen, or has heard from others.</summary>
    public LogMemory Memory { get; private set; } = LogMemory.None;

    /// <summary>
    /// Whether messages to the owner pass through the store. A probe then costs several times as much as a read of the
    /// head, and a head that changes tells as much.
    /// </summary>
    public bool IsOwnerFar { get; set; }

    /// <summary>
    /// Whether the head is older than what the silos remember. Its claim must exceed <see cref="LogMemory.Ceiling"/>.
    /// </summary>
    public bool HasGoneBack => _loss is not null;

    /// <summary>Whether the claim ends all sessions of the log, because no client can trust one any more.</summary>
    public bool EndsSessions { get; private set; }

    /// <summary>
    /// Whether the head is sure to have its owner's last write. A running silo must have seen that owner serve, and the
    /// owner must not have crashed, because a store that fails with it may lose writes that only the owner knew of.
    /// Whoever claims another head must raise the zxid to the clock before it serves.
    /// </summary>
    public bool IsHeadKnown =>
        !HasGoneBack && Head?.Mark.Epoch == Memory.ServedEpoch && (Head.Note.IsReleased || Head.Note.Silo == own.Silo);

    /// <summary>
    /// What this silo writes when it claims. The level stays, so that older silos can serve again after a newer one.
    /// </summary>
    public OwnerNote Claim => own with { Level = Head?.Note.Level ?? own.Level, Upgrade = Head?.Note.Upgrade };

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
            return longestSessionMs is int waitMs
                ? AwaitHolders(nowMs, head, Math.Max(waitMs, Memory.SessionMs))
                : new(OwnershipAction.Read, PulseMs);
        }

        (_loss, EndsSessions) = (null, false);
        if (State == OwnershipState.Following && head is { Note.IsReleased: false } && mark.Epoch == Head?.Mark.Epoch
            && mark != Memory.Newest)
        {
            (Head, Memory) = (head, Memory with { Newest = mark });
            return Follow();
        }

        bool hasChanged = mark != _watched;
        _unchangedMs = hasChanged ? 0 : _unchangedMs + Math.Min(nowMs - _readAtMs, MostCreditMs);
        _changedAtMs = hasChanged ? nowMs : _changedAtMs;
        if (!hasChanged && !_hasSeenOutage && nowMs - _readAtMs > FarPatienceMs)
        {
            // A pooler holds a read back during a fail-over, so no read fails. The owner's time begins only now.
            (_changedAtMs, _hasSeenOutage) = (nowMs, true);
        }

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

    /// <summary>
    /// This process had every holder when the log was at this head, and has told them that their sessions are over. If
    /// nobody remembers a later head, there is nobody to wait for.
    /// </summary>
    public void HoldersTold(HeadMark last) => _toldAt = last;

    /// <summary>The store has not answered. The watch begins again, so that the owner gets its time too.</summary>
    public OwnershipStep ReadFailed()
    {
        (State, _watched, _hasSeenOutage) = (OwnershipState.Watching, null, true);
        // The owner may reach the store, although this silo does not.
        return !HasGoneBack && Head is { Note.IsReleased: false } head && head.Note.Cluster == own.Cluster
            && head.Note.Silo != own.Silo
            ? new(OwnershipAction.Probe, ProbeMs)
            : new(OwnershipAction.Read, ProbeMs);
    }

    /// <summary>The other silos were asked.</summary>
    /// <param name="answers">What each remembers; null for one that may run, but is silent.</param>
    public OwnershipStep Asked(IReadOnlyList<LogMemory?> answers)
    {
        Memory = answers.Aggregate(Memory, static (known, answer) => known.With(answer ?? LogMemory.None));
        _isUnsure = !HasHeardEnough(answers);
        bool awaitsOwner = IsOwnerFar && State == OwnershipState.Watching && Head is { Note.IsReleased: false }
            && answers.Contains(null)
            && _readAtMs - _changedAtMs < (_hasSeenOutage ? FarPatienceAfterOutageMs : FarPatienceMs);
        _hasAsked = !_isUnsure && !awaitsOwner;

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
            (State, _watched, _glancesLeft) = (OwnershipState.Following, null, GlancesPerProbe);
            return Follow();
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
    /// <param name="zxid">The highest zxid that it is known to have reached.</param>
    /// <param name="sessionMs">The longest session time-out that it has had.</param>
    public OwnershipStep Ended(long nowMs, HeadMark written, bool hasServed, bool hasFailed, long zxid, int sessionMs)
    {
        Memory = Memory.With(new(written, hasServed ? written.Epoch : 0, zxid, sessionMs));
        _loss = written == default ? _loss : null;
        _failures = Math.Min(nowMs - _readAtMs > ForgivenAfterMs ? 0 : _failures, MostDoublings) + (hasFailed ? 1 : 0);
        _notBeforeMs = hasFailed ? nowMs + (WatchMs << _failures) : _notBeforeMs;
        (State, _watched) = (OwnershipState.Watching, null);

        // Another silo is about to make the first head.
        return new(OwnershipAction.Read, Head is null && written == default ? WatchMs : 0);
    }

    private OwnershipStep Follow()
    {
        _hasSeenOutage = false;
        return IsOwnerFar && _glancesLeft-- > 0
            ? new(OwnershipAction.Read, GlanceMs)
            : new(OwnershipAction.Probe, ProbeMs);
    }

    // An owner answers a ping only after a write of the head. So each holder has given up a session's time-out after
    // the last such write. If this store is a copy, the original's owner may still write, and the wait begins anew
    // whenever a silo tells of that.
    private OwnershipStep AwaitHolders(long nowMs, SeenHead? head, int waitMs)
    {
        HeadMark mark = head?.Mark ?? default;
        Loss loss = _loss ?? new(Memory.Newest, nowMs, mark, nowMs);
        if (Memory.Newest != loss.Remembered && Memory.Newest.Sequence > mark.Sequence)
        {
            // That owner may write once more before it ends, and no silo may be left to tell.
            loss = loss with { Remembered = Memory.Newest, WrittenMs = nowMs + PatienceMs };
        }

        if (mark != loss.Found)
        {
            // A silo that remembered nothing has claimed this store, and may have holders of its own.
            loss = loss with { Found = mark, FoundMs = nowMs };
        }

        // The question counts from the read before it, because this process may have stood still since.
        long askedMs = _loss is not null && _hasAsked ? _readAtMs : long.MinValue;
        bool isTold = _toldAt == Memory.Newest && (head is null || head.Note.Silo == own.Silo);
        (_loss, Head, _readAtMs, _hasAsked) = (loss, head, nowMs, false);
        if (!isTold && askedMs < loss.WrittenMs + waitMs)
        {
            return new(OwnershipAction.Ask, PulseMs);
        }

        if (Claim.Level > own.Level || nowMs < _notBeforeMs)
        {
            State = Claim.Level > own.Level ? OwnershipState.TooOld : State;
            return new(OwnershipAction.Ask, WatchMs);
        }

        (State, EndsSessions) = (OwnershipState.Owning, isTold || nowMs >= loss.FoundMs + waitMs);
        return new(OwnershipAction.Claim);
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

    /// <param name="Remembered">The newest head that a silo remembers.</param>
    /// <param name="WrittenMs">No owner is known to have written such a head after this time.</param>
    /// <param name="Found">The head that the store has instead.</param>
    /// <param name="FoundMs">Since when it has that one.</param>
    private sealed record Loss(HeadMark Remembered, long WrittenMs, HeadMark Found, long FoundMs);
}
