using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Gateway;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Grains.Owner;
using Orleans.Coord.Grains.Sessions;
using Orleans.Coord.Replication.Owner;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Owner;

/// <summary>
/// A silo's part in a log that is in the application's grain storage. It does the steps that <see cref="Ownership"/>
/// asks for, and routes the silo's connections to whoever owns the log.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Nobody asks the semaphore for its handle.")]
internal sealed class OwnerSilo : IOwnerSilo
{
    // A pulse, a probe, and the time for a slow store.
    private const int HealthyMs = 4000;

    // No other silo can join one that does not answer, and take its log over, in less time than this.
    private const int AloneMs = 10_000;
    private const int ChoreMs = 600_000;

    private static readonly TimeSpan _checkAgain = TimeSpan.FromSeconds(5);

    private readonly CoordSettings _settings;
    private readonly StoreRules _rules;
    private readonly IDetour? _detour;
    private readonly LocalReplicas _replicas;
    private readonly IGrainFactory _grains;
    private readonly OtherSilos _others;
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _logger;
    private readonly OwnerNote _own;
    private readonly Ownership _ownership;
    private readonly SiloMemory _memory;
    private readonly SharedOwnerClock _clock;
    private readonly SemaphoreSlim _doubts = new(0);
    private readonly TaskCompletionSource _answered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly SnapshotImport? _import;
    private volatile OwnerRoute _route;
    private volatile OwnerTerm? _serving;
    private volatile string? _waits;
    private volatile string? _filtered;
    private volatile string? _wrongImport;
    private ApplicationStore? _store;
    private StoredRecord? _record;
    private Task _firstFilterCheck = Task.CompletedTask;
    private Task? _firstAnswer;

    public OwnerSilo(CoordSettings settings, SiloMemory memory, IServiceProvider services, ILoggerFactory loggers)
    {
        (_memory, _clock) = (memory, memory.Clock);
        (_settings, _loggers, _logger) = (settings, loggers, loggers.CreateLogger(OwnerLog.Category));
        _replicas = services.GetRequiredService<LocalReplicas>();
        _grains = services.GetRequiredService<IGrainFactory>();
        var silo = services.GetRequiredService<ILocalSiloDetails>();
        Self = silo.SiloAddress;
        _others = new OtherSilos(Self, services);
        byte level = settings.FeatureLevel == 0 ? FeatureLevels.Latest : (byte)settings.FeatureLevel;
        _own = new OwnerNote(Self.ToParsableString(), silo.ClusterId, level);
        (_rules, _detour) = (services.GetService<StoreRules>() ?? new(), services.GetService<IDetour>());
        _ownership = new Ownership(_own, _rules.GoesOnAfterLoss ? settings.MaxTimeout : null);
        _import = settings.ImportSnapshot.Length == 0 ? null : new(Path.GetFullPath(settings.ImportSnapshot), _logger);
        _route = new OwnerRoute(null, 0, _grains, Doubt);
        _replicas.Add(_route.ForGrains(_replicas.OwnId, here: null));
    }

    public SiloAddress Self { get; }

    public SiloAddress? ServingOwner => _route is { IsOpen: true } route ? route.Owner : null;

    /// <summary>Where this silo's connections go now.</summary>
    public OwnerRoute Route => _route;

    /// <summary>The replica, while this silo owns the log.</summary>
    public RunningSilo? Serving => _serving?.Silo;

    /// <summary>Completes when an owner first answers. Fails if the store is refused, or stays away.</summary>
    public Task Answered => _answered.Task;

    /// <summary>Why no owner answers; null if one does, and writes to the store.</summary>
    public string? Trouble => _filtered ?? _wrongImport ?? ((_serving?.QuietMs ?? _route.QuietMs) < HealthyMs ? null
        : _store?.Trouble ?? _waits ?? "No silo serves the log at the moment. One is about to take it over.");

    /// <summary>Whether this silo reaches the owner through the database, because no socket gets through.</summary>
    public bool IsOwnerFar => _route.Owner is { } owner && _detour?.LeadsTo(owner.Endpoint) == true;

    /// <summary>Whether the owner refuses writes, because its tree is full.</summary>
    public bool IsFull => _serving?.IsFull ?? _route.IsFull;

