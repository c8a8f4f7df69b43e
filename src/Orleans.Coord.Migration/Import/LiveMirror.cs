using System.Text;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Migration.Import;

/// <summary>
/// What is known about a live ZooKeeper's tree, in memory and in a file, so that it survives this process.
/// </summary>
internal sealed class LiveMirror : IDisposable
{
    private readonly Dictionary<string, Stat> _known = [];
    private readonly Spool? _spool;
    private long _begun;

    private LiveMirror(string? spoolFile) =>
        _spool = spoolFile is null ? null : Spool.Open(spoolFile, (path, znode) => Enter(path, znode));

    /// <summary>The znodes.</summary>
    public TreeImport Tree { get; } = new();

    /// <summary>How many znodes there are to read, according to the server; 0 if that is not known.</summary>
    public long Expected { get; set; }

    /// <summary>How many znodes were new, changed or gone, in all passes.</summary>
    public long Changes { get; private set; }

    /// <summary>The tree has all changes up to this zxid, and some later ones.</summary>
    public long Zxid { get; private set; }

    /// <summary>Whether the data of an ephemeral znode could not be read.</summary>
    public bool HasHidden { get; set; }

    /// <summary>Whether the source has lost writes that it had in an earlier pass.</summary>
    public bool IsAhead { get; private set; }

    /// <summary>All paths.</summary>
    public IReadOnlyCollection<string> Paths => [.. _known.Keys];

    /// <summary>Opens a file with what was read before, or creates it. Null keeps everything in memory.</summary>
    public static LiveMirror Open(string? spoolFile) => new(spoolFile);

    /// <summary>Whether a znode was not written between two reads of its stat.</summary>
    /// <remarks>The times matter if the file is from another ZooKeeper that the same script has filled.</remarks>
    public static bool IsSame(in Stat one, in Stat other) =>
        (one.Czxid, one.Mzxid, one.Pzxid, one.Aversion, one.Cversion, one.Ctime, one.Mtime)
        == (other.Czxid, other.Mzxid, other.Pzxid, other.Aversion, other.Cversion, other.Ctime, other.Mtime);

    /// <summary>The last state that was seen of a znode.</summary>
    public bool IsKnown(string path, out Stat stat) => _known.TryGetValue(path, out stat);

    /// <summary>Starts a pass. It will see everything that happened up to a zxid.</summary>
    /// <exception cref="StartupException">The source has lost writes.</exception>
    public void PassBegins(long zxid)
    {
        // No write has the zxid that begins an epoch, so not every server shows it.
        IsAhead = zxid < Zxid && (uint)Zxid != 0;
        _begun = !IsAhead ? zxid : throw new StartupException(
            $"The source went back from zxid 0x{Zxid:x} to 0x{zxid:x}. It has lost data, or another server has its "
            + "address now. Repair that first. A new run of this command imports whatever the source has then.");
    }

    /// <summary>Ends a pass. Zxids up to this one were seen.</summary>
    public void PassEnds(long seen)
    {
        Zxid = _begun;
        Tree.Note(seen, 0);
        if (_spool?.IsLarge == true)
        {
            _spool.Rewrite(Tree);
        }

        _spool?.Flush();
    }

    /// <summary>Records a new or changed znode.</summary>
    /// <param name="path">Its path.</param>
    /// <param name="stat">Its stat.</param>
    /// <param name="data">Its data.</param>
    /// <param name="acl">Its access control list as a jute vector; null if nobody will need it.</param>
    /// <param name="isWhole">Whether stat, data and list belong together. If not, the next pass reads it again.</param>
    /// <returns>False if it cannot be kept.</returns>
    public bool Put(string path, in Stat stat, byte[]? data, byte[]? acl, bool isWhole)
    {
        var znode = new ImportedZnode
        {
            Data = data,
            Acl = acl,
            Stat = stat,
            // The stat counts creations and deletions of children. Each child that is gone has one of both.
            CreatedChildren = (int)((uint)unchecked(stat.Cversion + stat.NumChildren) >> 1),
            Owner = ZooKeeperOwner.Of(stat.EphemeralOwner),
        };
        Changes++;
        byte[] bytes = Encoding.UTF8.GetBytes(path);
        if (ZnodePath.IsValid(bytes) && !Tree.Contains(ZnodePath.Parent(bytes)))
        {
            // Its parent came and went during the read, or may not be read. The next pass finds out.
            return true;
        }

        if (!Enter(path, znode))
        {
            return false;
        }

        _spool?.Add(path, znode);
        if (!isWhole)
        {
            // No znode has this value, so the next comparison will show a difference.
            _known[path] = stat with { Mzxid = -1 };
        }

        return true;
    }

    /// <summary>Records that a znode is gone.</summary>
    public void Remove(string path)
    {
        Changes++;
        byte[] bytes = Encoding.UTF8.GetBytes(path);
        ForgetBelow(bytes);
        _known.Remove(path);
        Tree.Remove(bytes);
    }

    /// <summary>Closes the file.</summary>
    public void Dispose() => _spool?.Dispose();

    // The znodes below belonged to another znode of the same path.
    private void ForgetBelow(byte[] path)
    {
        foreach (byte[] below in Tree.PathsBelow(path))
        {
            _known.Remove(Encoding.UTF8.GetString(below));
        }
    }

    private bool Enter(string path, ImportedZnode znode)
    {
        byte[] bytes = Encoding.UTF8.GetBytes(path);
        if (_known.TryGetValue(path, out Stat before) && before.Czxid != znode.Stat.Czxid)
        {
            ForgetBelow(bytes);
        }

        if (!Tree.Put(bytes, znode))
        {
            return false;
        }

        _known[path] = znode.Stat;
        return true;
    }
}
