using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// A snapshot in progress. It is exact at the index at which it began, although the state machine continues. A znode or
/// session that existed then is copied before it changes or is deleted. Only one at a time.
/// </summary>
public sealed class TreeSnapshot
{
    /// <summary>A slice ends after this many bytes, but has at least one record.</summary>
    private const int SliceBytes = 1024 * 1024;

    private const int SlotsPerWord = 64;

    // What a record usually takes, besides a name and data.
    private const int PackedZnodeBytes = 32;
    private const int PlainZnodeBytes = 89;
    private const int SessionBytes = 64;

    private readonly CoordStateMachine _machine;
    private readonly SnapshotHeader _header;
    private readonly UnsavedAcls _acls;
    private readonly Session?[] _sessions;
    private readonly byte _level;
    private readonly byte[] _removedMembers;
    private readonly int _highWater;
    private readonly ulong[] _savedSlots;
    private readonly AsideZnodes _asideZnodes = new();
    private readonly Queue<SessionRecord> _asideSessions = [];
    private readonly Queue<ResultsRecord> _results = [];
    private ReadOnlyMemory<byte> _rest;
    private int _nextSession;
    private int _nextSlot;
    private bool _headerDone;
    private int _savedZnodes;
    private int _savedSessions;

    internal TreeSnapshot(CoordStateMachine machine, uint mark)
    {
        _machine = machine;
        Mark = mark;
        StateBytes = machine.StateBytes;
        _header = machine.DescribeState();
        _acls = machine.Tree.Acls.BeginSnapshot();
        _sessions = [.. machine.Sessions.All];
        _level = machine.FeatureLevel;
        _removedMembers = machine.Ensemble.RemovedText;
        _highWater = machine.Tree.HighWater;
        _savedSlots = new ulong[(_highWater / SlotsPerWord) + 1];
    }

    /// <summary>The machine's <see cref="CoordStateMachine.StateBytes"/> when the snapshot began.</summary>
    public long StateBytes { get; }

    /// <summary>Memory of the old znodes and access control lists that are kept only for this snapshot.</summary>
    public long AsideBytes => _asideZnodes.Bytes + _acls.DroppedBytes;

    /// <summary>Whether the last slice is written, or the snapshot was abandoned.</summary>
    public bool IsFinished { get; private set; }

    /// <summary>
    /// Number of this snapshot. A session with this number is already saved, or newer than the snapshot.
    /// </summary>
    internal uint Mark { get; }

    private SnapshotGroup ZnodeGroup =>
        _level >= FeatureLevels.Packed ? SnapshotGroup.PackedZnodes : SnapshotGroup.Znodes;

    private bool IsAllWritten => _acls.Count == 0
        && _nextSession == _sessions.Length
        && _nextSlot == _highWater
        && _asideSessions.Count == 0
        && _results.Count == 0
        && _asideZnodes.IsEmpty;

    /// <summary>Estimates the bytes of a snapshot that would begin now. It takes constant time.</summary>
    public static long EstimateBytes(CoordStateMachine machine)
    {
        ArgumentNullException.ThrowIfNull(machine);
        long znodeBytes = machine.FeatureLevel >= FeatureLevels.Packed ? PackedZnodeBytes : PlainZnodeBytes;
        return machine.Tree.ContentBytes + (znodeBytes * machine.ZnodeCount) + machine.Tree.Acls.EncodedBytes
            + machine.Sessions.ResultBytes + ((long)SessionBytes * machine.Sessions.Count);
    }

    /// <summary>Appends the next records to <paramref name="chunk"/>. Each slice is a chunk of its own.</summary>
    /// <param name="chunk">Where to append. The caller clears it between slices.</param>
    /// <param name="maxZnodes">The most records to save in this slice.</param>
    /// <param name="rest">
    /// The chunk's last bytes, after those in the writer: the data of a large znode, which are not copied. Nobody will
    /// change them.
    /// </param>
    /// <returns>True if there is more to come.</returns>
    public bool NextSlice(JuteWriter chunk, int maxZnodes, out ReadOnlyMemory<byte> rest)
    {
        ArgumentNullException.ThrowIfNull(chunk);
        Invariant.Check(!IsFinished);
        Invariant.Check(maxZnodes > 0);
        if (!_headerDone)
        {
            SnapshotFormat.WriteHeader(chunk, _header);
            SnapshotFormat.BeginGroup(chunk, SnapshotGroup.FeatureLevel);
            chunk.WriteByte(_level);
            WriteRemovedMembers(chunk);
            _headerDone = true;
        }

        int left = maxZnodes;
        WriteAcls(chunk, ref left);
        WriteSessions(chunk, ref left);
        WriteResults(chunk, ref left);
        WriteAside(chunk, ref left);
        WriteZnodes(chunk, ref left);
        (rest, _rest) = (_rest, default);
        if (!IsAllWritten || !rest.IsEmpty)
        {
            return true;
        }

        Invariant.Check(_savedZnodes == _header.ZnodeCount && _savedSessions == _header.SessionCount);
        SnapshotFormat.WriteEnd(chunk, _header);
        Abandon();
        return false;
    }

    /// <summary>Abandons the snapshot. No more copies are made.</summary>
    public void Abandon()
    {
        if (!IsFinished)
        {
            IsFinished = true;
            _machine.Tree.Acls.EndSnapshot();
            _machine.EndSnapshot(this);
        }
    }

