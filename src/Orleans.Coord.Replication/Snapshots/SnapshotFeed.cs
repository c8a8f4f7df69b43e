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
    private bool _more = chunks.MoveNext();
    private long _start = -1;
    private long _end;

    /// <summary>The snapshot's last entry.</summary>
    public LogIndex Index => index;

    /// <summary>The current piece.</summary>
    public ReadOnlyMemory<byte> Chunk { get; private set; }

    /// <summary>Whether the snapshot ends with the current piece.</summary>
    public bool IsLast => !_more;

    /// <summary>
    /// Makes the piece at an offset the current one. Returns false if no piece begins there, or if the feed has already
    /// passed it.
    /// </summary>
    public bool TryMoveTo(long offset)
    {
        while (_end <= offset && _more)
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
