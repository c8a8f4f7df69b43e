using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal;

/// <summary>The outcome of one step of the writer.</summary>
internal enum WriterStep
{
    /// <summary>Nothing waits.</summary>
    Idle,

    /// <summary>A batch was written and synced.</summary>
    Wrote,

    /// <summary>The disk is full. The batch is tried again once there is space.</summary>
    OutOfSpace,

    /// <summary>A write or sync failed, now or earlier. This is final.</summary>
    Failed,
}

/// <summary>
/// Puts waiting entries on disk: everything queued becomes one batch, one write, one sync, one completion. It writes a
/// batch only after the one before is synced; recovery relies on that. It has no thread of its own.
/// </summary>
internal sealed class LogWriter(
    LogFiles files, AppendQueue queue, LogMap map, SpaceMonitor space, int maxBatchBytes, LogPosition start)
{
    // Up to this size, writing past the cache is quicker. Larger batches stay in the cache, from which a restart and
    // members that lag behind read them.
    private const int WriteThroughBytes = 32 << 10;

    private readonly BatchEncoder _encoder = new();

    // Keeps completions and the failure in order. The failure may come from another thread, and no completion follows
    // it.
    private readonly Lock _gate = new();
    private Segment _segment = start.Segment;
    private long _sequence = start.NextSequence;
    private HardState _hardState = start.HardState;
    private BatchWork _work;
    private bool _inHand;
    private volatile bool _failed;
    private volatile bool _mayPack;
    private long _writtenBytes;
    private long _overheadBytes;

    /// <summary>The newest durable hard state. The replica reads it while the writer changes it.</summary>
    internal HardState HardState
    {
        get
        {
            lock (_gate)
            {
                return _hardState;
            }
        }
    }

    internal bool HasFailed => _failed;

    /// <summary>What it has written since the start.</summary>
    internal long WrittenBytes => Interlocked.Read(ref _writtenBytes);

    /// <inheritdoc cref="ILogStore.OverheadBytes"/>
    internal long OverheadBytes => Volatile.Read(ref _overheadBytes);

    /// <summary>Bugs to plant; for tests only.</summary>
    internal WalFaults Faults { get; init; }

    /// <summary>Measures the syncs.</summary>
    internal ISyncMeter? SyncMeter { get; init; }

    /// <summary>See <see cref="ILogStore.AllowPacking"/>.</summary>
    internal void AllowPacking() => _mayPack = true;

    /// <summary>Writes one batch of everything that waits, if anything does.</summary>
    internal WriterStep WriteOnce(ILogStoreObserver observer)
    {
        if (_failed)
        {
            return WriterStep.Failed;
        }

        try
        {
            if ((_segment.IsLost || files.IsManifestLost) && !TryStartSegment(0, observer))
            {
                return WriterStep.OutOfSpace;
            }

            return TakeWork() ? Write(observer) : WriterStep.Idle;
        }
        catch (DiskException e)
        {
            Fail(e, observer);
            return WriterStep.Failed;
        }
    }

    /// <summary>Stops for good. Nothing that waits, or is being written, will ever be acknowledged.</summary>
    internal void Fail(DiskException cause, ILogStoreObserver observer)
    {
        lock (_gate)
        {
            if (_failed)
            {
                return;
            }

            _failed = true;
            observer.Failed(Refusal.DiskFailed(cause));
        }
    }

    private bool TakeWork()
    {
        if (!_inHand)
        {
            _inHand = queue.Take(maxBatchBytes, out _work);
            if (_inHand)
            {
                _work.HardState = Plants.Built && (Faults & WalFaults.DropHardState) != 0 ? null : _work.HardState;
                Encode();
            }
        }

        return _inHand;
    }

    private void Encode()
    {
        _encoder.Begin(packs: _mayPack && files.TryAnnouncePacking());
        foreach (ref readonly Entry entry in queue.InHand)
        {
            _encoder.Add(in entry);
        }
    }

    private bool TryStartSegment(int batchBytes, ILogStoreObserver observer)
    {
        try
        {
            space.Check(observer);
            _segment.File.ReleaseWriters();
            _segment = files.Start(batchBytes, _sequence, map.LastIndex, _hardState);
            map.Add(_segment);
            return true;
        }
        catch (DiskException e) when (e.IsShortage)
        {
            space.MarkFull(observer);
            return false;
        }
    }

    private WriterStep Write(ILogStoreObserver observer)
    {
        if (_segment.File is RecordFile stored && queue.InHand.IsEmpty && _work.ResetTerm is null
            && _work.HardState == _hardState)
        {
            // Such a write only proves that this owner still has the disk. Each ping needs one, and no snapshot would
            // ever trim them from the log.
            SyncMeter?.Begin();
            stored.Touch();
            SyncMeter?.End();
            Acknowledge(null, observer);
            return WriterStep.Wrote;
        }

        if (_segment.End + _encoder.FramedBytes > _segment.Header.Capacity
            && !TryStartSegment(_encoder.FramedBytes, observer))
        {
            return WriterStep.OutOfSpace;
        }

        Segment segment = _segment;
        BatchHeader header = Header(segment.End);
        ReadOnlySpan<byte> batch = _encoder.Seal(header, segment.Seed, segment.End);
        bool isDurable;
        SyncMeter?.Begin();
        try
        {
            isDurable = batch.Length <= WriteThroughBytes && segment.File.TryWriteThrough(segment.End, batch);
            if (!isDurable)
            {
                segment.File.Write(segment.End, batch);
            }
        }
        catch (DiskException e) when (e.IsShortage)
        {
            SyncMeter?.End();
            // Normally the zeroed blocks are reused, but a copy-on-write file system needs new ones. Nothing was
            // promised.
            space.MarkFull(observer);
            return WriterStep.OutOfSpace;
        }

        if (!isDurable && !(Plants.Built && (Faults & WalFaults.SkipSync) != 0))
        {
            segment.File.Sync();
        }

        SyncMeter?.End();
        Complete(segment, header, observer);
        return WriterStep.Wrote;
    }

    private BatchHeader Header(long offset)
    {
        ReadOnlySpan<Entry> entries = queue.InHand;
        LogIndex first = entries.Length > 0 ? entries[0].Index
            : _work.ResetTerm is not null ? _work.ResetIndex.Next
            : map.LastIndex.Next;
        return new BatchHeader(
            _sequence, _encoder.BodyBytes, first, entries.Length, _work.HardState, _work.ResetTerm, offset);
    }

    private void Complete(Segment segment, in BatchHeader header, ILogStoreObserver observer)
    {
        map.Add(segment, segment.End, header);
        segment.End += header.FramedBytes;
        Interlocked.Add(ref _writtenBytes, header.FramedBytes);
        Volatile.Write(ref _overheadBytes, _overheadBytes + header.FramedBytes - header.BodyBytes);
        _sequence++;
        files.Used(segment);
        Acknowledge(header.HardState, observer);
    }

    private void Acknowledge(HardState? hardState, ILogStoreObserver observer)
    {
        queue.Release();
        _inHand = false;
        lock (_gate)
        {
            _hardState = hardState ?? _hardState;

            // A failure elsewhere (a snapshot, a spare) forbids every later promise, including this one.
            if (!_failed)
            {
                observer.Persisted(_work.Token);
            }
        }
    }
}