    /// <summary>Copies a znode, unless it is saved already or is newer than the snapshot.</summary>
    internal void BeforeChange(Znode node)
    {
        if (TrySave(node.Slot))
        {
            Invariant.Check(!IsFinished);
            _asideZnodes.Add(node, ZnodeGroup);
        }
    }

    /// <summary>Leaves out a new znode, which may have the slot of a deleted one.</summary>
    internal void LeaveOut(Znode node) => TrySave(node.Slot);

    /// <summary>Copies a session, unless it is saved already or is newer than the snapshot.</summary>
    internal void BeforeChange(Session session)
    {
        if (session.SnapshotMark != Mark)
        {
            Invariant.Check(!IsFinished);
            session.SnapshotMark = Mark;
            _asideSessions.Enqueue(SessionRecord.Of(session));
        }
    }

    // Marks a slot as saved. Returns whether its znode is still to be saved.
    private bool TrySave(int slot)
    {
        if (slot >= _highWater)
        {
            return false;
        }

        ref ulong saved = ref _savedSlots[slot / SlotsPerWord];
        ulong bit = 1UL << (slot % SlotsPerWord);
        bool isNew = (saved & bit) == 0;
        saved |= bit;
        return isNew;
    }

    private bool HasRoom(JuteWriter chunk, int left) => left > 0 && chunk.Length < SliceBytes && _rest.IsEmpty;

    // Data that would fill a slice are not copied. They end the slice.
    private void EndRecord(JuteWriter chunk, ReadOnlyMemory<byte> data)
    {
        if (data.Length >= SliceBytes)
        {
            _rest = data;
        }
        else
        {
            chunk.WriteRaw(data.Span);
        }
    }

    private void WriteRemovedMembers(JuteWriter chunk)
    {
        if (_removedMembers.Length > 0)
        {
            SnapshotFormat.BeginGroup(chunk, SnapshotGroup.RemovedMembers);
            chunk.WriteBuffer(_removedMembers);
        }
    }

    private void WriteAcls(JuteWriter chunk, ref int left)
    {
        int group = SnapshotFormat.BeginGroup(chunk, SnapshotGroup.Acls);
        int before = _acls.Count;
        for (; _acls.Count > 0 && HasRoom(chunk, left); left--)
        {
            if (_acls.Take() is { } list)
            {
                chunk.WriteLong(list.Id);
                chunk.WriteBuffer(list.Encoded);
            }
        }

        SnapshotFormat.EndGroup(chunk, group, before - _acls.Count);
        if (_acls.Count > 0)
        {
            // Znodes refer to lists by number, so all lists must come first.
            left = 0;
        }
    }

    private void WriteSessions(JuteWriter chunk, ref int left)
    {
        int group = SnapshotFormat.BeginGroup(chunk, SnapshotGroup.Sessions);
        int before = _savedSessions;
        while (HasRoom(chunk, left) && _asideSessions.TryDequeue(out SessionRecord record))
        {
            Write(record, chunk);
            left--;
        }

        while (HasRoom(chunk, left) && _nextSession < _sessions.Length)
        {
            // If the session ends, this array must not keep its results alive.
            Session session = _sessions[_nextSession]!;
            _sessions[_nextSession++] = null;
            if (session.SnapshotMark != Mark)
            {
                session.SnapshotMark = Mark;
                Write(SessionRecord.Of(session), chunk);
                left--;
            }
        }

        SnapshotFormat.EndGroup(chunk, group, _savedSessions - before);
    }

    private void Write(in SessionRecord record, JuteWriter chunk)
    {
        record.Write(chunk);
        _savedSessions++;
        if (record.Results is { } results)
        {
            _results.Enqueue(new ResultsRecord(record.Id, results));
        }
    }

    private void WriteResults(JuteWriter chunk, ref int left)
    {
        int group = SnapshotFormat.BeginGroup(chunk, SnapshotGroup.Results);
        int count = 0;
        while (HasRoom(chunk, left) && _results.TryDequeue(out ResultsRecord record))
        {
            record.Write(chunk);
            count++;
            left--;
        }

        SnapshotFormat.EndGroup(chunk, group, count);
    }

    private void WriteAside(JuteWriter chunk, ref int left)
    {
        int group = SnapshotFormat.BeginGroup(chunk, ZnodeGroup);
        int before = _savedZnodes;
        while (HasRoom(chunk, left) && !_asideZnodes.IsEmpty)
        {
            EndRecord(chunk, _asideZnodes.MoveTo(chunk));
            _savedZnodes++;
            left--;
        }

        SnapshotFormat.EndGroup(chunk, group, _savedZnodes - before);
    }

    private void WriteZnodes(JuteWriter chunk, ref int left)
    {
        // Empty and saved slots cost time too, although they make no records.
        const int LooksPerRecord = 16;
        int group = SnapshotFormat.BeginGroup(chunk, ZnodeGroup);
        int before = _savedZnodes;
        int end = (int)Math.Min(_highWater, _nextSlot + ((long)left * LooksPerRecord));
        while (_nextSlot < end && HasRoom(chunk, left))
        {
            int slot = _nextSlot++;
            if (slot % SlotsPerWord == 0)
            {
                _machine.Prefetch.ReadSlots(slot, ~_savedSlots[slot / SlotsPerWord]);
            }

            if (TrySave(slot) && _machine.Tree[slot] is { } node)
            {
                EndRecord(chunk, ZnodeRecord.Write(node, ZnodeGroup, chunk));
                _savedZnodes++;
                left--;
            }
        }

        SnapshotFormat.EndGroup(chunk, group, _savedZnodes - before);
    }
}
