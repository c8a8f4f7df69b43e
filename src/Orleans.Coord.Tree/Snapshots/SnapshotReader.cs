using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// Builds the tree and the sessions from a snapshot's records as they arrive, and checks the result. Parents mostly
/// come before their children. A znode that comes earlier waits until the end.
/// <para>
/// The code that runs for each znode is optimized from the first call on, or inlined into such code. Otherwise the
/// runtime would optimize it too late: it waits as long as other threads run new code.
/// </para>
/// </summary>
internal sealed class SnapshotReader
{
    private const int MaxPresized = 4 * 1024 * 1024;

    // What this reader's own tables take.
    private const long WorkBytesPerZnode = 64;

    // Instead of the number of a table of children: the znode is not in the tree yet, or it has no children.
    private const int Outside = 0;
    private const int Childless = -1;

    private readonly ZnodeTree _tree = new(new AclTable());
    private readonly Dictionary<long, AclList> _aclsById = new(IdComparer.Instance);
    private readonly SlotMap _positions = new();
    private readonly List<int> _early = [];
    private readonly AdoptedChildren _adopted = new();
    private SnapshotHeader? _header;
    private AclList? _acl;
    private Received[] _received = new Received[16];
    private int _count;
    private long _dataBytes;
    private bool _hasRoot;
    private bool _ended;

    public SessionTable Sessions { get; } = new();

    public byte[] RemovedMembers { get; private set; } = [];

    /// <summary>The feature level. Snapshots from before feature levels name none, and have this one.</summary>
    public byte FeatureLevel { get; private set; } = FeatureLevels.Extensions;

    /// <inheritdoc cref="SnapshotIntake.MemoryBytes"/>
    public long MemoryBytes =>
        _dataBytes + _tree.Acls.Bytes + (ZnodeTree.BytesPerZnode * ((long)_count + _tree.FolderCount));

    /// <inheritdoc cref="SnapshotIntake.PeakBytes"/>
    public long PeakBytes => MemoryBytes + Sessions.MemoryBytes + (WorkBytesPerZnode * _count);

    public SnapshotHeader Header => _header ?? throw Bad("it has no header");

    /// <summary>Takes the records of one chunk.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Add(ReadOnlySpan<byte> chunk)
    {
        var reader = new JuteReader(chunk);
        while (!reader.Rest.IsEmpty)
        {
            Require(!_ended, "there are records after its end");
            var group = (SnapshotGroup)reader.ReadByte();
            int count = reader.ReadInt();
            Require(!reader.Failed && count > 0, "a group's header is incomplete");
            Require(_header is null == (group == SnapshotGroup.Header), "its header is missing or not the first");
            for (int i = 0; i < count; i++)
            {
                AddRecord(group, ref reader);
                Require(!reader.Failed, "a record is incomplete");
            }
        }
    }

    /// <summary>The tree, once all records are in.</summary>
    public ZnodeTree Assemble()
    {
        Require(_ended, "its end is missing");
        Require(_count == Header.ZnodeCount, "znodes are missing");
        Require(Sessions.Count == Header.SessionCount, "sessions are missing");
        Require(_hasRoot, "it has no root");
        EnterEarly();
        Require(_tree.TryFill(_adopted), "two znodes have the same path");
        long children = 0;
        for (int i = 0; i < _count; i++)
        {
            if (_received[i].ChildCount is not 0 and int count)
            {
                Require(NodeAt(i).ChildCount == count, "a znode's number of children is wrong");
                Require(NodeAt(i).Kind != ZnodeKind.Ephemeral, "an ephemeral znode has children");
                children += count;
            }
        }

        Require(children == _count - 1, "the numbers of children do not add up");
        Require(
            _tree.Owners.All(owner => Sessions.TryGetAny(owner, out _)),
            "the session of an ephemeral znode is missing");
        return _tree;
    }

    [DoesNotReturn]
    private static SnapshotFormatException Bad(string what) =>
        throw new SnapshotFormatException($"This is not a valid snapshot: {what}.");

