using System.Buffers;
using System.Buffers.Binary;
using System.Collections.Concurrent;
using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal;

/// <summary>Takes a snapshot's chunks from the replica. The background's steps write them to a separate file.</summary>
internal sealed class SnapshotFileWriter(SnapshotStore store, SnapshotMetadata metadata) : ISnapshotWriter
{
    // Synced as it grows, in small parts, because the log's own syncs wait for one that is under way. With parts of
    // 4 MiB, clients waited twice as long under load.
    private const long SyncEveryBytes = 512 << 10;
    private const int MostAtOnce = 1 << 20;

    // A pool of its own, so that the buffers go with the writer. Rare chunks are larger than these buffers.
    private readonly ArrayPool<byte> _buffers = ArrayPool<byte>.Create(2 * MostAtOnce, maxArraysPerBucket: 64);
    private readonly ConcurrentQueue<Chunk> _queue = new();
    private IDiskFile? _file;
    private long _pendingBytes;
    private long _offset;
    private long _syncedTo;
    private long _chunks;
    private long _dataBytes;
    private uint _chain;
    private volatile bool _commit;
    private volatile bool _abort;

    /// <inheritdoc/>
    public long PendingBytes => Interlocked.Read(ref _pendingBytes);

    internal SnapshotMetadata Metadata => metadata;

    /// <summary>Whether the snapshot is durable under its own name.</summary>
    internal bool Published { get; private set; }

    /// <inheritdoc/>
    public void Write(ReadOnlySpan<byte> chunk) => Write(chunk, default);

    /// <inheritdoc/>
    public void Write(ReadOnlySpan<byte> chunk, ReadOnlyMemory<byte> rest)
    {
        Invariant.Check(!_commit && chunk.Length + rest.Length <= SnapshotFileFormat.MaxChunkBytes);
        if (_abort)
        {
            return;
        }

        // The chunk's header goes in front, so that both need only one write.
        int length = SnapshotFileFormat.ChunkHeaderBytes + chunk.Length;
        byte[] bytes = _buffers.Rent(length);
        chunk.CopyTo(bytes.AsSpan(SnapshotFileFormat.ChunkHeaderBytes));
        Interlocked.Add(ref _pendingBytes, length + rest.Length);
        _queue.Enqueue(new Chunk(bytes, length, rest));
        store.Wake();
    }

    /// <inheritdoc/>
    public void Commit()
    {
        _commit = true;
        store.Wake();
    }

    /// <inheritdoc/>
    public void Abort()
    {
        _abort = true;
        // Drop the chunks now, because the background thread may be stuck. Keep them after a commit, or that thread
        // could publish an incomplete file.
        while (!_commit && _queue.TryDequeue(out Chunk chunk))
        {
            Interlocked.Add(ref _pendingBytes, -chunk.Length - chunk.Rest.Length);
        }

        store.Wake();
    }

    /// <summary>Writes one chunk, or finishes. Returns false if there is nothing to do yet.</summary>
    internal bool RunOnce(out bool finished)
    {
        finished = false;
        if (_abort)
        {
            Discard();
            finished = true;
            return true;
        }

        // Read before the queue: a commit comes after the last chunk.
        bool commit = _commit;
        if (_queue.TryDequeue(out Chunk chunk))
        {
            WriteChunk(chunk.Bytes.AsSpan(0, chunk.Length), chunk.Rest.Span);
            store.UnfinishedBytes = _offset;
            Done(chunk);
            return true;
        }

        finished = commit;
        if (commit)
        {
            Finish();
        }

        return commit;
    }

    /// <summary>Deletes what was written. Later chunks are ignored.</summary>
    internal void Discard()
    {
        _abort = true;
        while (_queue.TryDequeue(out Chunk chunk))
        {
            Done(chunk);
        }

        Close();
        store.DeleteTemporary();
    }

    /// <summary>Closes the file and leaves it where it is.</summary>
    internal void Close()
    {
        _file?.Dispose();
        _file = null;
    }

    private void Done(in Chunk chunk)
    {
        Interlocked.Add(ref _pendingBytes, -chunk.Length - chunk.Rest.Length);
        _buffers.Return(chunk.Bytes);
    }

    private void WriteChunk(Span<byte> chunk, ReadOnlySpan<byte> rest)
    {
        Span<byte> data = chunk[SnapshotFileFormat.ChunkHeaderBytes..];
        uint crc = Crc32C.Compute(SnapshotFileFormat.ChunkCrc(_chunks, data), rest);
        int length = data.Length + rest.Length;
        BinaryPrimitives.WriteInt32LittleEndian(chunk, length);
        BinaryPrimitives.WriteUInt32LittleEndian(chunk[4..], crc);
        _chain = SnapshotFileFormat.Chain(_chain, crc);
        _chunks++;
        _dataBytes += length;
        WriteBytes(chunk);
        for (; !rest.IsEmpty; rest = rest[Math.Min(rest.Length, MostAtOnce)..])
        {
            WriteBytes(rest[..Math.Min(rest.Length, MostAtOnce)]);
        }
    }

    private void Finish()
    {
        Span<byte> footer = stackalloc byte[SnapshotFileFormat.FooterBytes];
        SnapshotFileFormat.Footer(footer, _chunks, _dataBytes, _chain);
        WriteBytes(footer);
        if (_file!.Length > _offset)
        {
            // It was written over an older and larger snapshot.
            _file.Truncate(_offset);
        }

        if (!(Plants.Built && (store.Faults & WalFaults.RenameBeforeSync) != 0))
        {
            _file.Sync();
        }

        Close();
        store.Publish(metadata, _offset);
        Published = true;
    }

    private void WriteBytes(ReadOnlySpan<byte> bytes)
    {
        if (_file is null)
        {
            _file = store.CreateTemporary();
            byte[] header = SnapshotFileFormat.Header(metadata);
            _file.Write(0, header);
            _offset = header.Length;
        }

        _file.Write(_offset, bytes);
        _offset += bytes.Length;
        if (_offset - _syncedTo >= SyncEveryBytes)
        {
            _file.Sync();
            _syncedTo = _offset;
        }
    }

    // The second part belongs to the tree, and the first one to the pool.
    private readonly record struct Chunk(byte[] Bytes, int Length, ReadOnlyMemory<byte> Rest);
}
