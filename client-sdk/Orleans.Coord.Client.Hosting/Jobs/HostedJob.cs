using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Hosting;

/// <summary>Decides when a job runs on this host, and claims its runs.</summary>
internal interface IJobRunner
{
    /// <summary>Runs the job until the host stops. The task ends when the locks are released.</summary>
    Task RunAsync();

    /// <summary>Takes a new assignment: each key's hosts, the chosen one first. It does not block.</summary>
    void Follow(IReadOnlyDictionary<string, string[]> plan);
}

/// <summary>One job in one host.</summary>
internal sealed class HostedJob
{
    private readonly AddedJob _added;
    private readonly JobSchedule? _schedule;
    private readonly WorkPlanner _planner;
    private readonly CoordDataSource _reserved;
    private volatile Exception? _fault;

    /// <exception cref="OptionsValidationException">The job is not valid.</exception>
    public HostedJob(AddedJob added, CoordDataSource source, WorkPlanner planner, JobHost host)
    {
        (_added, _planner, Host) = (added, planner, host);
        _schedule = added.Check(host.Services);
        _reserved = source.UsingReserve(ReserveLevel.Cluster, Path);
        Log = host.Work.LogOf(added.Class);

        // Keys grow with the application, so they get no room on a low disk. Their records have a fixed size, and their
        // locks are few, so they go on in a full tree.
        Source = _schedule is null ? source.UsingReserve(ReserveLevel.State, Path) : _reserved;
        Runner = _schedule is null ? new KeyedJobRunner(this) : new JobRunner(this, _schedule);
    }

    public string Name => _added.Name;

    public CoordJobOptions Options => _added.Options;

    public string Path => $"{JobState.Parent}/{Name}";

    /// <summary>The election among the hosts of a job without keys.</summary>
    public string RunnersPath => $"{Path}/{JobState.Runners}";

    public JobHost Host { get; }

    /// <summary>Its writes to the job's znodes use the servers' reserve.</summary>
    public CoordDataSource Source { get; }

    /// <summary>Makes the job's timers.</summary>
    public TimeProvider Clock => Source.TimeProvider;

    /// <inheritdoc cref="JobClock.Now"/>
    public DateTimeOffset Now => Host.Clock.Now;

    public ILogger Log { get; }

    public IJobRunner Runner { get; }

    /// <exception cref="FormatException">This host cannot read a key's schedule or time zone.</exception>
    public JobSchedule ScheduleOf(JobState state) =>
        _schedule ?? JobSchedule.Stored(state.Schedule, state.TimeZone, Options);

    /// <summary>
    /// The refusal that keeps the job from running; null if there is none. A job without keys needs only one host, so
    /// a refusal counts only while the job's status shows that it does not run.
    /// </summary>
    public Exception? FaultBeside(CoordJobStatus? status) =>
        Runner is KeyedJobRunner keyed ? _fault ?? ErrorText.RefusalIn(_planner.Fault) ?? keyed.Fault
        : status is null or { Hosts: 0 } or { IsOverdue: true } ? _fault
        : null;

    public void ClearFault() => _fault = null;

    /// <summary>The level for a message. A cause that many keys share gets the given one only for the first.</summary>
    public LogLevel LevelOf(string message, Exception? error, LogLevel level) =>
        _schedule is not null || Host.Causes.IsNew($"{message} {Name}", error) ? level : LogLevel.Debug;

    /// <summary>
    /// Logs that a state is from the future. Going back by itself could run finished occurrences again.
    /// </summary>
    public void WarnIfAhead(JobState state, string? key)
    {
        DateTimeOffset now = Now;
        if (state.IsAhead(now) && Host.Clock.Problem is null && Host.Causes.IsNew($"ahead {Name}", null))
        {
            JobLog.Ahead(Log, CoordJobStatus.TitleOf(Name, key), state.Next, state.Reached, now, Name);
        }
    }

