using System.Runtime.InteropServices;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>How much history is kept, and how much of it one answer shows.</summary>
internal sealed record ChangeLimits
{
    public static ChangeLimits Default { get; } = new();

    /// <summary>Length of the paths in a block.</summary>
    public int BlockBytes { get; init; } = 64 * 1024;

    /// <summary>Changes in a block.</summary>
    public int BlockRecords { get; init; } = 1024;

    /// <summary>Bytes of all blocks except the newest.</summary>
    public int MaxBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>Bytes of the access control lists that these blocks keep alive.</summary>
    public int MaxListBytes { get; init; } = 8 * 1024 * 1024;

    /// <summary>
    /// Changes that one call looks at, so that it ends within a millisecond. One write's changes stay together.
    /// </summary>
    public int MaxLooks { get; init; } = 8 * 1024;

    /// <summary>
    /// Looks that one call may spend on access control lists: about ten milliseconds. Each list counts once. So only a
    /// write with hundreds of different lists can reach this.
    /// </summary>
    public int MaxJudgedLooks { get; init; } = 128 * 1024;

    /// <summary>Bytes of one answer, without the rest of a write's changes.</summary>
    public int MaxReplyBytes { get; init; } = 256 * 1024;
}

/// <summary>
/// The newest changes of the tree, in the order of their zxids, for clients that were away. They are local to this
/// replica: neither snapshots nor the digest contain them. The history begins where the replica's state began. When it
/// is full, the oldest block is dropped as a whole, and its memory is reused.
/// </summary>
internal sealed class ChangeHistory
{
    /// <summary>Bytes that a change takes without its path.</summary>
    public const int RecordBytes = 32;

    // A block is full once its access control lists take this part of their limit.
    private const int PartForLists = 8;

    private readonly ChangeLimits _limits;
    private readonly Queue<Block> _blocks = new();

    // A long access control list may push out several blocks at once, and the next changes need as many.
    private readonly Stack<Block> _spare = new();
    private readonly List<long> _times = [];
    private Block? _newest;
    private long _bytes;
    private long _listBytes;

    /// <param name="since">The zxid of the state that the history begins with.</param>
    /// <param name="limits">How much history to keep.</param>
    public ChangeHistory(long since, ChangeLimits limits)
    {
        Horizon = since;
        _limits = limits;
    }

    /// <summary>All changes with a greater zxid are here.</summary>
    public long Horizon { get; private set; }

    /// <summary>Bugs to plant; for tests only.</summary>
    public TreeFaults Faults { get; set; }

    /// <param name="zxid">The write.</param>
    /// <param name="time">When it happened, in milliseconds since 1970.</param>
    /// <param name="type">What happened.</param>
    /// <param name="path">The znode that it happened to.</param>
    /// <param name="acl">Who may read the znode.</param>
    public void Add(long zxid, long time, WatchEventType type, ReadOnlySpan<byte> path, AclList acl)
    {
        if (_newest is null || !_newest.HasRoom(time, path.Length, _limits.MaxListBytes / PartForLists))
        {
            _newest = NewBlock(path.Length);
            _blocks.Enqueue(_newest);
            _bytes += _newest.Size;
        }

        _listBytes += _newest.Add(zxid, time, type, path, acl);
    }

    /// <summary>
    /// Estimates the largest answer for the changes after a zxid, in bytes. An answer never divides a write, however
    /// large that is. A client that keeps up gets next to nothing.
    /// </summary>
    public long BytesAfter(long since)
    {
        if (since < Horizon)
        {
            return 0;
        }

        (long bytes, long looks, long last) = (0, 0, since);
        foreach (Block block in _blocks)
        {
            // Once an answer has enough, only the rest of its last write follows.
            bool enough = looks >= _limits.MaxLooks;
            if (enough && block.Records[0].Zxid > last)
            {
                break;
            }

            if (last > since)
            {
                bytes += block.UsedBytes;
                looks += block.Records.Length;
            }
            else
            {
                bytes += block.BytesAfter(since);
            }

            last = enough ? last : Math.Max(last, block.LastZxid);
        }

        return bytes;
    }

    /// <summary>
    /// Answers with the number of changes and each change's zxid, type and path. Then come the zxid up to which the
    /// answer is complete, whether there are more changes, and each change's time. Returns false without an answer if
    /// changes after <paramref name="since"/> are gone, or if judging those of one write would take too long. The
    /// client then reads the znodes again. <paramref name="looks"/> is the number of changes that it has looked at.
    /// </summary>
    public bool TryRead(
        long since, ReadOnlySpan<byte> root, bool subtree, long newest, ReadOnlySpan<byte> identities, JuteWriter reply,
        out int looks)
    {
        looks = 0;
        if (since < Horizon && !(Plants.Built && Has(TreeFaults.HideLoss)))
        {
            return false;
        }

        int start = reply.Length;
        reply.WriteInt(0);
        _times.Clear();
        var verdicts = new Verdicts(identities);
        long last = since;
        foreach (Block block in _blocks)
        {
            if (block.LastZxid <= since)
            {
                continue;
            }

            foreach (ref readonly Record record in block.Records)
            {
                bool enough = looks >= _limits.MaxLooks || reply.Length - start >= _limits.MaxReplyBytes;
                if (enough && (record.Zxid > last || (Plants.Built && Has(TreeFaults.DivideWrite))))
                {
                    End(reply, start, last, more: true);
                    return true;
                }

                if (record.Zxid > since)
                {
                    looks++;
                    last = record.Zxid;
                    ReadOnlySpan<byte> path = block.PathOf(record);
                    bool isTold = Concerns(root, subtree, path, record.Type) && verdicts.MayRead(record.Acl, ref looks);
                    if (verdicts.Looks > _limits.MaxJudgedLooks)
                    {
                        reply.Truncate(start);
                        return false;
                    }

                    if (isTold)
                    {
                        _times.Add(block.TimeOf(record));
                        reply.WriteLong(record.Zxid);
                        reply.WriteInt((int)record.Type);
                        reply.WriteBuffer(path);
                    }
                }
            }
        }

        End(reply, start, Math.Max(since, newest), more: false);
        return true;
    }

