using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// Groups of crowds that a write reaches without naming their paths. A removal reaches those below its folder. A
/// sequential create reaches one of those whose paths add a number to its own. A group counts as its largest crowd.
/// Groups share a thousand keys, so they take little memory. A collision only raises an estimate.
/// </summary>
/// <param name="add">Changes the number of watchers that a key counts for.</param>
internal sealed class CrowdGroups(Action<ulong, int> add)
{
    // A deeper folder belongs to the group of the one above it.
    private const int MostNames = 8;
    private const ulong KeysOfKind = 512;

    // The largest crowd may have left. It counts until the whole group has fewer watchers than it had.
    private readonly Dictionary<(ulong Key, int Depth), (int All, int Largest)> _watchers = [];

    /// <summary>The key of the crowds below a folder.</summary>
    public static ulong KeyBelow(ReadOnlySpan<byte> folder)
    {
        ulong hash = ZnodeTree.RootHash;
        for (int names = 0; names < MostNames && !folder.IsEmpty; names++)
        {
            hash = TreeHash.Bytes(WatchersAbove.NextName(ref folder), hash);
        }

        return KeyOf(hash);
    }

    /// <summary>The key of the crowds whose paths are this prefix and a sequence number.</summary>
    public static ulong KeyOfSequence(ReadOnlySpan<byte> prefix) =>
        (2 * KeysOfKind) + KeyOf(TreeHash.Bytes(prefix, ZnodeTree.RootHash));

    /// <summary>A crowd has grown by <paramref name="more"/> watchers, which is negative if it has shrunk.</summary>
    public void Note(ReadOnlySpan<byte> path, bool isRecursive, int more, int crowd)
    {
        const int Digits = CoordLimits.SequenceDigits;

        // Recursive crowds at different depths add up, because their folders may nest.
        int depth = isRecursive ? Math.Min(path.Count((byte)'/'), CoordLimits.MaxPathNames) : 0;
        ulong hash = ZnodeTree.RootHash;
        ReadOnlySpan<byte> folder = path[..Math.Max(0, path.LastIndexOf((byte)'/'))];
        for (int names = 0; names < MostNames && !folder.IsEmpty; names++)
        {
            hash = TreeHash.Bytes(WatchersAbove.NextName(ref folder), hash);
            Count(KeyOf(hash), depth, more, crowd);
        }

        if (path.Length > Digits && !path[^Digits..].ContainsAnyExceptInRange((byte)'0', (byte)'9'))
        {
            Count(KeyOfSequence(path[..^Digits]), depth: 0, more, crowd);
        }
    }

    // Odd keys are those of recursive watches.
    private static ulong KeyOf(ulong hash) => 2 * (hash % KeysOfKind);

    private void Count(ulong key, int depth, int more, int crowd)
    {
        ref (int All, int Largest) group =
            ref CollectionsMarshal.GetValueRefOrAddDefault(_watchers, (key, depth), out _);
        group.All += more;
        int largest = Math.Min(group.All, Math.Max(group.Largest, crowd));
        add(key, largest - group.Largest);
        group.Largest = largest;
    }
}