    private static void Require([DoesNotReturnIf(false)] bool condition, string otherwise)
    {
        if (!condition)
        {
            Bad(otherwise);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void AddRecord(SnapshotGroup group, ref JuteReader reader)
    {
        switch (group)
        {
            case SnapshotGroup.Header:
                AddHeader(ref reader);
                break;
            case SnapshotGroup.Acls:
                AddAcl(reader.ReadLong(), reader.ReadBuffer());
                break;
            case SnapshotGroup.Sessions:
                AddSession(SessionRecord.Read(ref reader));
                break;
            case SnapshotGroup.Results:
                AddResults(ResultsRecord.Read(ref reader), reader.Failed);
                break;
            case SnapshotGroup.Znodes:
                AddZnode(ZnodeRecord.Read(ref reader), reader.Failed);
                break;
            case SnapshotGroup.PackedZnodes:
                // All members must judge a snapshot alike, and older versions cannot read this group.
                Require(FeatureLevel >= FeatureLevels.Packed, "its feature level is too low for packed znodes");
                AddZnode(ZnodeRecord.ReadPacked(ref reader), reader.Failed);
                break;
            case SnapshotGroup.RemovedMembers:
                RemovedMembers = reader.ReadBuffer().ToArray();
                break;
            case SnapshotGroup.FeatureLevel:
                SetLevel(reader.ReadByte());
                break;
            case SnapshotGroup.End:
                Require(reader.ReadLong() == Header.LastApplied, "its end belongs to another snapshot");
                _ended = true;
                break;
            default:
                Bad($"it has an unknown group {(int)group}");
                break;
        }
    }

    private void SetLevel(byte level)
    {
        Require(level >= FeatureLevels.First, "its feature level is 0");
        FeatureLevel = level <= FeatureLevels.Latest
            ? level
            : throw FeatureLevelException.Above("The snapshot", level, FeatureLevels.Latest);
    }

    private void AddHeader(ref JuteReader reader)
    {
        Require(_header is null, "it has two headers");
        Require(reader.ReadInt() == SnapshotFormat.Magic, "it does not begin like a snapshot");
        int version = reader.ReadInt();
        Require(
            version == SnapshotFormat.Version,
            $"it has format {version}, but only format {SnapshotFormat.Version} is known");
        _header = new SnapshotHeader(
            reader.ReadLong(), reader.ReadLong(), (ulong)reader.ReadLong(), reader.ReadInt(), reader.ReadInt());

        // The number is not checked yet, so it may reserve only a limited amount of memory.
        int expected = Math.Clamp(_header.Value.ZnodeCount, 0, MaxPresized);
        _positions.Reserve(expected);
        _adopted.Reserve(expected);
        Array.Resize(ref _received, Math.Max(expected, _received.Length));
    }

    private void AddAcl(long id, ReadOnlySpan<byte> encoded)
    {
        var reader = new JuteReader(encoded);
        reader.SkipAcl();
        Require(!reader.Failed && reader.Rest.IsEmpty && !encoded.IsEmpty, "an access control list is malformed");
        Require(id < long.MaxValue / 2, "an access control list has an invalid number");
        AclList? list = _tree.Acls.Restore(id, encoded);
        Require(list is not null && _aclsById.TryAdd(id, list), "an access control list appears twice");
    }

    private void AddSession(in SessionRecord record)
    {
        Require(
            record.Id != 0
            && record.TimeoutMs > 0
            && (record.Generation > 0 || (record.Generation < 0 && FeatureLevel >= FeatureLevels.Bounded))
            && record.Generation != int.MinValue
            && record.PasswordHash.Length == SessionTable.PasswordHashBytes
            && !Sessions.TryGetAny(record.Id, out _),
            "a session is malformed or appears twice");
        Sessions.Add(new Session(record.Id, record.PasswordHash)
        {
            TimeoutMs = record.TimeoutMs,
            Generation = record.Generation,
            LastPosition = record.LastPosition,
        });
    }

    private void AddResults(in ResultsRecord record, bool cut)
    {
        Require(!cut, "a record is cut");
        KeptState state = record.State;
        Require(
            Sessions.TryGet(record.SessionId, out Session? session) && session.Results is null,
            "kept results have no session or appear twice");
        long before = state.Lowest - 1;
        foreach (KeptResult result in state.Results)
        {
            Require(result.Number > before && result.Number <= state.Last, "kept results are out of order");
            before = result.Number;
        }

        Require(
            state.Lowest > 0 && state.Results.Length <= CoordLimits.MaxSessionResults, "kept results are malformed");
        Sessions.RestoreResults(session, state);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void AddZnode(in ZnodeRecord record, bool cut)
    {
        Require(!cut, "a record is cut");
        Require(record.Fields.Kind <= ZnodeKind.Ttl, "a znode has an unknown kind");
        if (_acl?.Id != record.AclId)
        {
            Require(_aclsById.TryGetValue(record.AclId, out _acl), "a znode's access control list is missing");
        }

        Require(
            record.Fields.Kind != ZnodeKind.Ephemeral || record.Fields.OwnerOrTtl != 0,
            "an ephemeral znode has no owner");
        Require(_positions.TryAdd(record.Slot, _count), "a znode appears twice");
        if (_count == _received.Length)
        {
            Array.Resize(ref _received, 2 * _count);
        }

        int position = _count++;
        _dataBytes += record.Name.Length + record.Data.Length;
        int table = record.ParentSlot != -1 && _positions.TryGet(record.ParentSlot, out int parent)
            ? TableBelow(parent)
            : Outside;
        ZnodeFields fields = record.Fields with { Acl = _acl.Place, Table = table };
        int below = table == Outside ? Outside : Childless;
        _received[position] = new Received(record.ParentSlot, record.ChildCount, below);
        if (table != Outside)
        {
            RequireName(record.Name);
            _tree.Adopt(record.Name, record.Data, fields, _adopted);
            return;
        }

        Znode node = _tree.Add(record.Name, record.Data, fields);
        if (record.ParentSlot == -1)
        {
            EnterRoot(node);
        }
        else
        {
            _early.Add(position);
        }
    }

    // The new tree numbers its znodes as they come.
    private Znode NodeAt(int position) => _tree[position]!.Value;

    private void EnterRoot(Znode node)
    {
        Require(!_hasRoot, "it has two roots");
        Require(node.Name.Length == 0, "the root has a name");
        Require(node.Kind == ZnodeKind.Persistent, "the root is not persistent");
        _hasRoot = true;
        _received[node.Slot].Table = Childless;
        _tree.AdoptRoot(node);
    }

    private static void RequireName(ReadOnlySpan<byte> name) =>
        Require(name.Length > 0 && !name.Contains((byte)'/'), "a znode has an invalid name");

    // The number of the table of a znode's children. Outside if the znode is not in the tree yet.
    private int TableBelow(int position)
    {
        ref Received received = ref _received[position];
        if (received.Table == Childless)
        {
            received.Table = _tree.TableOf(NodeAt(position));
        }

        return received.Table;
    }

    // Enters the znodes that came before their parents: goes up to one that is in the tree, and down again.
    private void EnterEarly()
    {
        var waiting = new Stack<int>();
        foreach (int early in _early)
        {
            for (int at = early; _received[at].Table == Outside; at = ParentOf(at))
            {
                Require(waiting.Count < _early.Count, "a znode is its own ancestor");
                waiting.Push(at);
            }

            while (waiting.TryPop(out int at))
            {
                Znode node = NodeAt(at);
                RequireName(node.Name);
                _tree.Adopt(node, TableBelow(ParentOf(at)), _adopted);
                _received[at].Table = Childless;
            }
        }
    }

    private int ParentOf(int position)
    {
        bool found = _positions.TryGet(_received[position].ParentSlot, out int parent);
        Require(found, "a znode's parent is missing");
        return parent;
    }

    /// <summary>A znode's links in the snapshot, and the number of the table of its children.</summary>
    [StructLayout(LayoutKind.Auto)]
    private record struct Received(int ParentSlot, int ChildCount, int Table);
}
