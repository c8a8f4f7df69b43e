using System.Collections;
using System.Runtime.InteropServices;
using System.Security.Cryptography;

namespace Orleans.Coord.Cli;

/// <summary>
/// The znodes of a dump or a tar. They may arrive in any order, and come out with parents before their children.
/// Memory holds only a hash of each path, and the znode's place in a <see cref="Spool"/>.
/// </summary>
internal sealed class LoadedTree : IReadOnlyCollection<DumpedZnode>, IDisposable
{
    // A parent that a child has announced, and whose own line has not come yet.
    private const long Awaited = -1;

    private readonly Spool _spool = new();
    private readonly Dictionary<(long, long), int> _indexes = [];
    private readonly List<long> _places = [];
    private string? _lastParent;

    /// <summary>The root that the dump was taken from; / if the file does not say.</summary>
    public string Root { get; set; } = "/";

    /// <inheritdoc/>
    public int Count { get; private set; }

    /// <inheritdoc cref="Spool.FirstHidden"/>
    public string? FirstHidden => _spool.FirstHidden;

    /// <summary>Whether it has a znode with this path below the root.</summary>
    public bool Contains(string below) => PlaceOf(below) != Awaited;

    /// <summary>The znode with this path below the root; null if there is none.</summary>
    public DumpedZnode? Find(string below) => PlaceOf(below) is not Awaited and var place ? _spool.ReadAt(place) : null;

    /// <summary>Adds a znode, or replaces the one with its path.</summary>
    /// <returns>Whether it is new.</returns>
    public bool Set(DumpedZnode znode)
    {
        int index = IndexOf(znode.Below);
        bool isNew = _places[index] == Awaited;
        _places[index] = _spool.Add(znode);
        Count += isNew ? 1 : 0;
        return isNew;
    }

    /// <inheritdoc/>
    public IEnumerator<DumpedZnode> GetEnumerator() =>
        _places.Where(static place => place != Awaited).Select(_spool.ReadAt).GetEnumerator();

    /// <inheritdoc/>
    public void Dispose() => _spool.Dispose();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    private static (long, long) KeyOf(ReadOnlySpan<char> below)
    {
        Span<long> hash = stackalloc long[SHA256.HashSizeInBytes / sizeof(long)];
        SHA256.HashData(MemoryMarshal.AsBytes(below), MemoryMarshal.AsBytes(hash));
        return (hash[0], hash[1]);
    }

    private long PlaceOf(string below) =>
        Count > 0 && _indexes.TryGetValue(KeyOf(below), out int index) ? _places[index] : Awaited;

    // Reserves the places of its ancestors first. Siblings mostly come together, and then they are reserved already.
    private int IndexOf(string below)
    {
        string parent = below[..Math.Max(0, below.LastIndexOf('/'))];
        if (parent != _lastParent)
        {
            for (int slash = below.IndexOf('/', StringComparison.Ordinal); slash >= 0;)
            {
                Reserve(below.AsSpan(0, slash));
                slash = below.IndexOf('/', slash + 1);
            }

            _lastParent = parent;
        }

        return Reserve(below);
    }

    private int Reserve(ReadOnlySpan<char> below)
    {
        ref int index = ref CollectionsMarshal.GetValueRefOrAddDefault(_indexes, KeyOf(below), out bool exists);
        if (!exists)
        {
            index = _places.Count;
            _places.Add(Awaited);
        }

        return index;
    }
}