    private void End(JuteWriter reply, int start, long upTo, bool more)
    {
        reply.PatchInt(start, _times.Count);
        reply.WriteLong(upTo);
        reply.WriteBool(more);
        foreach (long time in _times)
        {
            reply.WriteLong(time);
        }
    }

    /// <summary>
    /// Whether the change concerns the znode, or one below it: all of them, or only children that come or go.
    /// </summary>
    private static bool Concerns(ReadOnlySpan<byte> root, bool subtree, ReadOnlySpan<byte> path, WatchEventType type)
    {
        if (path.SequenceEqual(root))
        {
            return true;
        }

        int prefix = root.Length == 1 ? 0 : root.Length;
        if (path.Length <= prefix || path[prefix] != (byte)'/' || !path[..prefix].SequenceEqual(root[..prefix]))
        {
            return false;
        }

        return subtree
            || (type != WatchEventType.NodeDataChanged && path[(prefix + 1)..].IndexOf((byte)'/') < 0);
    }

    private Block NewBlock(int pathLength)
    {
        while (_bytes > _limits.MaxBytes || _listBytes > _limits.MaxListBytes)
        {
            Block oldest = _blocks.Dequeue();
            _bytes -= oldest.Size;
            _listBytes -= oldest.ListBytes;
            Horizon = oldest.LastZxid;
            oldest.Clear();
            if (oldest.PathBytes == _limits.BlockBytes)
            {
                _spare.Push(oldest);
            }
        }

        return pathLength <= _limits.BlockBytes && _spare.TryPop(out Block? free)
            ? free
            : new Block(Math.Max(_limits.BlockBytes, pathLength), _limits.BlockRecords);
    }

    private bool Has(TreeFaults fault) => (Faults & fault) != 0;

    // Which lists let one caller read. Each is judged once.
    private ref struct Verdicts(ReadOnlySpan<byte> identities)
    {
        private readonly ReadOnlySpan<byte> _identities = identities;
        private Dictionary<AclList, bool>? _known;

        public int Looks { get; private set; }

        public bool MayRead(AclList list, ref int looks)
        {
            if (list.IsOpen)
            {
                return true;
            }

            ref bool may = ref CollectionsMarshal.GetValueRefOrAddDefault(_known ??= [], list, out bool isKnown);
            if (!isKnown)
            {
                may = AclRules.Allows(list, Permissions.Read, _identities);
                int cost = (int)(ReadWork.Judgement(list, _identities) / ReadWork.Visit);
                looks += cost;
                Looks += cost;
            }

            return may;
        }
    }

    // Ms is the time since the block's first change.
    [StructLayout(LayoutKind.Auto)]
    private readonly record struct Record(long Zxid, int Ms, int Start, int Length, WatchEventType Type, AclList Acl);

    private sealed class Block(int bytes, int records)
    {
        private readonly byte[] _paths = new byte[bytes];
        private readonly Record[] _records = new Record[records];
        private int _used;
        private int _count;
        private long _listBytes;
        private long _time;

        public int PathBytes => _paths.Length;

        public int Size => _paths.Length + (_records.Length * RecordBytes);

        public long ListBytes => _listBytes;

        public int UsedBytes => _used + (_count * RecordBytes);

        public long LastZxid => _records[_count - 1].Zxid;

        public ReadOnlySpan<Record> Records => _records.AsSpan(0, _count);

        public bool HasRoom(long time, int pathLength, int mostListBytes) =>
            _count < _records.Length && _paths.Length - _used >= pathLength
            && _listBytes <= mostListBytes && time - _time is >= int.MinValue and <= int.MaxValue;

        public int BytesAfter(long zxid)
        {
            int first = _count;
            while (first > 0 && _records[first - 1].Zxid > zxid)
            {
                first--;
            }

            return first == _count ? 0 : _used - _records[first].Start + ((_count - first) * RecordBytes);
        }

        public ReadOnlySpan<byte> PathOf(in Record record) => _paths.AsSpan(record.Start, record.Length);

        public long TimeOf(in Record record) => _time + record.Ms;

        /// <summary>Adds a change. Returns by how much the history's lists have grown.</summary>
        public long Add(long zxid, long time, WatchEventType type, ReadOnlySpan<byte> path, AclList acl)
        {
            _time = _count == 0 ? time : _time;
            path.CopyTo(_paths.AsSpan(_used));
            _records[_count++] = new Record(zxid, (int)(time - _time), _used, path.Length, type, acl);
            _used += path.Length;
            return acl.IsOpen || acl.Keeper == this ? 0 : Keep(acl);
        }

        public void Clear()
        {
            for (int i = 0; _listBytes > 0 && i < _count; i++)
            {
                AclList acl = _records[i].Acl;
                acl.Keeper = acl.Keeper == this ? null : acl.Keeper;
            }

            Array.Clear(_records, 0, _count);
            _used = 0;
            _count = 0;
            _listBytes = 0;
        }

        // A record keeps its list alive. So the list counts once, in the newest block that has it.
        private long Keep(AclList acl)
        {
            var older = (Block?)acl.Keeper;
            acl.Keeper = this;
            _listBytes += acl.Bytes;
            older?._listBytes -= acl.Bytes;
            return older is null ? acl.Bytes : 0;
        }
    }
}
