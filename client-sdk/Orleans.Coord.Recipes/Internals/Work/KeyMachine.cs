namespace Orleans.Coord.Recipes;

/// <summary>What one host is doing about one key.</summary>
internal enum WorkState
{
    /// <summary>Nothing: the key is not due, waits for a place, or is another host's.</summary>
    Idle,

    /// <summary>An attempt has begun, and does not have the key's lock yet.</summary>
    Acquiring,

    /// <summary>The attempt has the lock, and works.</summary>
    Running,

    /// <summary>The attempt was told to give the key up, and has not ended yet.</summary>
    HandingOver,

    /// <summary>The last term was short, so the next one waits.</summary>
    BackingOff,

    /// <summary>Nothing may begin: somebody has paused the key, or the host takes no work.</summary>
    Paused,
}

/// <summary>What must be done to a key's attempt.</summary>
internal enum WorkStep
{
    None,

    /// <summary>Ask it to pass the key on at a good moment.</summary>
    HandOver,

    /// <summary>Cancel its token.</summary>
    Stop,
}

/// <summary>How an attempt has ended.</summary>
internal enum WorkEnd
{
    /// <summary>The facts alone say when the next one begins.</summary>
    Done,

    /// <summary>It was a term of work that should have lasted. After a short one, the key backs off.</summary>
    Term,

    /// <summary>It was a term, and the work has gone to another host. Starting it there needs no pause.</summary>
    SentOn,
}

/// <summary>How a kind of work gives up a key that another host should have.</summary>
internal enum Leaving
{
    /// <summary>An attempt ends by itself, as a job's run does. Neither a move nor a pause interrupts it.</summary>
    Never,

    /// <summary>The attempt is stopped.</summary>
    AtOnce,

    /// <summary>The attempt is asked to hand over, and chooses the moment.</summary>
    WhenAsked,
}

/// <summary>What a host knows about a key.</summary>
/// <param name="Rank">How many hosts come before this one. The chosen host has 0.</param>
/// <param name="DueAt">From when the chosen host would begin an attempt; null if this host has nothing to do.</param>
internal readonly record struct KeyFacts(int Rank, TimeSpan? DueAt)
{
    /// <summary>How long this host waits for each one that comes before it.</summary>
    public TimeSpan StandInAfter { get; init; }

    /// <inheritdoc cref="WorkState.Paused"/>
    public bool IsPaused { get; init; }

    /// <summary>Whether an attempt keeps the key although another host is chosen.</summary>
    public bool Stays { get; init; }
}

/// <summary>
/// Decides what one host does about one key of a job, a singleton or a partitioner. It reads no clock and sends
/// nothing. All that it decides is advice: two hosts that disagree meet at the key's lock.
/// </summary>
internal sealed class KeyMachine(Leaving leaving)
{
    private readonly TermPace _pace = new();
    private TimeSpan _beganAt;
    private TimeSpan _restsUntil = TimeSpan.MinValue;
    private bool _wasSentOn;
    private bool _isGranted;
    private bool _isStopped;

    public WorkState State { get; private set; }

    /// <summary>When the next attempt begins, if there is a place for it; null if none is planned.</summary>
    public TimeSpan? BeginsAt { get; private set; }

    public bool HasAttempt => State is WorkState.Acquiring or WorkState.Running or WorkState.HandingOver;

    /// <summary>Takes the facts. Call it after each change of them, and after each of the other calls.</summary>
    public WorkStep Observe(KeyFacts facts, TimeSpan now)
    {
        if (HasAttempt)
        {
            return Steer(facts);
        }

        bool backsOff = !_wasSentOn && now < _restsUntil;
        State = facts.IsPaused ? WorkState.Paused : backsOff ? WorkState.BackingOff : WorkState.Idle;
        BeginsAt = facts.IsPaused ? null : facts.DueAt + (facts.StandInAfter * facts.Rank);
        if (backsOff && BeginsAt < _restsUntil)
        {
            BeginsAt = _restsUntil;
        }

        return WorkStep.None;
    }

    /// <summary>An attempt begins. It replaces one that is under way.</summary>
    /// <returns>How long it must wait first. Only one that somebody else has begun can be early.</returns>
    public TimeSpan Begin(TimeSpan now)
    {
        (State, BeginsAt, _isGranted, _isStopped) = (WorkState.Acquiring, null, false, false);
        _beganAt = now < _restsUntil ? _restsUntil : now;
        return _beganAt - now;
    }

    /// <summary>The attempt has got the lock.</summary>
    public void Grant()
    {
        _isGranted = true;
        if (State == WorkState.Acquiring)
        {
            State = WorkState.Running;
        }
    }

    /// <summary>The attempt has ended, and has released the lock.</summary>
    public void End(WorkEnd end, TimeSpan now)
    {
        State = WorkState.Idle;
        if (end != WorkEnd.Done)
        {
            _restsUntil = now + _pace.DelayAfter(now - _beganAt);
            _wasSentOn = end == WorkEnd.SentOn;
        }
    }

    private WorkStep Steer(KeyFacts facts)
    {
        if (leaving == Leaving.Never || _isStopped)
        {
            return WorkStep.None;
        }

        bool belongsElsewhere = facts.Rank > 0 && !facts.Stays;
        if (facts.IsPaused || (belongsElsewhere && leaving == Leaving.AtOnce))
        {
            (State, _isStopped) = (WorkState.HandingOver, true);
            return WorkStep.Stop;
        }

        if (!belongsElsewhere)
        {
            // The plan may have gone back before the attempt found its moment.
            State = _isGranted ? WorkState.Running : WorkState.Acquiring;
            return WorkStep.None;
        }

        WorkStep step = State == WorkState.HandingOver ? WorkStep.None : WorkStep.HandOver;
        State = WorkState.HandingOver;
        return step;
    }
}
