namespace Orleans.Coord.Replication;

/// <summary>
/// Reads a snapshot for one follower, piece by piece. It keeps the current piece, because a slow follower, or one that
/// is gone, gets the same piece again and again.
/// </summary>
/// <param name="index">The snapshot's last entry.</param>
/// <param name="chunks">Its chunks.</param>
/// <param name="pieceBytes">Small chunks share a piece up to this size, because each piece takes a round trip.</param>
internal sealed class SnapshotFeed(LogIndex index, IEnumerator<ReadOnlyMemory<byte>> chunks, int pieceBytes)
    : IDisposable
{
    private const int PiecesPerStep = 4;

    private bool _more = chunks.MoveNext();
    private long _start = -1;
    private long _end;

    /// <summary>The snapshot's last entry.</summary>
    public LogIndex Index => index;

    /// <summary>The current piece.</summary>
    public ReadOnlyMemory<byte> Chunk { get; private set; }

    /// <summary>Whether the snapshot ends with the current piece.</summary>
    public bool IsLast => !_more;

    /// <summary>Whether the current piece begins at an offset, or a later one may.</summary>
    public bool MayReach(long offset) => _start == offset || (_end <= offset && _more);

    /// <summary>Moves a few pieces towards an offset. Returns whether the current piece begins there.</summary>
    public bool TryMoveTo(long offset)
    {
        for (int left = PiecesPerStep; left > 0 && _end <= offset && _more; left--)
        {
            byte[] piece = GC.AllocateUninitializedArray<byte>(Math.Max(pieceBytes, chunks.Current.Length));
            int length = 0;
            for (; _more && chunks.Current.Length <= piece.Length - length; _more = chunks.MoveNext())
            {
                chunks.Current.CopyTo(piece.AsMemory(length));
                length += chunks.Current.Length;
            }

            Chunk = piece.AsMemory(0, length);
            (_start, _end) = (_end, _end + length);
        }

        return _start == offset;
    }

    /// <summary>Closes the snapshot's file.</summary>
    public void Dispose() => chunks.Dispose();
}
