namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Runs the keys of one job that are this host's, a bounded number at a time. It keeps the states of all keys in memory
/// and follows them with one watch, so idle keys cause no request.
/// </summary>
internal sealed class KeyedJobRunner : IJobRunner
{
    private const int KeysPerRead = 100;
    private const int ReadsTogether = 8;

    private static readonly TimeSpan PlacesCheckedEvery = TimeSpan.FromSeconds(5);

    private readonly HostedJob _job;
    private readonly Dictionary<string, JobKey> _keys = new(StringComparer.Ordinal);
    private readonly HashSet<JobKey> _stale = [];
    private TaskCompletionSource _hasStale = new();
    private volatile bool _wasBlocked;

    public KeyedJobRunner(HostedJob job)
    {
        _job = job;
        Loop = new(
            Leaving.Never, job.Options.MaxConcurrentRuns, job.Clock, () => JobKey.TimeOf(job.Now), job.Host.Stopping);
        job.Host.Gate.Changed += () => ReconsiderAll(readsAgain: false, isLate: true);
    }

    public WorkLoop Loop { get; }

    /// <summary>The session whose watch keeps the keys up to date; null while there is none.</summary>
    public CoordClient? Client { get; private set; }

    /// <summary>Why this host cannot read or claim some key; null if it can.</summary>
    public Exception? Fault
    {
        get
        {
            lock (Loop.Gate)
            {
                return _keys.Values.FirstOrDefault(static key => key.Fault is not null)?.Fault;
            }
        }
    }

    /// <summary>The keys as this host knows them. It sends nothing.</summary>
    public List<CoordJobStatus> Statuses() => JobLine.StatusesOf(_job.Name, States(), hosts: 1, _job.Now);

    /// <summary>
    /// Says that runs that hang keep other keys from this host's places; null if they do not. Other hosts may stand in,
    /// so that no key is overdue.
    /// </summary>
    public string? Blockage()
    {
        JobLine? line = _wasBlocked || Loop.IsCongested
            ? JobLine.Of(States(), _job.Now, run => run.Host == _job.Host.Work.Id)
            : null;
        _wasBlocked = line?.Blockers.Count >= _job.Options.MaxConcurrentRuns;
        if (!_wasBlocked)
        {
            return null;
        }

        if (_job.Host.Causes.IsNew($"blocked {_job.Name}", null))
        {
            JobLog.Blocked(_job.Log, _job.Name, line!.Blockage);
        }

        return $"The job {_job.Name} begins no further key on this host: {line!.Blockage}.";
    }

    public void Follow(IReadOnlyDictionary<string, string[]> plan)
    {
        lock (Loop.Gate)
        {
            foreach (string name in plan.Keys.Where(name => !_keys.ContainsKey(name)))
            {
                ReadAgain(_keys[name] = new(_job, this, name));
            }

            foreach (JobKey key in _keys.Values)
            {
                string[] hosts = plan.GetValueOrDefault(key.Key, []);
                if (!hosts.AsSpan().SequenceEqual(key.Hosts))
                {
                    key.Hosts = hosts;
                    Loop.Reconsider(key);
                    DropIfGone(key);
                }
            }
        }
    }

    public Task RunAsync() => Task.WhenAll(Loop.RunAsync(), FollowKeysAsync(), CheckPlacesAsync());

    /// <summary>Has a key read, and keeps it from an attempt until then. Call it under the loop's gate.</summary>
    public void ReadAgain(JobKey key)
    {
        key.IsOutdated = true;
        _stale.Add(key);
        _hasStale.TrySetResult();
        Loop.Reconsider(key);
    }

    /// <summary>Forgets a key that was removed. Call it under the loop's gate.</summary>
    public void DropIfGone(JobKey key)
    {
        if (key is { Attempt: null, State: null, Hosts: [] } && _keys.GetValueOrDefault(key.Key) == key)
        {
            _keys.Remove(key.Key);
            _stale.Remove(key);
        }
    }

    /// <summary>Warns of a state that keeps its key from running as it should.</summary>
    /// <param name="key">The key.</param>
    /// <param name="state">Its state.</param>
    /// <param name="isNew">Whether this host sees its schedule for the first time.</param>
    public void Review(string key, JobState state, bool isNew)
    {
        _job.WarnIfAhead(state, key);
        if (isNew && JobSchedule.MisreadingOf(state.Schedule) is { } why
            && _job.Host.Causes.IsNew($"misread {_job.Name}", null))
        {
            JobLog.Misread(_job.Log, CoordJobStatus.TitleOf(_job.Name, key), why);
        }
    }

