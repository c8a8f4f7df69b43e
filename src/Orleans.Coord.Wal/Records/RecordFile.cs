namespace Orleans.Coord.Wal;

/// <summary>
/// A file of a <see cref="RecordDisk"/>. It consists of blocks in records of their own, holes where only zeros were
/// written, and its newest bytes in the head record. One thread at a time writes and syncs it. Others may read
/// meanwhile.
/// </summary>
/// <param name="disk">Its disk.</param>
/// <param name="path">Its first name.</param>
/// <param name="hasSmallBlocks">Whether it was made in the second format, whose blocks have half the size.</param>
internal sealed class RecordFile(RecordDisk disk, string path, bool hasSmallBlocks) : IDiskFile
{
    private const int ReadAhead = 15;

    // Each sync writes all patches again. More of them would cost more bytes, and fewer would cost more round trips.
    private const int MostPatches = 8;

    // After so many heads without a change of this file, a block costs less than its patches in each further head.
    private const int QuietHeads = 8;

    private readonly SortedDictionary<long, BlockId> _sealed = [];

    // Contents of blocks that have changed since they were sealed.
    private readonly Dictionary<long, byte[]> _open = [];
    private readonly List<Patch> _synced = [];
    private readonly List<Patch> _unsynced = [];
    private byte[]? _encodedBlocks;
    private int _patchBytes;
    private bool _mustSeal;
    private long _length;
    private long _syncedAt;

    /// <inheritdoc/>
    public long Length
    {
        get
        {
            lock (disk.Gate)
            {
                return _length;
            }
        }
    }

    /// <summary>The file's present name, which errors show.</summary>
    internal string Path { get; set; } = path;

    /// <summary>Whether it is part of the log, for which clients wait.</summary>
    internal bool IsLog => FileNames.IsSegment(System.IO.Path.GetFileName(Path), out _);

    /// <summary>Whether it is deleted, so that its records may hold other blocks. Guarded by the disk's gate.</summary>
    internal bool IsDeleted { get; set; }

    private int BlockBytes => hasSmallBlocks ? disk.BlockBytes / 2 : disk.BlockBytes;

    /// <inheritdoc/>
    public int Read(long offset, Span<byte> buffer)
    {
        int length = (int)Math.Clamp(Length - offset, 0, buffer.Length);
        for (int done = 0; done < length;)
        {
            (long block, int start) = Locate(offset + done);
            Span<byte> piece = buffer[done..Math.Min(length, done + BlockBytes - start)];
            ReadPiece(block, start, piece);
            done += piece.Length;
        }

        return length;
    }

    /// <inheritdoc/>
    public void Write(long offset, ReadOnlySpan<byte> bytes)
    {
        disk.CheckOwned();
        bool changed = WritePieces(offset, bytes);
        lock (disk.Gate)
        {
            SetLength(Math.Max(_length, offset + bytes.Length));
            if (changed)
            {
                Remember(offset, bytes);
            }
        }
    }

    /// <inheritdoc/>
    public void Sync()
    {
        disk.Sync(this);
        _syncedAt = disk.Written?.Sequence ?? 0;
    }

    /// <summary>Takes the file's newest bytes out of the head, where each later sync would write them again.</summary>
    public void ReleaseWriters()
    {
        if (_synced.Count > 0)
        {
            _mustSeal = true;
            Sync();
        }
    }

    /// <inheritdoc/>
    public void Truncate(long length)
    {
        long old = Length;
        if (length < old)
        {
            // Bytes that were cut off must read as zeros when the file grows again.
            SegmentFactory.Zero(this, length, old);
        }

        lock (disk.Gate)
        {
            SetLength(length);
        }
    }