    /// <summary>
    /// The feature level of the log that this silo serves, and since when no older silo has been seen.
    /// </summary>
    public (int? Level, long? SinceMs) Stored => (_serving?.Level, _serving?.Upgrade?.SinceMs);

    public OwnerReport Report()
    {
        OwnerTerm? serving = _serving;
        HeadMark newest = serving?.Written ?? _memory.Log.Newest;
        return new(
            serving is null ? 0 : newest.Epoch, serving?.QuietMs ?? 0, newest.Epoch, newest.Sequence, _own.Level,
            serving?.IsFull == true, serving is null ? _memory.Log.ServedEpoch : newest.Epoch,
            ReplicaPump.Now().WallMs, _clock.KnownMs, Math.Max(serving?.Zxid ?? 0, _memory.Log.Zxid),
            serving?.SessionMs ?? _memory.Log.SessionMs);
    }

    public Task WaitForOwnerAsync(CancellationToken cancelled) => _route.WaitAsync(cancelled);

    public bool TryServe(CarriedClient client)
    {
        GatewayServer? gateway = Serving?.Gateway;
        // A take-over lasts longer than a grace, so a holder with one would lose its lock each time.
        _ = gateway?.ServeAsync(
            new StreamWire(client.Requests, client.Replies, client.Identities, client.Broken) { RefusesGrace = true },
            client.Address);
        return gateway is not null;
    }

    /// <summary>Takes part until it is stopped. It then releases the log, and ends the silo's connections.</summary>
    public async Task RunAsync(ApplicationStore store, CancellationToken stop)
    {
        _store = store;

        // An earlier silo of this process counts like another one that has answered.
        _ownership.Asked([_memory.Log]);
        store.Refused = error => _answered.TrySetException(error);
        try
        {
            // A process's first grain call is slow, so the silo takes part in the log meanwhile.
            _firstFilterCheck = CheckFiltersAsync(stop);
            WatchFiltersAsync(stop).Ignore();
            for (OwnershipStep step = Ownership.First; ;)
            {
                // A connection that the owner has not taken is a reason to probe it at once.
                await (_ownership.State == OwnershipState.Following
                    ? _doubts.WaitAsync(step.AfterMs, stop)
                    : Task.Delay(step.AfterMs, stop));
                step = await (step.Action switch
                {
                    OwnershipAction.Read => ReadAsync(store, stop),
                    OwnershipAction.Probe => ProbeAsync(store, stop),
                    OwnershipAction.Ask => AskAsync(stop),
                    _ => OwnAsync(store, stop),
                });
                _memory.Log = _ownership.Memory;
                TellWhyItWaits();
            }
        }
        catch (OperationCanceledException) when (stop.IsCancellationRequested)
        {
            _answered.TrySetCanceled(CancellationToken.None);
        }
        finally
        {
            // Orleans would wait for the grain calls that are still running.
            await _route.EndAsync();
        }
    }

    private void Doubt()
    {
        if (_doubts.CurrentCount == 0)
        {
            _doubts.Release();
        }
    }

    private void NoteAnswer(CancellationToken stop) => _firstAnswer ??= CheckImportAsync(stop);

    // A wrong setting shows at the start of the silo that has it. That silo still takes over when the owner is gone.
    private async Task CheckImportAsync(CancellationToken stop)
    {
        try
        {
            await (_import is null ? Task.CompletedTask
                : OwnerTerm.OnOwnThread(() => _import.RequireInLog(() => _store!.ReadFirstTree(stop))));

            // A stop cancels that check, and so this task.
            await _firstFilterCheck;
            _answered.TrySetResult();
        }
        catch (Exception e) when (e is StartupException or IOException)
        {
            if (!stop.IsCancellationRequested)
            {
                _wrongImport = e.Message;
                OwnerLog.WrongImport(_logger, e.Message);
                _answered.TrySetException(new CoordServerException(e.Message, e));
            }
        }
    }

    // Nothing but the application's call filters lies between a silo and a grain of its own.
    private async Task CheckFiltersAsync(CancellationToken stop)
    {
        Task call = OwnerRoute.CallAsync(_grains, Self);
        await call.WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        stop.ThrowIfCancellationRequested();
        Exception? error = call.Exception?.InnerException;
        string? reason = error is null or TimeoutException or OrleansMessageRejectionException ? null
            : $"A grain call filter refuses the calls of Orleans.Coord ({error.GetType().Name}: {error.Message}). Let "
                + "it pass each call for which context.IsCoordCall() is true.";
        if (Interlocked.Exchange(ref _filtered, reason) != reason && reason is not null)
        {
            OwnerLog.Waits(_logger, reason);
            _answered.TrySetException(new CoordServerException(reason, error!));
        }
    }

