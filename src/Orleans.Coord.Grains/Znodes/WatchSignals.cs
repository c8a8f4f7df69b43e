using System.Runtime.InteropServices;

namespace Orleans.Coord.Grains.Znodes;

/// <summary>
/// Knows who waits for events of which znodes on one connection, and up to which zxid the connection has reported
/// everything. The replica's turns report what they send, in order, and streams of changes wait for it.
/// </summary>
/// <remarks>
/// A reply comes after all events up to its zxid, and an event after all events of earlier writes. So a stream has
/// missed nothing before its first event. Without this rule, a silent stream would ask for changes that others' writes
/// have pushed out of the history.
/// </remarks>
internal sealed class WatchSignals
{
    private readonly Lock _lock = new();
    private readonly Dictionary<(string Path, ZnodeScope Scope), HashSet<WatchSignal>> _waiting = [];

    // The signals that wait for their next event, by KeyOf. An event costs nothing for the others. If two keys are
    // equal by chance, a stream only asks for changes in vain.
    private readonly Dictionary<int, HashSet<WatchSignal>> _armed = [];
    private long _newest;
    private bool _ended;

    /// <summary>Whether anybody waits.</summary>
    public bool IsUsed
    {
        get
        {
            lock (_lock)
            {
                return _waiting.Count > 0;
            }
        }
    }

    public void Add(WatchSignal signal)
    {
        lock (_lock)
        {
            if (!_waiting.TryGetValue((signal.Path, signal.Scope), out HashSet<WatchSignal>? others))
            {
                _waiting.Add((signal.Path, signal.Scope), others = []);
            }

            others.Add(signal);
            Arm(signal);
            if (_ended)
            {
                signal.Fire(_newest);
            }
        }
    }

    /// <summary>Returns whether nobody else waits for the same.</summary>
    public bool Remove(WatchSignal signal)
    {
        lock (_lock)
        {
            if (_armed.TryGetValue(signal.Key, out HashSet<WatchSignal>? armed) && armed.Remove(signal)
                && armed.Count == 0)
            {
                _armed.Remove(signal.Key);
            }

            return _waiting.TryGetValue((signal.Path, signal.Scope), out HashSet<WatchSignal>? others)
                && others.Remove(signal)
                && others.Count == 0
                && _waiting.Remove((signal.Path, signal.Scope));
        }
    }

    /// <summary>Notes that all events up to a zxid have come.</summary>
    public void Told(long zxid)
    {
        lock (_lock)
        {
            _newest = Math.Max(_newest, zxid);
        }
    }

    /// <summary>Wakes those who wait for an event of this znode.</summary>
    public void Fired(string path)
    {
        lock (_lock)
        {
            int hash = 0;
            foreach (Range name in path.AsSpan().Split('/'))
            {
                hash = Below(hash, path.AsSpan(name));
                Fire(HashCode.Combine(hash, ZnodeScope.Subtree));
            }

            Fire(HashCode.Combine(hash, ZnodeScope.Znode));
        }
    }

    /// <summary>Wakes all, because no more events will come.</summary>
    public void End()
    {
        lock (_lock)
        {
            _ended = true;
            foreach (WatchSignal signal in _waiting.Values.SelectMany(signals => signals))
            {
                signal.Fire(_newest);
            }
        }
    }

    /// <summary>
    /// Returns up to which zxid this waiter knows everything, and whether events came after that. They then count as
    /// taken.
    /// </summary>
    public (long UpTo, bool HasFired) Take(WatchSignal signal)
    {
        lock (_lock)
        {
            if (signal.Take() is not { } before)
            {
                return (_newest, false);
            }

            if (_waiting.GetValueOrDefault((signal.Path, signal.Scope))?.Contains(signal) == true)
            {
                Arm(signal);
            }

            return (before, true);
        }
    }

    /// <summary>A hash of path and scope. One pass over a path yields those of all folders above it.</summary>
    public static int KeyOf(string path, ZnodeScope scope)
    {
        int hash = 0;
        foreach (Range name in path.AsSpan().Split('/'))
        {
            hash = Below(hash, path.AsSpan(name));
        }

        return HashCode.Combine(hash, scope);
    }

    private static int Below(int folder, ReadOnlySpan<char> name) =>
        name.IsEmpty ? folder : HashCode.Combine(folder, string.GetHashCode(name, StringComparison.Ordinal));

    private void Arm(WatchSignal signal) =>
        (CollectionsMarshal.GetValueRefOrAddDefault(_armed, signal.Key, out _) ??= []).Add(signal);

    private void Fire(int key)
    {
        if (_armed.Remove(key, out HashSet<WatchSignal>? signals))
        {
            foreach (WatchSignal signal in signals)
            {
                signal.Fire(_newest);
            }
        }
    }
}

/// <summary>One who waits for events. The table's lock guards it.</summary>
internal sealed class WatchSignal(string path, ZnodeScope scope)
{
    private TaskCompletionSource _fired = NewSource();
    private long? _before;

    public string Path => path;

    public ZnodeScope Scope => scope;

    /// <summary>See <see cref="WatchSignals.KeyOf"/>.</summary>
    public int Key { get; } = WatchSignals.KeyOf(path, scope);

    /// <summary>Completes when there is an event that was not taken yet.</summary>
    public Task Fired => Volatile.Read(ref _fired).Task;

    /// <summary>Notes an event that comes after everything up to a zxid.</summary>
    public void Fire(long before)
    {
        _before ??= before;
        _fired.TrySetResult();
    }

    /// <summary>
    /// Takes all events. Returns the zxid up to which there were none, or null if there were none at all.
    /// </summary>
    public long? Take()
    {
        long? before = _before;
        if (before is not null)
        {
            _before = null;
            Volatile.Write(ref _fired, NewSource());
        }

        return before;
    }

    // The stream's code must not run in the replica's turn.
    private static TaskCompletionSource NewSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
