using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Clustering;

/// <summary>The singletons of one class on this silo: their plan, and a watch for each.</summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphores have no wait handles")]
internal sealed class SingletonClass
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, SingletonWatch> _watches = [];

    // By key; null for a class with keys that are added at run time.
    private readonly Dictionary<string, CoordDataSource>? _fixedSources;
    private readonly CoordDataSource _keyedSource;
    private readonly string _application;
    private Dictionary<string, string[]> _plan = [];
    private Task? _claim;

    public SingletonClass(SingletonKeeper keeper, string name, string[] fixedKeys, string application)
    {
        (Keeper, Name, _application) = (keeper, name, application);

        // The holder's guarded writes use this source too. So its state, the lock's parent, passes a full tree.
        _fixedSources = fixedKeys.Length == 0 ? null : fixedKeys.ToDictionary(
            static key => key,
            key => keeper.Source.UsingReserve(ReserveLevel.Cluster, keeper.Paths.LockOf(name, key)));

        // Keys grow with the application, so they get nothing of a low disk's reserve. They pass a full tree as a
        // grain's state does, because adding a key has counted their size.
        _keyedSource = keeper.Source.UsingReserve(ReserveLevel.State, keeper.Paths.Root);
    }

    public SingletonKeeper Keeper { get; }

    /// <summary>The grain type.</summary>
    public string Name { get; }

    /// <summary>Whether its keys are added at run time.</summary>
    public bool IsKeyed => _fixedSources is null;

    /// <summary>Bounds the reads of locks that are under way.</summary>
    public SemaphoreSlim Reads { get; } = new(128);

    /// <summary>Bounds the singletons that are being started.</summary>
    public SemaphoreSlim Starts { get; } = new(64);

    /// <summary>Bounds the singletons that pause because they move away.</summary>
    public SemaphoreSlim Moves { get; } = new(16);

    /// <summary>What this silo offers for the class: all its keys, or each fixed one.</summary>
    public IEnumerable<WorkKind> Kinds => _fixedSources is null
        ? [new(Name, Keeper.Paths.KeysOf(Name), plan => Adopt(fixedKey: null, plan))]
        : _fixedSources.Keys.Select(key => new WorkKind($"{Name}/{key}", KeysPath: null, plan => Adopt(key, plan)));

    public int KeyCount => _plan.Count;

    public bool MayHave(string key) => _fixedSources?.ContainsKey(key) ?? true;

    /// <summary>The sessions for a singleton's lock and state.</summary>
    public CoordDataSource SourceOf(string key) => _fixedSources?[key] ?? _keyedSource;

    public GrainId IdOf(string key) => GrainId.Create(GrainType.Create(Name), IdSpan.Create(key));

    /// <summary>The level for the end of a singleton's work. Of many keys, only the first counts.</summary>
    public LogLevel LevelOf(string what, Exception? error, LogLevel level) =>
        IsKeyed ? Keeper.Causes.LevelOf($"{Name} {what}", error, level) : level;

    public void LogNoLock(string singleton, Exception error)
    {
        LogLevel level = Keeper.Causes.LevelOf(Name, error);
        SingletonLog.NoLock(Keeper.Log, level, singleton, error);
    }

    /// <summary>Creates the class's znodes, and gives the class to this application. It succeeds only once.</summary>
    /// <exception cref="InvalidOperationException">Another application has the class.</exception>
    public Task ClaimAsync()
    {
        lock (_gate)
        {
            return _claim is { IsFaulted: false } ? _claim : _claim = Task.Run(ClaimOnceAsync);
        }
    }

    /// <summary>The silos of a singleton, the chosen one first. There are none while this silo has no plan.</summary>
    public string[] OrderOf(string key)
    {
        lock (_gate)
        {
            return _plan.GetValueOrDefault(key, []);
        }
    }

    /// <summary>Takes a new plan, for one fixed key or for all keys.</summary>
    private void Adopt(string? fixedKey, IReadOnlyDictionary<string, string[]> plan)
    {
        lock (_gate)
        {
            if (fixedKey is not null)
            {
                _plan[fixedKey] = plan.GetValueOrDefault("", []);
                WatchOf(fixedKey).Signal();
                return;
            }

            (Dictionary<string, string[]> before, _plan) = (_plan, new(plan));
            foreach (string key in before.Keys.Union(plan.Keys))
            {
                if (!before.GetValueOrDefault(key, []).AsSpan().SequenceEqual(_plan.GetValueOrDefault(key, [])))
                {
                    WatchOf(key).Signal();
                }
            }
        }
    }

    /// <summary>Notes that an activation on this silo asks for a singleton's lock.</summary>
    public SingletonWatch Begin(string key, SingletonTerm term)
    {
        lock (_gate)
        {
            SingletonWatch watch = WatchOf(key);
            watch.Begin(term);
            return watch;
        }
    }

    /// <summary>Forgets the watch of a key that is in no plan, unless an activation on this silo needs it.</summary>
    public bool TryDrop(string key)
    {
        lock (_gate)
        {
            return !_plan.ContainsKey(key) && _watches[key].Term is null && _watches.Remove(key);
        }
    }

    private SingletonWatch WatchOf(string key)
    {
        if (!_watches.TryGetValue(key, out SingletonWatch? watch))
        {
            _watches[key] = watch = new(this, key);

            // It must not run as a part of the grain or the call that happens to need it first.
            _ = Background.RunAsync(watch.RunAsync);
        }

        return watch;
    }

    private async Task ClaimOnceAsync()
    {
        SingletonPaths paths = Keeper.Paths;
        CoordClient client = await Keeper.Source.UsingReserve(ReserveLevel.Cluster, paths.Root).GetAsync()
            .ConfigureAwait(false);
        await client.EnsureFolderAsync(paths.Root, paths.ClassOf(Name), Keeper.Acl).ConfigureAwait(false);
        string owner = await WorkOwner.ClaimAsync(client, paths.ClassOf(Name), _application, CancellationToken.None)
            .ConfigureAwait(false);
        if (owner != _application)
        {
            throw new InvalidOperationException(
                $"The singleton '{Name}' cannot start. {WorkOwner.Refusal(owner, _application)}.");
        }

        if (IsKeyed)
        {
            await client.EnsurePathAsync(paths.KeysOf(Name), Keeper.Acl).ConfigureAwait(false);
        }
    }
}