    /// <inheritdoc/>
    public void Allocate(long length)
    {
        lock (disk.Gate)
        {
            SetLength(Math.Max(_length, length));
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        // This is only a handle; the file lives in the disk.
    }

    /// <inheritdoc cref="RecordDisk.Touch"/>
    internal void Touch()
    {
        if (disk.Written?.Sequence > _syncedAt + QuietHeads)
        {
            ReleaseWriters();
        }

        disk.Touch();
    }

    /// <summary>The blocks that a sync must write before the head can name them. Empty if patches suffice.</summary>
    internal IEnumerable<(long Block, byte[] Content)> ToSeal()
    {
        lock (disk.Gate)
        {
            return _mustSeal ? [.. _open.Select(pair => (pair.Key, pair.Value))] : [];
        }
    }

    /// <summary>
    /// Makes new bytes part of the next head record. Returns false if there are none. Called under the disk's gate.
    /// </summary>
    /// <param name="sealedNow">The records of the blocks to seal; null for a block that holds only zeros.</param>
    /// <param name="replaced">Receives the blocks that this file no longer uses.</param>
    internal bool Commit(IEnumerable<(long Block, BlockId? Id)> sealedNow, List<BlockId> replaced)
    {
        if (IsDeleted)
        {
            // Its old records were given up with it, and may belong to another file by now.
            replaced.AddRange(sealedNow.Select(static one => one.Id).OfType<BlockId>());
            return true;
        }

        bool changed = _unsynced.Count > 0 || _mustSeal;
        if (!_mustSeal)
        {
            _synced.AddRange(_unsynced);
            _unsynced.Clear();
            return changed;
        }

        foreach ((long block, BlockId? id) in sealedNow)
        {
            if (_sealed.Remove(block, out BlockId old))
            {
                replaced.Add(old);
            }

            if (id is { } named)
            {
                _sealed.Add(block, named);
            }
        }

        _encodedBlocks = null;
        _open.Clear();
        _synced.Clear();
        _unsynced.Clear();
        _patchBytes = 0;
        _mustSeal = false;
        return true;
    }

    /// <summary>All its blocks that are records.</summary>
    internal IEnumerable<BlockId> Blocks => _sealed.Values;

    internal void Encode(BinaryWriter writer)
    {
        writer.Write(hasSmallBlocks);
        writer.Write(_length);
        writer.Write(_encodedBlocks ??= EncodeBlocks());
        writer.Write(_synced.Count);
        foreach (Patch patch in _synced)
        {
            writer.Write(patch.Offset);
            writer.Write(patch.Bytes.Length);
            writer.Write(patch.Bytes);
        }
    }

    internal static RecordFile Decode(BinaryReader reader, RecordDisk disk, string path, bool isPacked)
    {
        var file = new RecordFile(disk, path, isPacked && reader.ReadBoolean()) { _length = reader.ReadInt64() };
        int runs = reader.ReadInt32();
        for (int i = 0; i < runs; i++)
        {
            long block = reader.ReadInt64();
            foreach (BlockId id in HeadRecord.ReadRun(reader).Blocks)
            {
                file._sealed.Add(block++, id);
            }
        }

        int patches = reader.ReadInt32();
        for (int i = 0; i < patches; i++)
        {
            long offset = reader.ReadInt64();
            file._synced.Add(new Patch(offset, reader.ReadBytes(HeadRecord.ReadCount(reader))));
        }

        return file;
    }

    /// <summary>Applies the newest bytes from the head record to the blocks. Called once, after the claim.</summary>
    internal void Reopen()
    {
        foreach (Patch patch in _synced)
        {
            WritePieces(patch.Offset, patch.Bytes);
            _patchBytes += patch.Bytes.Length;
        }
    }

    private (long Block, int Start) Locate(long offset) =>
        (offset / BlockBytes, (int)(offset % BlockBytes));

    private void ReadPiece(long block, int start, Span<byte> piece)
    {
        BlockId id;
        lock (disk.Gate)
        {
            if (_open.TryGetValue(block, out byte[]? content))
            {
                content.AsSpan(start, piece.Length).CopyTo(piece);
                return;
            }

            if (!_sealed.TryGetValue(block, out id))
            {
                piece.Clear();
                return;
            }
        }

        byte[]? stored = disk.Fetch(id, () => After(block), BlockBytes);
        lock (disk.Gate)
        {
            if (_sealed.TryGetValue(block, out BlockId now) && now == id)
            {
                (stored is null || IsDeleted ? throw Missing(id) : stored).AsSpan(start, piece.Length).CopyTo(piece);
                return;
            }
        }

        // It has been sealed again meanwhile.
        ReadPiece(block, start, piece);
    }

    // Logs and snapshots are read from front to back, and each question to the store takes long.
    private List<BlockId> After(long block)
    {
        lock (disk.Gate)
        {
            var following = new List<BlockId>(ReadAhead);
            for (long next = block + 1; next <= block + ReadAhead && _sealed.TryGetValue(next, out BlockId id); next++)
            {
                following.Add(id);
            }

            return following;
        }
    }

    private bool WritePieces(long offset, ReadOnlySpan<byte> bytes)
    {
        bool changed = false;
        for (int done = 0; done < bytes.Length;)
        {
            (long block, int start) = Locate(offset + done);
            ReadOnlySpan<byte> piece = bytes[done..Math.Min(bytes.Length, done + BlockBytes - start)];
            changed |= WritePiece(block, start, piece);
            done += piece.Length;
        }

        return changed;
    }

    private bool WritePiece(long block, int start, ReadOnlySpan<byte> piece)
    {
        BlockId old;
        bool isSealed;
        lock (disk.Gate)
        {
            if (_open.TryGetValue(block, out byte[]? open))
            {
                piece.CopyTo(open.AsSpan(start));
                return true;
            }

            isSealed = _sealed.TryGetValue(block, out old);
        }

        if (!isSealed && piece.IndexOfAnyExcept((byte)0) < 0)
        {
            return false;
        }

        byte[] content = new byte[BlockBytes];
        if (isSealed && piece.Length < BlockBytes)
        {
            // Nobody else writes this file, so the block has not changed.
            byte[] stored = disk.Fetch(old, static () => [], BlockBytes) ?? throw Missing(old);
            stored.CopyTo(content, 0);
        }

        piece.CopyTo(content.AsSpan(start));
        lock (disk.Gate)
        {
            _open.Add(block, content);
        }

        return true;
    }

    private DiskException Missing(BlockId id) =>
        new(DiskError.Io, "read", Path, $"its block record {id.Name} is missing");

    private void Remember(long offset, ReadOnlySpan<byte> bytes)
    {
        _patchBytes += bytes.Length;
        if (!_mustSeal && IsLog && _synced.Count < MostPatches && _patchBytes <= disk.MaxPatchBytes)
        {
            _unsynced.Add(new Patch(offset, bytes.ToArray()));
            return;
        }

        _mustSeal = true;
        _unsynced.Clear();
    }

    private void SetLength(long length)
    {
        if (length != _length)
        {
            _length = length;
            disk.Changed();
        }
    }

    private byte[] EncodeBlocks()
    {
        using var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream);
        List<(long Block, BlockRun Records)> runs = [.. MapRuns()];
        writer.Write(runs.Count);
        foreach ((long block, BlockRun records) in runs)
        {
            writer.Write(block);
            HeadRecord.Write(writer, records);
        }

        return stream.ToArray();
    }

    private IEnumerable<(long Block, BlockRun Records)> MapRuns()
    {
        (long Block, BlockRun Records)? current = null;
        foreach ((long block, BlockId id) in _sealed)
        {
            if (current is var (first, run) && block == first + run.Count && run.IsFollowedBy(id))
            {
                current = (first, run with { Count = run.Count + 1 });
                continue;
            }

            if (current is { } done)
            {
                yield return done;
            }

            current = (block, new BlockRun(id, 1));
        }

        if (current is { } last)
        {
            yield return last;
        }
    }
}
