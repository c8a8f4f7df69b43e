using System.Collections.Concurrent;
using System.Threading.Channels;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Runs the keys of one job that are this host's, a bounded number at a time. It keeps the states of all keys in memory
/// and follows them with one watch, so idle keys cause no request.
/// </summary>
/// <remarks>
/// One loop owns the keys. Watches, plans and runs post their news to it. After each attempt at a key, the key waits
/// for the event of a write: either the attempt has written, or somebody else has, or will when their run ends.
/// </remarks>
internal sealed class KeyedJobRunner(HostedJob job) : IJobRunner
{
    private const int KeysPerRead = 100;
    private const int ReadsTogether = 8;

    // The next host takes a key that has been due for this long, and the others after twice that. So a key is not yet
    // overdue by then.
    private static readonly TimeSpan StandInAfter = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan PauseAfterError = TimeSpan.FromSeconds(1);

    private readonly Channel<Action> _news = Channel.CreateUnbounded<Action>(new() { SingleReader = true });
    private readonly ConcurrentDictionary<string, Entry> _keys = new(StringComparer.Ordinal);
    private readonly Dictionary<Entry, Task> _attempts = [];
    private readonly HashSet<Entry> _stale = [];
    private readonly SortedSet<Entry> _agenda = new(Comparer<Entry>.Create(Entry.ByTurn));
    private int _freePlaces = job.Options.MaxConcurrentRuns;
    private bool _isWatching;

    /// <summary>Why this host cannot read or claim some key; null if it can.</summary>
    public Exception? Fault => _keys.Select(static key => key.Value.Fault).FirstOrDefault(static e => e is not null);

    /// <summary>The keys as this host knows them. It sends nothing.</summary>
    public List<CoordJobStatus> Statuses()
    {
        DateTimeOffset now = job.Clock.GetUtcNow();
        (string Key, JobState? State)[] keys = [.. _keys.Select(static key => (key.Key, key.Value.State))];
        bool isBusy = Array.Exists(keys, static key => key.State?.Last is { IsUnderWay: true });
        return
        [
            .. keys.Where(static key => key.State is not null)
                .Select(key => new CoordJobStatus(job.Name, key.State!, hosts: 1, now, key.Key, isBusy)),
        ];
    }

    public void Follow(IReadOnlyDictionary<string, string[]> plan) => Post(() =>
    {
        foreach (string key in plan.Keys.Where(key => !_keys.ContainsKey(key)))
        {
            _stale.Add(_keys[key] = new(key));
        }

        foreach ((string key, Entry entry) in _keys)
        {
            string[] hosts = plan.GetValueOrDefault(key, []);
            if (!hosts.AsSpan().SequenceEqual(entry.Hosts))
            {
                entry.Hosts = hosts;
                Schedule(entry);
            }
        }
    });

    public async Task RunAsync(CancellationToken stopping)
    {
        try
        {
            for (var pace = new TermPace(); ;)
            {
                try
                {
                    CoordClient client = await job.Source.WaitForConnectedAsync(stopping).ConfigureAwait(false);
                    await ServeAsync(client, stopping).ConfigureAwait(false);
                }
                catch (Exception e) when (e is CoordException or ObjectDisposedException)
                {
                    pace = _isWatching && e is SessionLostException ? new() : pace;
                    await job.PauseAfterAsync(e, pace).ConfigureAwait(false);
                }
            }
        }
        finally
        {
            await Task.WhenAll(_attempts.Values).ConfigureAwait(false);
        }
    }

    private void Post(Action news) => _news.Writer.TryWrite(news);

