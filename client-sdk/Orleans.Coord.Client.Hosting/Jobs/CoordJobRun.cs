namespace Orleans.Coord.Client.Hosting;

/// <summary>One run of a job.</summary>
public abstract partial class CoordJobRun
{
    /// <summary>For tests that replace it. The host creates its own.</summary>
    protected CoordJobRun()
    {
    }

    /// <summary>The name that the job was added with.</summary>
    public virtual string Name => "";

    /// <summary>The key that this run is for; null unless the job was added with <c>AddCoordJobByKey</c>.</summary>
    public virtual string? Key => null;

    /// <summary>
    /// The occurrence: when the schedule wanted this run, or when somebody asked for it. A repeated run has the same
    /// one.
    /// </summary>
    public abstract DateTimeOffset ScheduledFor { get; }

    /// <summary>
    /// Identifies the occurrence among those of this job or key. It is equal for all attempts, and differs for any
    /// other occurrence, also for one that was asked for at the same time. Compare it only for equality.
    /// </summary>
    public virtual string OccurrenceId => JobRecord.IdOf(ScheduledFor, request: null);

    /// <summary>Which run of this occurrence it is, from 1.</summary>
    public abstract int Attempt { get; }

    /// <summary>Who asked for this run, by hand or from code; null if the schedule did.</summary>
    public virtual string? RequestedBy => null;

    /// <summary>Higher for each later run of the job or key. Other stores can use it to refuse a late write.</summary>
    public abstract long FencingToken { get; }

    /// <summary>The lock that keeps other hosts out; null in a run that a test has replaced.</summary>
    internal virtual HeldZnode? Held => null;

    /// <summary>The job's znode, as the client of <see cref="Held"/> sees it. All keys of a job share it.</summary>
    internal string JobPath => $"{JobState.Parent}/{Name}";

    /// <summary>
    /// Starts a transaction that happens only while this run has the job. Its first two operations are that check.
    /// </summary>
    public abstract CoordTransaction CreateGuardedTransaction();

    /// <summary>
    /// Records the occurrence as finished, together with other writes: both happen or neither. So those writes happen
    /// exactly once. Without this call the occurrence is finished when the job returns, and a crash between its last
    /// write and that record repeats it.
    /// </summary>
    /// <param name="with">Adds the writes. It is called again if an operator pauses or resumes the job meanwhile.
    /// </param>
    /// <param name="cancellationToken">Stops waiting. The writes may still happen.</param>
    /// <exception cref="TransactionFailedException">The run no longer has the job, or a write was refused.</exception>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public abstract Task CompleteAsync(Action<CoordTransaction> with, CancellationToken cancellationToken = default);
}
