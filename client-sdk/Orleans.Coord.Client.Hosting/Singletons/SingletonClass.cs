using Microsoft.Extensions.Logging;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// The singletons of one class on this host: their plan, their statuses, and the loop that starts them. A derived class
/// says how a term comes about, and how it goes to another host.
/// </summary>
internal abstract class SingletonClass
{
    // By key; null for a class with keys that are added at run time.
    private readonly Dictionary<string, CoordDataSource>? _fixedSources;
    private readonly CoordDataSource _keyedSource;
    private readonly string? _application;

    // The loop's gate guards these.
    private readonly Dictionary<string, SingletonKey> _keys = [];
    private readonly Dictionary<string, SingletonRecord> _records = [];
    private Task? _claim;

    /// <param name="host">The host.</param>
    /// <param name="name">The class's name.</param>
    /// <param name="fixedKeys">Its keys; none if they are added at run time.</param>
    /// <param name="application">The application that must own the name; null for any.</param>
    /// <param name="starts">How many singletons may be starting at a time.</param>
    /// <param name="log">The class's log.</param>
    protected SingletonClass(
        SingletonHost host, string name, string[] fixedKeys, string? application, int starts, ILogger log)
    {
        (Host, Name, _application, Log) = (host, name, application, log);
        Loop = new(Leaving.WhenAsked, starts, host.Clock, now: null, host.Stopping);

        // The holder's guarded writes use this source too. So its state, the lock's parent, passes a full tree.
        _fixedSources = fixedKeys.Length == 0 ? null : fixedKeys.ToDictionary(
            static key => key, key => host.Source.UsingReserve(ReserveLevel.Cluster, host.Paths.LockOf(name, key)));

        // Keys grow with the application, so they get nothing of a low disk's reserve. They pass a full tree as a
        // grain's state does, because adding a key has counted their size.
        _keyedSource = host.Source.UsingReserve(ReserveLevel.State, host.Paths.Root);
        host.Work.Gate.Changed += ReconsiderAll;
    }

    public SingletonHost Host { get; }

    public string Name { get; }

    public ILogger Log { get; }

    public WorkLoop Loop { get; }

    /// <summary>Whether its keys are added at run time.</summary>
    public bool IsKeyed => _fixedSources is null;

    /// <summary>How many keys this host knows. Read it under the loop's gate.</summary>
    public int KeyCount => _keys.Count;

    /// <summary>Whether few keys have a status. Their errors are then recorded in a full tree too.</summary>
    public bool HasFewRecords => _records.Count < 100;

    /// <summary>The last refusal of the servers, until a singleton of the class gets its lock.</summary>
    public Exception? Fault { get; set; }

    /// <summary>What this host offers for the class: all its keys, or each fixed one.</summary>
    public IEnumerable<WorkKind> Kinds => _fixedSources is null
        ? [new(Name, Host.Paths.KeysOf(Name), Follow)]
        : _fixedSources.Keys.Select(key => new WorkKind($"{Name}/{key}", KeysPath: null, plan => Follow(key, plan)));

    /// <summary>Whether the chosen host joins the lock's line at once, and does not wait until it is empty.</summary>
    public abstract bool WaitsInLine { get; }

    public bool MayHave(string key) => _fixedSources?.ContainsKey(key) ?? true;

    /// <summary>The sessions for a singleton's lock and state.</summary>
    public CoordDataSource SourceOf(string key) => _fixedSources?[key] ?? _keyedSource;

    /// <summary>A singleton in messages.</summary>
    public string TitleOf(string key) => CoordSingletonStatus.TitleOf(Name, ShownKey(key));

    /// <summary>The key as users see it; null for a singleton that has none.</summary>
    public string? ShownKey(string key) => !IsKeyed && key == SingletonPaths.OnlyKey ? null : key;

    /// <summary>A key's status, as this host knows it.</summary>
    public SingletonRecord RecordOf(string key)
    {
        lock (Loop.Gate)
        {
            return _records.GetValueOrDefault(key, SingletonRecord.None);
        }
    }

    /// <summary>How many keys run on this host, and the statuses of the planned keys that have one.</summary>
    public (int Running, List<(string Key, SingletonRecord Record)> Records) Survey()
    {
        lock (Loop.Gate)
        {
            return (
                _keys.Values.Count(static key => key.Term is { WasGranted: true }),
                [
                    .. from one in _records
                       where _keys.GetValueOrDefault(one.Key) is { Hosts: [_, ..] }
                       select (one.Key, one.Value),
                ]);
        }
    }

    /// <summary>The level for the end of a singleton's work. Of many keys, only the first counts.</summary>
    public LogLevel LevelOf(string what, Exception? error, LogLevel level) =>
        IsKeyed ? Host.Causes.LevelOf($"{Name} {what}", error, level) : level;