    private async Task WatchFiltersAsync(CancellationToken stop)
    {
        await _firstFilterCheck;
        while (true)
        {
            await Task.Delay(_checkAgain, stop);
            await CheckFiltersAsync(stop);
        }
    }

    private async Task<OwnershipStep> ReadAsync(ApplicationStore store, CancellationToken stop)
    {
        (StoredRecord Record, SeenHead Head)? found;
        try
        {
            found = await store.ReadHeadAsync().WaitAsync(stop);
        }
        catch (IOException e)
        {
            store.Note(e);
            OwnershipStep again = _ownership.ReadFailed();
            return e is DiskException && again.Action == OwnershipAction.Read
                ? again with { AfterMs = (int)_checkAgain.TotalMilliseconds }
                : again;
        }

        _record = found?.Record;
        if (_rules.GoesOnAfterLoss && (found?.Head.Mark ?? default).IsBefore(_ownership.Memory.Newest))
        {
            await TellOwnHoldersAsync();
        }

        OwnershipStep next = _ownership.Read(Environment.TickCount64, found?.Head, IsYoungestBeside(found?.Head.Note));
        if (_ownership.State == OwnershipState.Following)
        {
            // The read has stood in for a probe.
            _route.Open(quietMs: 0);
        }
        else if (!_ownership.HasGoneBack && _ownership.Head is ({ } mark, { IsReleased: false } note)
            && mark.Epoch > _route.Epoch && note.Silo != _own.Silo)
        {
            await RouteAsync(
                note.Cluster == _own.Cluster ? SiloAddress.FromParsableString(note.Silo) : null, mark.Epoch);
        }

        return next;
    }

    private async Task<OwnershipStep> ProbeAsync(ApplicationStore store, CancellationToken stop)
    {
        OwnerRoute route = _route;
        // A late answer still opens the route, so that a slow network only causes more reads of the head.
        Task<OwnerReport?> probe = route.ProbeAsync();
        await ((Task)probe).WaitAsync(TimeSpan.FromMilliseconds(Ownership.ProbeMs), stop)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        OwnerReport? report = probe.IsCompleted ? await probe : null;
        bool serves = report?.ServedEpoch == route.Epoch;
        if (serves)
        {
            if (report!.LogTimeMs is long timeMs)
            {
                _clock.Follow(timeMs);
            }

            _ownership.IsOwnerFar = _detour?.LeadsTo(route.Owner!.Endpoint) == true;
            NoteAnswer(stop);
        }
        else
        {
            route.Hold();
        }

        OwnershipStep next = _ownership.Probed(serves ? report!.QuietMs : null, MemoryOf(report));
        if (_ownership.State == OwnershipState.Following)
        {
            store.NoteCured();
        }

        return next;
    }

