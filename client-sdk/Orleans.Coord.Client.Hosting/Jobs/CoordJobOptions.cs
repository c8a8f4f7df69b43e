namespace Orleans.Coord.Client.Hosting;

/// <summary>What happens to occurrences whose time passed during an outage, a pause or an earlier run.</summary>
public enum MissedOccurrences
{
    /// <summary>The newest one runs, and stands for all.</summary>
    Once = 0,

    /// <summary>None runs, except the newest if it is at most <see cref="CoordJobOptions.MaxLateness"/> late.</summary>
    Skip = 1,

    /// <summary>Each one runs, the oldest first.</summary>
    All = 2,
}

/// <summary>How a job runs. Give it the same options in all processes.</summary>
public sealed class CoordJobOptions
{
    private readonly Choice<int> _retries = new(2);
    private readonly Choice<TimeSpan> _retryDelay = new(TimeSpan.FromSeconds(1));

    /// <summary>
    /// The id of the application that owns the job's name. A host with another id does not start. Null, the default,
    /// stands for the name of the entry assembly, and with <c>AddCoordPostgres</c> for any. Set it to keep the job when
    /// you rename the project, or to share it.
    /// </summary>
    public string? Application { get; set; }

    /// <summary>
    /// The schedule's time zone, such as <c>Europe/Berlin</c>. Default <c>UTC</c>. A time that daylight saving leaves
    /// out runs when the clocks have changed. One that it repeats runs once, unless the schedule is an interval. A
    /// job by key gets one for each key instead.
    /// </summary>
    public string TimeZone { get; set; } = "UTC";

    /// <summary>What happens to missed occurrences. Default <see cref="MissedOccurrences.Once"/>.</summary>
    public MissedOccurrences Missed { get; set; }

    /// <summary>How late an occurrence may begin with <see cref="MissedOccurrences.Skip"/>. Default 1 minute.</summary>
    public TimeSpan MaxLateness { get; set; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Whether an occurrence must never begin twice. It is then neither repeated after its process has died nor retried
    /// after an exception. Default false.
    /// </summary>
    public bool AtMostOnce { get; set; }

    /// <summary>
    /// How often an occurrence is tried again after an exception, a crash or a lost session. Then it has failed.
    /// Default 2. If neither this nor <see cref="RetryDelay"/> is set, exceptions get further retries for about ten
    /// minutes, until the next occurrence is due.
    /// </summary>
    public int Retries
    {
        get => _retries.Value;
        set => _retries.Value = value;
    }

    /// <summary>The wait before the first retry. It doubles with each further one, up to a day. Default 1 s.</summary>
    public TimeSpan RetryDelay
    {
        get => _retryDelay.Value;
        set => _retryDelay.Value = value;
    }

    /// <summary>
    /// How long a run may take before its token is cancelled; null, the default, for no limit. A run that then throws
    /// is retried. One that returns has failed, and is not tried again, because it may have done its work.
    /// </summary>
    public TimeSpan? Timeout { get; set; }

    /// <summary>
    /// How long a run may go on after its host has begun to stop or has gone on standby, before its token is cancelled.
    /// Default 5 s. A host that stops waits no longer than its own <c>ShutdownTimeout</c>.
    /// </summary>
    public TimeSpan StopGrace { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>For a job by key: how many of its keys one host runs at a time. Others wait. Default 20.</summary>
    public int MaxConcurrentRuns { get; set; } = 20;

    /// <summary>The key of a client from <c>AddKeyedCoordClient</c>; null for the application's own.</summary>
    public string? ClientKey { get; set; }

    /// <summary>Whether exceptions get further retries.</summary>
    internal bool HasDefaultRetries => !_retries.IsChosen && !_retryDelay.IsChosen;

    // An option that knows whether the user has set it. For each property that its section lacks, the configuration's
    // binder reads the value and writes it back. That is no choice.
    private sealed class Choice<T>(T value)
        where T : IEquatable<T>
    {
        private T _value = value;
        private bool _wasRead;

        public bool IsChosen { get; private set; }

        public T Value
        {
            get
            {
                _wasRead = true;
                return _value;
            }

            set
            {
                IsChosen |= !_wasRead || !value.Equals(_value);
                (_value, _wasRead) = (value, false);
            }
        }
    }
}
