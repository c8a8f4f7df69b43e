using System.Security.Cryptography;
using System.Text;
using Medallion.Threading;

namespace Orleans.Coord.DistributedLock;

/// <summary>
/// Creates the locks of the DistributedLock library from a data source. Names may have any characters. The locks follow
/// the source's sessions, and their handles know when they are lost. Safe for concurrent use.
/// </summary>
public sealed class CoordDistributedSynchronizationProvider
    : IDistributedLockProvider, IDistributedReaderWriterLockProvider, IDistributedSemaphoreProvider
{
    // The shortest that a contender adds to its lock's path: a slash, a GUID, a marker and the server's number.
    private const int ContenderBytes = 51;

    private readonly CoordDataSource _source;
    private readonly string _path;
    private readonly CoordLockOptions _options = new();
    private readonly LockLayout? _layout;

    /// <summary>Creates a provider. It sends nothing before the first acquire.</summary>
    /// <param name="source">The sessions to hold locks with.</param>
    /// <param name="path">The parent of all locks: the lock with the name N is at <c>PATH/N</c>.</param>
    /// <exception cref="ArgumentException">The path is not valid.</exception>
    public CoordDistributedSynchronizationProvider(CoordDataSource source, string path = "/locks")
    {
        ArgumentNullException.ThrowIfNull(source);
        // The recipe checks the path.
        _ = source.CreateLock(path is "" ? "/" : path);
        _source = source;
        _path = path.TrimEnd('/');
    }

    /// <summary>
    /// The library whose programs share these locks (<see cref="CoordLockOptions.Layout"/>). With
    /// <see cref="LockLayout.DistributedLock"/>, each name has the same path as with its
    /// <c>ZooKeeperDistributedSynchronizationProvider</c>, whose default directory is <c>/</c>.
    /// </summary>
    public LockLayout Layout
    {
        get => _options.Layout;
        init => (_layout, _options) = (value, new() { Layout = value });
    }

    /// <inheritdoc/>
    public IDistributedLock CreateLock(string name) =>
        new LockAdapter(name, At(name, path => _source.CreateLock(path, _options).TryAcquireAsync));

    /// <inheritdoc/>
    public IDistributedReaderWriterLock CreateReaderWriterLock(string name) => new ReaderWriterLockAdapter(
        new(name, At(name, path => _source.CreateReadWriteLock(path, _options).TryAcquireReadAsync)),
        new(name, At(name, path => _source.CreateReadWriteLock(path, _options).TryAcquireWriteAsync)));

    /// <inheritdoc/>
    public IDistributedSemaphore CreateSemaphore(string name, int maxCount) => new SemaphoreAdapter(
        name, maxCount, At(name, path => CreateSemaphoreAt(path, maxCount).TryAcquireAsync));

    private CoordSemaphore CreateSemaphoreAt(string path, int maxCount) => _layout is { } layout
        ? new(_source, path, maxCount) { Layout = layout }
        : _source.CreateSemaphore(path, maxCount);

    private Take At(string name, Func<string, Take> recipeAt)
    {
        ArgumentNullException.ThrowIfNull(name);
        string path = PathOf(name);
        Take whole = recipeAt(path);
        if (_layout == LockLayout.DistributedLock
            || Encoding.UTF8.GetByteCount(path) + ContenderBytes <= CoordLimits.MaxPathBytes)
        {
            return whole;
        }

        // Orleans.Coord refuses so long a path, so a hash stands for the name. ZooKeeper accepts the path, and
        // other processes may be holding the lock there.
        Take hashed = recipeAt($"{_path}/{ZnodeName.Hashed(name)}");
        return async (timeout, cancellationToken) =>
        {
            CoordClient client = await _source.GetAsync(cancellationToken).ConfigureAwait(false);
            return await (client.HasKnownOutcomes ? hashed : whole)(timeout, cancellationToken).ConfigureAwait(false);
        };
    }

    private string PathOf(string name) =>
        $"{_path}/{(_layout == LockLayout.DistributedLock ? SharedNameOf(name) : ZnodeName.Escaped(name))}";

    // DistributedLock.ZooKeeper uses a valid name as it is. Any other is made valid, and gets its hash appended.
    private string SharedNameOf(string name)
    {
        string valid = name switch
        {
            "" => "EMPTY",
            "." or ".." => name + "_",
            "zookeeper" when _path.Length == 0 => name + "_",
            _ => string.Concat(name.Select(static letter => IsForbidden(letter) ? '_' : letter)),
        };
        return valid == name
            ? name
            : valid + Convert.ToBase64String(SHA512.HashData(Encoding.UTF8.GetBytes(name))).Replace('/', '_');

        static bool IsForbidden(char letter) =>
            letter is '/' or (>= '\ud800' and <= '\uf8ff') or >= '\ufff0' || char.IsControl(letter);
    }
}