    private async Task<OwnershipStep> AskAsync(CancellationToken stop)
    {
        // An owner that has released the log may be gone already, and has written all that it knows.
        string? gone = _ownership.Head?.Note is { IsReleased: true } note ? note.Silo : null;
        Task<OwnerReport?>[] calls =
            [.. _others.Active.Where(silo => silo.ToParsableString() != gone).Select(_others.AskAsync)];
        Task all = Task.WhenAll(calls);
        all.Ignore();
        do
        {
            await all.WaitAsync(TimeSpan.FromMilliseconds(Ownership.ProbeMs), stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            stop.ThrowIfCancellationRequested();
        }
        while (!all.IsCompleted && !_ownership.HasHeardEnough(Answers()));

        _clock.Heard(
            [.. calls.Where(static call => call is { IsCompletedSuccessfully: true, Result.WallMs: not null })
                .Select(static call => (call.Result!.WallMs!.Value, call.Result.LogTimeMs))]);
        return _ownership.Asked([.. Answers(), .. _others.LastReports.Select(MemoryOf)]);

        // A call that fails without a time-out has met a process that is gone, or a silo without this log. But a way
        // through the store also fails with the store.
        LogMemory?[] Answers() => Array.ConvertAll(calls, call =>
            !call.IsCompleted || call.Exception?.InnerException is TimeoutException
                || (call.IsFaulted && _ownership.IsOwnerFar) ? null
            : MemoryOf(call.IsCompletedSuccessfully ? call.Result : null) ?? LogMemory.None);
    }

    private static LogMemory? MemoryOf(OwnerReport? report) => report is null ? null
        : new(new(report.Epoch, report.Sequence), Math.Max(report.ServedEpoch, report.LastServedEpoch),
            report.Zxid ?? 0, report.SessionMs);

    private async Task<OwnershipStep> OwnAsync(ApplicationStore store, CancellationToken stop)
    {
        long began = Environment.TickCount64;
        var term = new OwnerTerm(store.NewDisk(_ownership.Claim, _rules.WritesPerPlace), _ownership.Claim, _clock);
        HeadMark claimed = _ownership.Memory.Newest;
        Exception? failure = null;

        // If a running silo has seen the log served, this is a take-over, and no setting may stop it.
        SnapshotImport? import = _ownership.Memory.ServedEpoch == 0 ? _import : null;
        try
        {
            // A store that silos go on from has a unique key, so its founders need no door.
            if ((_record is not null || _ownership.HasGoneBack || await store.MayFoundAsync().WaitAsync(stop))
                && await term.TryBeginAsync(_record, _ownership, import, _settings, _loggers, stop))
            {
                if (_ownership.HasGoneBack)
                {
                    OwnerLog.GoesOn(_logger);
                }

                store.NoteCured();
                await ServeAsync(term, began, stop);
            }
        }
        catch (Exception e)
        {
            // Whatever went wrong, the application's silo goes on, and another one may take over.
            failure = stop.IsCancellationRequested ? null : e;
        }

        await term.ReleaseAsync();
        _memory.Log = _memory.Log.With(MemoryOf(Report())!);
        bool hasServed = Interlocked.Exchange(ref _serving, null) is not null;
        if (hasServed)
        {
            await RouteAsync(null, _route.Epoch);
        }

        await term.DisposeAsync();
        if (term.Written != default)
        {
            NoteWhetherAlone(term, claimed, wroteAtMs: Environment.TickCount64 - term.QuietMs);
        }

        // The next owner writes over records that this one may have been reading.
        bool goesOn = term.HasLostWrites && _rules.GoesOnAfterLoss;
        failure = term.IsDeposed || goesOn ? null : failure;
        if (hasServed)
        {
            string reason = term.IsDeposed ? "another silo has taken it over"
                : goesOn ? "the store has gone back"
                : failure is not null ? "it has failed"
                : stop.IsCancellationRequested ? "it is stopping"
                : "all silos can run a higher feature level, which the next owner uses";
            OwnerLog.Ended(_logger, reason);
        }

        if (failure is not null)
        {
            store.Note(failure);
        }

        return _ownership.Ended(
            Environment.TickCount64, term.Written, hasServed, failure is not null, term.Zxid, term.SessionMs);
    }

    // Returns only to raise the feature level, which a running replica cannot do.
    private async Task ServeAsync(OwnerTerm term, long began, CancellationToken stop)
    {
        (ReplicaPump pump, long epoch) = (term.Silo!.Replica.Pump, term.Written.Epoch);
        (_serving, _waits) = (term, null);
        await RouteAsync(Self, epoch, pump);
        _route.Open(quietMs: 0);
        int znodes = (await pump.Serving).Znodes;
        OwnerLog.Serves(_logger, epoch, znodes, Environment.TickCount64 - began);
        NoteAnswer(stop);
        using var over = CancellationTokenSource.CreateLinkedTokenSource(stop);
        OwnerClockWatch.RunAsync(_clock, _others, _logger, over.Token).Ignore();
        Task<byte> raising = NextLevelAsync(term, over.Token);
        Task<Exception> failure = Task.WhenAny(term.Failure, term.FindHangAsync(over.Token)).Unwrap();
        bool hasFailed = await Task.WhenAny(failure, raising) == failure;
        await over.CancelAsync();
        term.Level = hasFailed ? throw await failure : await raising;
    }

    private async Task<byte> NextLevelAsync(OwnerTerm term, CancellationToken over)
    {
        bool keepsWayBack = _rules.WayBack > TimeSpan.Zero;
        for (long nextChoreMs = long.MinValue; ;)
        {
            await Task.Delay(keepsWayBack || term.Level < _own.Level ? _checkAgain : Timeout.InfiniteTimeSpan, over);
            byte?[] levels = [_own.Level, .. (await _others.IntroductionsAsync().WaitAsync(over)).Select(LevelOf)];
            long nowMs = _clock.Correct().WallMs;
            Upgrade? upgrade = term.Upgrade = Upgrade.Next(term.Upgrade, levels, nowMs);
            if (upgrade is null || levels.Contains(null)
                || (keepsWayBack && nowMs - upgrade.SinceMs < _rules.WayBack.TotalMilliseconds))
            {
                continue;
            }

            if (upgrade.Level > term.Level)
            {
                return upgrade.Level;
            }

            if (Environment.TickCount64 >= nextChoreMs)
            {
                nextChoreMs = Environment.TickCount64 + ChoreMs;
                _rules.AfterWayBack?.Invoke().Ignore();
            }
        }

        // 0.6.0 knows the same level as its successor, but reads its key only once.
        byte? LevelOf(OwnerReport? report) => keepsWayBack && report is { Zxid: null } ? 0 : report?.Level;
    }

    // A test suite empties the tables between two tests, and the next test must not wait for a session's time-out.
    private async Task TellOwnHoldersAsync()
    {
        if (_memory.AloneAt is not var (head, atMs) || head != _ownership.Memory.Newest
            || Environment.TickCount64 - atMs > AloneMs || _others.Active.Any())
        {
            return;
        }

        if (_memory.Session is { } session)
        {
            session.Expire("the database has lost it");
            Task told = session.WhenHoldersToldAsync();
            await told.WaitAsync(_checkAgain).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!told.IsCompleted)
            {
                return;
            }
        }

        _ownership.HoldersTold(head);
    }

