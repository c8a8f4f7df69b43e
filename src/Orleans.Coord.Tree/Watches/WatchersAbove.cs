using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>The sessions that watch recursively anywhere above a znode.</summary>
internal sealed class WatchersAbove
{
    /// <summary>See <see cref="Repeated"/>.</summary>
    public const int ManyRepeats = 64;

    private readonly FindWatchers _find;
    private readonly FolderTrail<Folder> _folders;

    // Those of the newest folder and of all above it, in this order.
    private readonly List<Watcher> _watchers = [];

    /// <param name="find">Finds the sessions that watch a folder recursively, by its path and the path's hash.</param>
    public WatchersAbove(FindWatchers find)
    {
        _find = find;
        _folders = new FolderTrail<Folder>(Look);
    }

    /// <summary>Adds the sessions that watch a folder recursively.</summary>
    public delegate void FindWatchers(ReadOnlySpan<byte> folder, ulong hash, List<Watcher> found);

    /// <summary>
    /// Sessions that watch several nested folders cause work for each, but get one event. This lists a session once for
    /// every <see cref="ManyRepeats"/> further folders. The caller clears it.
    /// </summary>
    public List<Watcher> Repeated { get; } = [];

    /// <summary>Grows whenever <see cref="Of"/> meets or leaves a watched folder.</summary>
    public long Version { get; private set; }

    /// <summary>
    /// Continues a folder's hash with the next slash and name, and removes them from the rest of the path. The hash
    /// contains this process's secret. Otherwise a client could watch decoys with the hashes of real folders, and each
    /// change below those would have to look up all their paths.
    /// </summary>
    public static ulong HashNext(ulong folder, ref ReadOnlySpan<byte> rest)
    {
        ReadOnlySpan<byte> name = NextName(ref rest);
        return TreeHash.Bytes(name, TreeHash.Pair(folder, BytesComparer.Instance.GetHashCode(name)));
    }

    /// <summary>Returns the next slash and name, and removes them from the rest of the path.</summary>
    public static ReadOnlySpan<byte> NextName(scoped ref ReadOnlySpan<byte> rest)
    {
        int slash = rest[1..].IndexOf((byte)'/');
        ReadOnlySpan<byte> name = slash < 0 ? rest : rest[..(slash + 1)];
        rest = rest[name.Length..];
        return name;
    }

    /// <summary>Forgets everything, because watches may have changed.</summary>
    public void Clear()
    {
        _folders.Clear();
        Keep(0);
    }

    /// <summary>The sessions that watch a folder above this path recursively. Each is listed once.</summary>
    public List<Watcher> Of(ReadOnlySpan<byte> path)
    {
        Keep(_folders.Of(path[..path.LastIndexOf((byte)'/')]).Watchers);
        return _watchers;
    }

    private Folder Look(Folder above, ReadOnlySpan<byte> folder, int name)
    {
        Keep(above.Watchers);
        ReadOnlySpan<byte> last = folder.IsEmpty ? default : folder[(name - 1)..];
        ulong hash = folder.IsEmpty ? ZnodeTree.RootHash : HashNext(above.Hash, ref last);
        _find(folder.IsEmpty ? "/"u8 : folder, hash, _watchers);
        int kept = above.Watchers;
        Version += _watchers.Count - kept;
        for (int i = kept; i < _watchers.Count; i++)
        {
            if (!_watchers[i].IsAbove)
            {
                _watchers[i].IsAbove = true;
                _watchers[kept++] = _watchers[i];
            }
            else if (++_watchers[i].Repeats == ManyRepeats)
            {
                _watchers[i].Repeats = 0;
                Repeated.Add(_watchers[i]);
            }
        }

        _watchers.RemoveRange(kept, _watchers.Count - kept);
        return new Folder(hash, kept);
    }

    private void Keep(int watchers)
    {
        Version += _watchers.Count - watchers;
        for (int i = watchers; i < _watchers.Count; i++)
        {
            _watchers[i].IsAbove = false;
        }

        _watchers.RemoveRange(watchers, _watchers.Count - watchers);
    }

    // The hash of its path, and how many of the watchers are known with it.
    [StructLayout(LayoutKind.Auto)]
    private readonly record struct Folder(ulong Hash, int Watchers);
}
