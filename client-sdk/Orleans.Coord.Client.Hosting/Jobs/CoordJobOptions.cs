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
    /// <summary>
    /// The job's name: its znode is <c>/scheduled-jobs/NAME</c>. By default the name of its class, and then the host
    /// does not start if another class has that job. So set it for a job that you share, move or rename.
    /// </summary>
    public string? Name { get; set; }

    /// <summary>
    /// The schedule's time zone, such as <c>Europe/Berlin</c>. Default <c>UTC</c>. A time that daylight saving leaves
    /// out runs when the clocks have changed. One that it repeats runs once, unless the schedule is an interval.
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
    /// Default 2.
    /// </summary>
    public int Retries { get; set; } = 2;

    /// <summary>The wait before the first retry. It doubles with each further one, up to a day. Default 1 s.</summary>
    public TimeSpan RetryDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>How long a run may take before its token is cancelled; null, the default, for no limit.</summary>
    public TimeSpan? Timeout { get; set; }

    /// <summary>The key of a client from <c>AddKeyedCoordClient</c>; null for the application's own.</summary>
    public string? ClientKey { get; set; }
}