    private void NoteWhetherAlone(OwnerTerm term, HeadMark claimed, long wroteAtMs)
    {
        // An owner that has loaded no replica has made no holders.
        bool hasOnlyOwnHolders = term.Silo is null
            ? _memory.AloneAt?.Head == claimed
            : term.Holders?.All(holder => holder == _memory.Session?.SessionId) == true;
        _memory.AloneAt = hasOnlyOwnHolders && !_others.Active.Any() ? (term.Written, wroteAtMs) : null;
    }

    private Task RouteAsync(SiloAddress? owner, long epoch, ReplicaPump? here = null)
    {
        OwnerRoute last = _route;
        _route = new OwnerRoute(owner, epoch, _grains, Doubt);
        _replicas.Add(_route.ForGrains(_replicas.OwnId, here));
        return last.EndAsync();
    }

    private bool IsYoungestBeside(OwnerNote? owner) =>
        !_others.Active.Any(silo => silo.ToParsableString() != owner?.Silo && silo.CompareTo(Self) > 0);

    private void TellWhyItWaits()
    {
        OwnerNote? note = _ownership.Head?.Note;
        string? reason = _ownership.State switch
        {
            OwnershipState.OtherCluster =>
                $"The cluster {note!.Cluster} has the same ServiceId, and owns the log. This cluster takes over ten "
                + "seconds after that one has stopped, or a minute after it has crashed. If both should serve, give "
                + "each a ServiceId of its own.",
            OwnershipState.TooOld =>
                $"The log needs feature level {note!.Level}, and this silo knows only {_own.Level}. Start a silo of "
                + "the newer version, or remove the setting FeatureLevel.",
            OwnershipState.Unsure =>
                "Other silos do not answer, and only they could tell whether the store has lost writes. This silo "
                + "takes the log over when they answer, or when Orleans declares them dead.",
            OwnershipState.RolledBack when _rules.GoesOnAfterLoss =>
                "The database has lost writes that it had confirmed, or is a copy of one that is still in use. The "
                + $"replicas go on from it {Math.Max(_settings.MaxTimeout, _ownership.Memory.SessionMs) / 1000} s "
                + "after the last owner of the newer log has stopped writing, when all holders have given up.",
            OwnershipState.RolledBack =>
                "The store has lost writes that it had confirmed, so fencing tokens would be given out again. Bring "
                + "its newest state back. To go on without these writes, stop all silos, and start them again.",
            _ => null,
        };
        if (Interlocked.Exchange(ref _waits, reason) != reason && reason is not null)
        {
            OwnerLog.Waits(_logger, reason);
        }
    }
}
