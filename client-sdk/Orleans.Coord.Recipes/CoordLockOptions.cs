using System.Text;

namespace Orleans.Coord.Recipes;

/// <summary>How a lock names its znodes. Other libraries only wait for names that they know.</summary>
public enum LockLayout
{
    /// <summary>As kazoo does: <c>GUID__lock__0000000000</c>, readers <c>GUID__rlock__0000000000</c>.</summary>
    Kazoo = 0,

    /// <summary>
    /// As Curator and go-zookeeper do: <c>_c_GUID-lock-0000000000</c>, readers <c>__READ__</c>, writers
    /// <c>__WRIT__</c>. kazoo waits for these only with <c>extra_lock_patterns=["-lock-"]</c>.
    /// </summary>
    Curator = 1,

    /// <summary>
    /// As ZooKeeperNetEx.Recipes does. A lock shares its path with a <c>WriteLock</c> (<c>x-…-0000000000</c>), and an
    /// election with a <c>LeaderElectionSupport</c> (<c>n_0000000000</c>).
    /// </summary>
    ZooKeeperNetEx = 2,

    /// <summary>
    /// As DistributedLock.ZooKeeper does: <c>lock-0000000000</c>, readers <c>read-</c>, writers <c>write-</c>, and a
    /// semaphore's holders <c>semaphore-</c>. These names can be used again. So on ZooKeeper, a guarded write is
    /// refused only as long as no other holder has the same name. Fencing tokens still rise.
    /// </summary>
    DistributedLock = 3,
}

/// <summary>How a lock or an election behaves.</summary>
public sealed record CoordLockOptions
{
    private static readonly byte[] Unnamed = Encoding.UTF8.GetBytes(ThisProcess.Name);

    private readonly LockLayout? _layout;

    /// <summary>
    /// How the lock names its znodes. If it is shared with programs that use another library, all of them must use that
    /// library's layout. By default the names are kazoo's, and a missing path is created as a container, which the
    /// server deletes when nobody uses it. kazoo and ZooKeeperNetEx.Recipes do not expect that. So if you name one of
    /// these two layouts, the path stays.
    /// </summary>
    public LockLayout Layout
    {
        get => _layout ?? LockLayout.Kazoo;
        init => _layout = value;
    }

    /// <summary>
    /// This holder's name, for people and tools to read. It is the znode's data. If it is empty, as by default, the
    /// data names the program, the machine and the process: <c>Shop on web-1, pid 4711</c>.
    /// </summary>
    public string Identifier { get; init; } = "";

    /// <summary>
    /// Whether disposing a handle only sends the release, without waiting until the server has it. The session's next
    /// requests come after it, so taking the lock again at once saves a round trip. If the connection is lost, the
    /// release is sent again on the next one. If the session is lost, the lock goes with it. Default false: after
    /// disposing, the znode is gone.
    /// </summary>
    public bool ReleaseInBackground { get; init; }

    /// <summary>What a contender tells the others by its name. Only kazoo's layout has it.</summary>
    internal string NameNote { get; init; } = "";

    /// <summary>Called with the request that creates the contender's znode.</summary>
    internal Action<Task<CreatedZnode>>? AsksForPlace { get; init; }

    /// <summary>Called when the server has accepted the contender, which may still have to wait.</summary>
    internal Action? HasPlace { get; init; }

    internal ReadOnlyMemory<byte> Data => Identifier.Length == 0 ? Unnamed : Encoding.UTF8.GetBytes(Identifier);

    /// <summary>The kind of znode to create if the lock's path is missing.</summary>
    internal CreateMode PathMode =>
        _layout is LockLayout.Kazoo or LockLayout.ZooKeeperNetEx ? CreateMode.Persistent : CreateMode.Container;

    /// <summary>The options of a candidate. An argument cannot tell the default layout from a named one.</summary>
    internal static CoordLockOptions ForCandidate(string candidate, LockLayout layout) => layout == LockLayout.Kazoo
        ? new() { Identifier = candidate }
        : new() { Identifier = candidate, Layout = layout };
}

/// <summary>A contender, which holds a lock or waits for it.</summary>
/// <param name="Identifier">Its name.</param>
/// <param name="FencingToken">Its fencing token.</param>
public sealed record LockContender(string Identifier, long FencingToken);