    /// <summary>
    /// Logs that a run was found interrupted. A stop that has ended it properly is no cause for concern.
    /// </summary>
    public void LogInterrupted(JobRecord cut, JobState adopted, string? key)
    {
        bool repeats = adopted.Last!.IsOpen;
        LogLevel level = cut is { EndedAt: not null, Error: null } && repeats
            ? LevelOf("repeated", null, LogLevel.Information)
            : LevelOf(nameof(JobLog.Interrupted), null, LogLevel.Warning);
        string title = CoordJobStatus.TitleOf(Name, key);
        JobLog.Interrupted(Log, level, title, cut.ScheduledFor, cut.Runner, repeats);
    }

    /// <summary>Gives the name to this application, however long that takes.</summary>
    /// <exception cref="OptionsValidationException">Another application has it.</exception>
    public async Task ClaimNameAsync()
    {
        for (var pace = new TermPace(); ;)
        {
            try
            {
                CoordClient client = await _reserved.WaitForConnectedAsync(Host.Stopping).ConfigureAwait(false);
                await ClaimNameAsync(client, Host.Stopping).ConfigureAwait(false);
                await EnsureFoldersAsync(client, Host.Stopping).ConfigureAwait(false);
                ClearFault();
                return;
            }
            catch (Exception e) when (e is CoordException or ObjectDisposedException)
            {
                await PauseAfterAsync(e, pace).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Notes an error that keeps the job from running here, and logs it unless many jobs share it.</summary>
    public void Report(Exception error)
    {
        if (!Host.Stopping.IsCancellationRequested && error is not SessionLostException && NoteFault(error))
        {
            JobLog.CannotRun(Log, LogLevel.Error, Name, error);
        }
    }

    /// <summary>Reports an error of the servers, and waits before the next attempt.</summary>
    public Task PauseAfterAsync(Exception error, TermPace pace)
    {
        Report(error);
        return Task.Delay(pace.DelayAfter(TimeSpan.Zero), Source.Options.TimeProvider, Host.Stopping);
    }

    /// <summary>Creates the folders of a job by key.</summary>
    public async Task EnsureFoldersAsync(CoordClient client, CancellationToken cancellationToken)
    {
        foreach (string folder in _schedule is null ? (string[])[JobState.Runs, JobState.Keys] : [])
        {
            await client.EnsureAsync($"{Path}/{folder}", cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Does the work of a run, with an instance from a service scope of its own.</summary>
    public Task WorkAsync(CoordJobRun run, CancellationToken cancellationToken) =>
        Host.Services.RunInScopeAsync<ICoordJob>(_added.Class, job => job.RunAsync(run, cancellationToken), error =>
        {
            LogLevel level = LevelOf(nameof(JobLog.NotDisposed), error, LogLevel.Warning);
            JobLog.NotDisposed(Log, level, Name, error);
        });

    private bool NoteFault(Exception error)
    {
        _fault = ErrorText.RefusalIn(error) ?? _fault;
        return Host.Causes.IsNew("jobs", error);
    }

    private async Task ClaimNameAsync(CoordClient client, CancellationToken cancellationToken)
    {
        if (WorkOwner.Of(Host.Services, Options.ClientKey, Options.Application) is not { } application)
        {
            await client.EnsureAsync(Path, cancellationToken).ConfigureAwait(false);
            return;
        }

        string record = Path + "/application";
        if (Options.Application is null
            && await client.ExistsAsync(record, cancellationToken).ConfigureAwait(false) is null)
        {
            // A job that 0.5.0 has stored names no application, but "CLASS of ASSEMBLY".
            ZnodeData? stored = await client.TryGetAsync(Path + "/class", cancellationToken).ConfigureAwait(false);
            if (stored?.GetText().Split(" of ") is [_, var assembly]
                && assembly != application && assembly != _added.Class.Assembly.GetName().Name)
            {
                throw _added.Invalid(WorkOwner.Refusal(assembly, application));
            }
        }

        string owner = await WorkOwner.ClaimAsync(client, record, application, cancellationToken).ConfigureAwait(false);
        if (owner != application)
        {
            throw _added.Invalid(WorkOwner.Refusal(owner, application));
        }
    }
}