    /// <summary>Notes and logs an error of the servers.</summary>
    public void Report(string singleton, Exception error)
    {
        if (!Host.Stopping.IsCancellationRequested)
        {
            // The client itself says when it has no server.
            Exception? refusal = ErrorText.RefusalIn(error);
            Fault = refusal ?? Fault;
            LogLevel level = refusal is null ? LogLevel.Debug : Host.Causes.LevelOf(Name, error);
            SingletonLog.NoLock(Host.Log, level, singleton, error);
        }
    }

    /// <summary>Creates the class's znodes, and gives the class to this application.</summary>
    /// <param name="wasLost">Whether to do it again, because the znodes are gone.</param>
    /// <exception cref="InvalidOperationException">Another application has the class.</exception>
    public Task ClaimAsync(bool wasLost = false)
    {
        lock (Loop.Gate)
        {
            return _claim is { IsFaulted: false } && !wasLost ? _claim : _claim = Task.Run(ClaimOnceAsync);
        }
    }

    /// <summary>Works until the host stops.</summary>
    public async Task RunAsync()
    {
        using IDisposable gauges = SingletonTelemetry.Observe(this);
        await Task.WhenAll(Loop.RunAsync(), new SingletonStatusWatch(this).RunAsync()).ConfigureAwait(false);
    }

    /// <summary>Takes statuses that were read.</summary>
    /// <param name="records">The statuses, by key.</param>
    /// <param name="areAll">Whether no other key has one.</param>
    public void Learn(Dictionary<string, SingletonRecord> records, bool areAll)
    {
        lock (Loop.Gate)
        {
            foreach (string name in areAll ? records.Keys.Union(_records.Keys).ToList() : [.. records.Keys])
            {
                SingletonRecord record = records.GetValueOrDefault(name, SingletonRecord.None);
                if (record == SingletonRecord.None)
                {
                    _records.Remove(name);
                }
                else
                {
                    _records[name] = record;
                }

                _keys.GetValueOrDefault(name)?.Changed();
            }
        }
    }

    /// <summary>A key's entry, which is made if this host has none. Call it under the loop's gate.</summary>
    public SingletonKey KeyOf(string name) =>
        _keys.TryGetValue(name, out SingletonKey? key) ? key : _keys[name] = NewKey(name);

    /// <summary>Forgets a key that is in no plan, unless it has an attempt. Call it under the loop's gate.</summary>
    public void DropIfGone(SingletonKey key)
    {
        if (IsKeyed && key is { Hosts: [], Attempt: null } && _keys.Remove(key.Name))
        {
            key.Unwatch();
        }
    }

    protected abstract SingletonKey NewKey(string name);

    private void Follow(string fixedKey, IReadOnlyDictionary<string, string[]> plan)
    {
        lock (Loop.Gate)
        {
            KeyOf(fixedKey).Follow(plan.GetValueOrDefault("", []));
        }
    }

    private void Follow(IReadOnlyDictionary<string, string[]> plan)
    {
        lock (Loop.Gate)
        {
            foreach ((string name, string[] hosts) in plan)
            {
                KeyOf(name).Follow(hosts);
            }

            foreach (SingletonKey key in _keys.Values.Where(key => !plan.ContainsKey(key.Name)))
            {
                key.Follow([]);
                DropIfGone(key);
            }
        }
    }

    private void ReconsiderAll()
    {
        lock (Loop.Gate)
        {
            foreach (SingletonKey key in _keys.Values)
            {
                Loop.Reconsider(key);
            }
        }
    }

    private async Task ClaimOnceAsync()
    {
        SingletonPaths paths = Host.Paths;
        string own = paths.ClassOf(Name);
        CoordClient client =
            await Host.Source.UsingReserve(ReserveLevel.Cluster, paths.Root).GetAsync().ConfigureAwait(false);
        if (paths.IsPlain)
        {
            await client.EnsurePathAsync(paths.Root).ConfigureAwait(false);
            await client.EnsurePathAsync(own, Host.Acl).ConfigureAwait(false);
        }
        else
        {
            await client.EnsureFolderAsync(paths.Root, own, Host.Acl).ConfigureAwait(false);
        }

        if (_application is not null
            && await WorkOwner.ClaimAsync(client, own, _application, default).ConfigureAwait(false) is var owner
            && owner != _application)
        {
            throw new InvalidOperationException(
                $"The singleton '{Name}' cannot start. {WorkOwner.Refusal(owner, _application)}.");
        }

        await client.EnsurePathAsync(paths.StatesOf(Name), Host.Acl).ConfigureAwait(false);
        await client.EnsurePathAsync(paths.StatusesOf(Name), Host.Acl).ConfigureAwait(false);
        if (IsKeyed)
        {
            await client.EnsurePathAsync(paths.KeysOf(Name), Host.Acl).ConfigureAwait(false);
        }
    }
}
