namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// What one host does about one singleton. The chosen host starts it whenever nobody holds its lock. The next host in
/// the key's order does so if the lock stays free. A host that runs another's singleton hands it over. The loop's gate
/// guards it.
/// </summary>
internal abstract class SingletonKey(SingletonClass kind, string name) : WorkKey(kind.Loop)
{
    // The stand-in looks at the lock twice, with this time before each look. It is longer than a singleton pauses
    // between two runs, and grows with the time that a host needs to start its share.
    private static readonly TimeSpan StandInAfter = TermPace.Most + TimeSpan.FromSeconds(1);
    private static readonly TimeSpan StandInPerKey = TimeSpan.FromMilliseconds(2);

    private Task _lockChanged = Task.CompletedTask;
    private bool _isTaken;
    private TimeSpan _dueAt;
    private int _rank = -1;

    public SingletonClass Class => kind;

    public string Name => name;

    /// <summary>Its hosts as the assignment orders them; none while this host's plan lacks the key.</summary>
    public string[] Hosts { get; private set; } = [];

    /// <summary>Its newest term on this host, until that has ended.</summary>
    public SingletonTerm? Term { get; set; }

    public string LockPath => kind.Host.Paths.LockOf(kind.Name, name);

    public override KeyFacts Facts
    {
        get
        {
            bool starts = _rank is 0 or 1 && (!_isTaken || JoinsLine);
            return new(Math.Max(_rank, 0), starts ? _dueAt : null)
            {
                StandInAfter = StandInAfter + (StandInPerKey * kind.KeyCount),
                IsPaused = !kind.Host.Work.Gate.IsOpen || kind.RecordOf(name).Paused is not null,
                Stays = Term is null || !kind.Host.RunsSeveral,
            };
        }
    }

    /// <summary>Its hosts, the chosen one first.</summary>
    protected virtual string[] Order => Hosts;

    private bool JoinsLine => _rank == 0 && kind.WaitsInLine;

    /// <summary>Takes its hosts from a new plan.</summary>
    public void Follow(string[] hosts)
    {
        if (!hosts.AsSpan().SequenceEqual(Hosts))
        {
            Hosts = hosts;
            Changed();
        }
    }

    /// <summary>Decides again, after a change of its hosts or its status.</summary>
    public void Changed()
    {
        int rank = Array.IndexOf(Order, kind.Host.Id);
        if (rank != _rank)
        {
            (_rank, _dueAt) = (rank, Loop.Now);
        }

        Loop.Reconsider(this);
    }

    public override async Task<WorkEnd> AttemptAsync(WorkAttempt attempt)
    {
        bool joinsLine;
        lock (Loop.Gate)
        {
            joinsLine = JoinsLine;
        }

        try
        {
            if (joinsLine || await IsFreeAsync(attempt.Stop.Token).ConfigureAwait(false))
            {
                return await StartAsync(attempt).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (e is CoordException or ObjectDisposedException or OperationCanceledException)
        {
            // The place stays taken meanwhile, so that thousands of keys do not repeat a refusal at full speed.
            kind.Report(kind.TitleOf(name), e);
            await Task.Delay(Refusals.Pause, kind.Host.Clock, attempt.Stop.Token)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return WorkEnd.Done;
    }

    public override void Ended()
    {
        _dueAt = _dueAt > Loop.Now ? _dueAt : Loop.Now;
        kind.DropIfGone(this);
    }

    /// <summary>Called in a term whose work has thrown, before its lock is released.</summary>
    public virtual void Failed(SingletonTerm term)
    {
    }

    /// <summary>Removes the watch of its lock. Keys come and go without end, so their watches must not stay.</summary>
    public void Unwatch()
    {
        if (!_lockChanged.IsCompleted)
        {
            Background.RunAsync(() => kind.Host.Source.Current.RemoveWatchesAsync(LockPath)).Forget();
        }
    }

    /// <summary>Makes the singleton ask for its lock.</summary>
    protected abstract Task<WorkEnd> StartAsync(WorkAttempt attempt);

    /// <summary>Delays the next attempt.</summary>
    protected void LookAgainAfter(TimeSpan time)
    {
        lock (Loop.Gate)
        {
            _dueAt = Loop.Now + time;
        }
    }

    // For the stand-in, the lock must have been free since its last look.
    private async Task<bool> IsFreeAsync(CancellationToken stop)
    {
        CoordClient client = await kind.Host.Source.WaitForConnectedAsync(stop).ConfigureAwait(false);
        Watched<ZnodeChildren?> line = await client.ListAndWatchAsync(LockPath, stop).ConfigureAwait(false);
        lock (Loop.Gate)
        {
            bool isUnchanged = line.Changed == _lockChanged;
            _isTaken = Contender.AllOf(line.Value?.Names ?? []).Count > 0;
            if (!isUnchanged)
            {
                _lockChanged = line.Changed;
                line.Changed.Forget();
            }

            // The watch may have fired before the gate was taken, so each look waits for it anew.
            if (_isTaken || !isUnchanged)
            {
                _ = line.Changed.ContinueWith(LockChanged, TaskScheduler.Default);
            }

            return !_isTaken && (_rank == 0 || (_rank == 1 && isUnchanged));
        }
    }

    private void LockChanged(Task changed)
    {
        lock (Loop.Gate)
        {
            if (changed == _lockChanged)
            {
                (_isTaken, _dueAt) = (false, Loop.Now);
                Loop.Reconsider(this);
            }
        }
    }
}