    private List<KeyState> States()
    {
        lock (Loop.Gate)
        {
            return [.. from key in _keys.Values where key.State is not null select new KeyState(key.Key, key.State!)];
        }
    }

    private async Task CheckPlacesAsync()
    {
        while (true)
        {
            await Task.Delay(PlacesCheckedEvery, _job.Clock, _job.Host.Stopping).ConfigureAwait(false);
            Blockage();
        }
    }

    private async Task FollowKeysAsync()
    {
        CancellationToken stopping = _job.Host.Stopping;
        for (var pace = new TermPace(); ;)
        {
            try
            {
                CoordClient client = await _job.Source.WaitForConnectedAsync(stopping).ConfigureAwait(false);
                using var end = CancellationTokenSource.CreateLinkedTokenSource(stopping);
                Task[] both = [WatchAsync(client, end.Token), ReadStaleKeysAsync(client, end.Token)];
                Task first = await Task.WhenAny(both).ConfigureAwait(false);
                await end.CancelAsync().ConfigureAwait(false);
                await Task.WhenAll(both).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                await first.ConfigureAwait(false);
            }
            catch (Exception e) when (e is CoordException or ObjectDisposedException)
            {
                lock (Loop.Gate)
                {
                    pace = Client is not null && e is SessionLostException ? new() : pace;
                    Client = null;
                    ReconsiderAll(readsAgain: false, isLate: false);
                }

                await _job.PauseAfterAsync(e, pace).ConfigureAwait(false);
            }
        }
    }

    // Ends only with an exception.
    private async Task WatchAsync(CoordClient client, CancellationToken end)
    {
        await foreach (WatchEvent what in
            client.WatchSubtreeAsync(_job.Path, 4 * WorkKeys.MaxKeys, out _, end).ConfigureAwait(false))
        {
            lock (Loop.Gate)
            {
                if (what.Kind == WatchEventKind.Resync)
                {
                    (bool hadNoSession, Client) = (Client is null, client);
                    ReconsiderAll(readsAgain: true, isLate: hadNoSession);
                    _job.ClearFault();
                }
                else if (what.Path[_job.Path.Length..].Split('/') is ["", JobState.Keys or JobState.Runs, var name]
                    && WorkKeys.KeyOf(name) is { } changed && _keys.TryGetValue(changed, out JobKey? key))
                {
                    ReadAgain(key);
                }
            }
        }
    }

    // What became due while this host had no session, or took no work, is late, and has not merely waited.
    private void ReconsiderAll(bool readsAgain, bool isLate)
    {
        lock (Loop.Gate)
        {
            DateTimeOffset now = _job.Now;
            foreach (JobKey key in _keys.Values)
            {
                key.SeenAt = isLate ? now : key.SeenAt;
                if (readsAgain)
                {
                    ReadAgain(key);
                }
                else
                {
                    Loop.Reconsider(key);
                }
            }
        }
    }

    // Ends only with an exception. A key that is read before the watch is set is read again after that.
    private async Task ReadStaleKeysAsync(CoordClient client, CancellationToken end)
    {
        while (true)
        {
            JobKey[] keys;
            lock (Loop.Gate)
            {
                keys = [.. _stale.Take(KeysPerRead * ReadsTogether)];
                _stale.ExceptWith(keys);
                _hasStale = new(TaskCreationOptions.RunContinuationsAsynchronously);
            }

            if (keys is [])
            {
                await _hasStale.Task.WaitAsync(end).ConfigureAwait(false);
                continue;
            }

            IReadOnlyList<ReadResult>[] results = await Task.WhenAll(keys.Chunk(KeysPerRead).Select(some => some
                .Aggregate(client.CreateMultiRead(), (reads, key) => reads.Get(JobState.PathOf(_job.Path, key.Key)))
                .ExecuteAsync(end))).ConfigureAwait(false);
            foreach ((JobKey key, ReadResult result) in keys.Zip(results.SelectMany(static some => some)))
            {
                Load(key, result)?.Cancel();
            }
        }
    }

    private KeyedJobRun? Load(JobKey key, ReadResult result)
    {
        lock (Loop.Gate)
        {
            // It may have changed again while it was read.
            key.IsOutdated = _stale.Contains(key);
            KeyedJobRun? removed = key.Load(result);
            Loop.Reconsider(key);
            DropIfGone(key);
            return removed;
        }
    }
}