    // Ends only with an exception.
    private async Task ServeAsync(CoordClient client, CancellationToken stopping)
    {
        _isWatching = false;
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        Task watch = WatchAsync(client, end.Token);
        Task? reading = null;
        try
        {
            Task woken = Task.CompletedTask;
            while (!watch.IsCompleted)
            {
                stopping.ThrowIfCancellationRequested();
                if (reading is { IsCompleted: true })
                {
                    await reading.ConfigureAwait(false);
                    reading = null;
                }

                while (_news.Reader.TryRead(out Action? news))
                {
                    news();
                }

                // A read waits for the session's earlier writes. Places that come free meanwhile are filled at once.
                BeginDueKeys(client);
                reading ??= _isWatching && _stale.Count > 0 ? RefreshAsync(client, end.Token) : null;
                if (woken.IsCompleted)
                {
                    woken = Task.WhenAny(_news.Reader.WaitToReadAsync(end.Token).AsTask(), watch);
                }

                DateTimeOffset? next = _isWatching && _freePlaces > 0 ? _agenda.Min?.TurnAt : null;
                Task change = reading is null ? woken : Task.WhenAny(woken, reading);
                await JobRunner.SleepAsync(next, change, job.Clock, stopping).ConfigureAwait(false);
            }

            await watch.ConfigureAwait(false);
        }
        finally
        {
            await end.CancelAsync().ConfigureAwait(false);
            await Task.WhenAll(watch, reading ?? watch).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task WatchAsync(CoordClient client, CancellationToken end)
    {
        await foreach (WatchEvent what in
            client.WatchSubtreeAsync(job.Path, 4 * WorkKeys.MaxKeys, out _, end).ConfigureAwait(false))
        {
            Post(() => Note(what));
        }
    }

    private void Note(WatchEvent what)
    {
        if (what.Kind == WatchEventKind.Resync)
        {
            foreach (Entry entry in _keys.Values)
            {
                // What became due while this host had no session is late, and has not merely waited.
                entry.SeenAt = _isWatching ? entry.SeenAt : job.Clock.GetUtcNow();
                ReadAgain(entry);
            }

            _isWatching = true;
            job.ClearFault();
        }
        else if (what.Path[job.Path.Length..].Split('/') is ["", JobState.Keys or JobState.Runs, var name]
            && WorkKeys.KeyOf(name) is { } key && _keys.TryGetValue(key, out Entry? entry))
        {
            ReadAgain(entry);
        }
    }

    private void ReadAgain(Entry entry)
    {
        _stale.Add(entry);
        entry.IsWaiting = true;
        Schedule(entry);
    }

    private async Task RefreshAsync(CoordClient client, CancellationToken stopping)
    {
        Entry[] entries = [.. _stale.Take(KeysPerRead * ReadsTogether)];
        _stale.ExceptWith(entries);
        IReadOnlyList<ReadResult>[] results = await Task.WhenAll(entries.Chunk(KeysPerRead).Select(some => some
            .Aggregate(client.CreateMultiRead(), (reads, entry) => reads.Get(JobState.PathOf(job.Path, entry.Key)))
            .ExecuteAsync(stopping))).ConfigureAwait(false);
        Post(() =>
        {
            foreach ((Entry entry, ReadResult result) in entries.Zip(results.SelectMany(static some => some)))
            {
                Load(entry, result);
                Schedule(entry);
            }
        });
    }

    private void Load(Entry entry, ReadResult result)
    {
        ZnodeData? node = (result as DataResult)?.Node;

        // It may have changed again while it was read.
        entry.IsWaiting = _stale.Contains(entry);
        if (node is null || node.Stat.Mzxid != entry.Stat.Mzxid)
        {
            (entry.Stat, entry.SeenAt, entry.Fault) = (node?.Stat ?? default, job.Clock.GetUtcNow(), null);
            try
            {
                entry.State = result is FailedRead { Code: not CoordErrorCode.NoNode } refused
                    ? throw CoordException.For(refused.Code, result.Path)
                    : JobState.Parse(node, result.Path);
            }
            catch (Exception e) when (e is FormatException or CoordException)
            {
                entry.State = null;
                NoteFault(entry, e);
            }
        }

        entry.CancelRunIfRemoved();
    }

    private void NoteFault(Entry entry, Exception error)
    {
        entry.Fault = HostedJob.RefusalIn(error);
        LogLevel level = entry.Fault is null || job.Host.Stopping.IsCancellationRequested
            ? LogLevel.Debug
            : job.LevelOf(nameof(JobLog.CannotRun), error, LogLevel.Error);
        string title = CoordJobStatus.TitleOf(job.Name, entry.Key);
        JobLog.CannotRun(job.Log, level, title, error);
    }

    private void Schedule(Entry entry)
    {
        _agenda.Remove(entry);
        entry.TurnAt = entry is { IsBusy: false, IsWaiting: false, State: { } state, Hosts: [_, ..] }
            ? TurnOf(entry, state)
            : null;
        if (entry.TurnAt is not null)
        {
            _agenda.Add(entry);
        }
        else if (entry is { IsBusy: false, State: null, Hosts: [] })
        {
            _keys.TryRemove(KeyValuePair.Create(entry.Key, entry));
            _stale.Remove(entry);
        }
    }

    // When this host attempts a key. A run that is under way counts as due, because its host may have died.
    private DateTimeOffset? TurnOf(Entry entry, JobState state)
    {
        DateTimeOffset? due = state.Last is { IsUnderWay: true } ? entry.SeenAt : state.DueAt(entry.SeenAt);

        // The cause of an error may be on its host, so the others come first.
        string[] hosts =
            [.. entry.Hosts.OrderBy(state.HasErrorOn).ThenBy(host => state.Last?.HasErrorOn(host) == true)];
        int place = Array.IndexOf(hosts, job.Host.Id);
        return (due < entry.SeenAt ? entry.SeenAt : due) + (StandInAfter * (place is 0 or 1 ? place : 2));
    }

    private void BeginDueKeys(CoordClient client)
    {
        DateTimeOffset now = job.Clock.GetUtcNow();
        while (_isWatching && _freePlaces > 0 && _agenda.Min is { } entry && entry.TurnAt <= now)
        {
            (entry.IsBusy, entry.IsWaiting) = (true, true);
            Schedule(entry);
            _freePlaces--;
            (JobState, Stat) stored = (entry.State!, entry.Stat);
            DateTimeOffset seenAt = entry.SeenAt;
            _attempts[entry] = Background.RunAsync(() => AttemptAsync(client, entry, stored, seenAt));
        }
    }

    private async Task AttemptAsync(CoordClient client, Entry entry, (JobState, Stat) stored, DateTimeOffset seenAt)
    {
        bool hasPlace = true;
        bool readsAgain = false;
        try
        {
            (KeyedJobRun? run, JobState before) =
                await KeyedJobRun.TryClaimAsync(job, client, entry.Key, stored, seenAt).ConfigureAwait(false);
            if (run is not null)
            {
                readsAgain = true;
                Post(() =>
                {
                    entry.Run = run;
                    entry.CancelRunIfRemoved();
                });
                await run.RunAsync(before, LeavePlace).ConfigureAwait(false);
            }
        }
        catch (Exception e)
        {
            // A schedule that this host cannot read stays so. After any other error, a write may have happened.
            NoteFault(entry, e);
            readsAgain = e is not FormatException;

            // The place stays taken meanwhile, so that thousands of keys do not repeat a refusal at full speed.
            await Task.Delay(readsAgain ? PauseAfterError : TimeSpan.Zero, job.Host.Stopping)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
        finally
        {
            LeavePlace();
            Post(() => Ended(entry, readsAgain));
        }

        void LeavePlace()
        {
            if (hasPlace)
            {
                hasPlace = false;
                Post(() => _freePlaces++);
            }
        }
    }

    private void Ended(Entry entry, bool readsAgain)
    {
        _attempts.Remove(entry);
        (entry.IsBusy, entry.Run) = (false, null);
        if (readsAgain)
        {
            // If it is still due, it goes behind the other keys.
            entry.SeenAt = job.Clock.GetUtcNow();
            ReadAgain(entry);
        }
        else
        {
            Schedule(entry);
        }
    }

    /// <summary>A key, as this host knows it.</summary>
    private sealed class Entry(string key)
    {
        public string Key => key;

        /// <summary>Its hosts, the chosen one first; none while the plan lacks the key.</summary>
        public string[] Hosts { get; set; } = [];

        /// <summary>Null if it was not read yet, cannot be read, or was removed.</summary>
        public JobState? State { get; set; }

        public Stat Stat { get; set; }

        /// <summary>Since when this host knows that state.</summary>
        public DateTimeOffset SeenAt { get; set; }

        /// <summary>When this host attempts it; null if it is not on the agenda.</summary>
        public DateTimeOffset? TurnAt { get; set; }

        /// <summary>Whether an attempt is under way.</summary>
        public bool IsBusy { get; set; }

        /// <summary>Whether it must be read before its next attempt.</summary>
        public bool IsWaiting { get; set; }

        public KeyedJobRun? Run { get; set; }

        public Exception? Fault { get; set; }

        public static int ByTurn(Entry one, Entry other) => one.TurnAt == other.TurnAt
            ? string.CompareOrdinal(one.Key, other.Key)
            : Nullable.Compare(one.TurnAt, other.TurnAt);

        public void CancelRunIfRemoved()
        {
            if (Run is { } run && run.Czxid != Stat.Czxid)
            {
                run.Cancel();
            }
        }
    }
}
