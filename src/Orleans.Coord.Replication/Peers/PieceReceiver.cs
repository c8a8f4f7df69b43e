using System.Buffers.Binary;

namespace Orleans.Coord.Replication;

/// <summary>
/// Puts one member's large envelopes together again, without copying the pieces. Memory grows with what has arrived,
/// never with what is announced.
/// </summary>
internal sealed class PieceReceiver
{
    /// <summary>
    /// Bytes of an acknowledgement after kind and level: the message, and how much of it has arrived.
    /// </summary>
    public const int AckBytes = 2 * sizeof(int);

    private const int HeadBytes = 3 * sizeof(int);

    // In their order; empty where one has not come.
    private readonly List<ReadOnlyMemory<byte>> _pieces = [];
    private int _message;
    private int _received;
    private int _total;

    /// <summary>Bytes that an incomplete envelope takes.</summary>
    public int HeldBytes { get; private set; }

    /// <summary>Bytes that it will take when all of it has arrived; 0 if none is incomplete.</summary>
    public int PromisedBytes => IsIncomplete ? _total : 0;

    /// <summary>Whether the group knows the sender.</summary>
    public bool IsOfMember { get; set; }

    /// <summary>Whether the last piece began an envelope that did not fit.</summary>
    public bool LackedRoom { get; private set; }

    private bool IsIncomplete => _received < _total;

    /// <summary>Takes a piece, and says how much of which message has arrived.</summary>
    /// <param name="body">The piece after kind and level. Nobody will change it.</param>
    /// <param name="room">The most bytes that a new envelope may have.</param>
    /// <param name="whole">The envelope, if it is now complete.</param>
    /// <returns>Message and bytes to acknowledge; null if the piece is not valid.</returns>
    public (int Message, int Received)? Take(ReadOnlyMemory<byte> body, long room, out LargeBytes? whole)
    {
        (whole, LackedRoom) = (null, false);
        if (body.Length <= HeadBytes)
        {
            return null;
        }

        ReadOnlySpan<byte> head = body.Span;
        int message = BinaryPrimitives.ReadInt32BigEndian(head);
        int offset = BinaryPrimitives.ReadInt32BigEndian(head[4..]);
        int total = BinaryPrimitives.ReadInt32BigEndian(head[8..]);
        ReadOnlyMemory<byte> bytes = body[HeadBytes..];
        bool isSound = total is > PieceSender.MaxWholeBytes and <= CoordLimits.MaxPeerMessageBytes
            && offset >= 0 && offset % PieceSender.PieceBytes == 0 && offset < total
            && bytes.Length == Math.Min(PieceSender.PieceBytes, total - offset);
        if (!isSound)
        {
            return null;
        }

        if (message != _message || _total == 0)
        {
            // A late repetition must not replace a message that is arriving.
            bool isLate = IsIncomplete && unchecked(message - _message) < 0;
            if (isLate || total > room)
            {
                LackedRoom = !isLate && offset == 0;
                return (message, 0);
            }

            Begin(message, total);
        }

        if (total != _total)
        {
            return null;
        }

        // A piece further ahead than the sender's window would only take memory.
        if (IsIncomplete && offset >= _received && offset - _received < PieceSender.WindowBytes)
        {
            Keep(offset / PieceSender.PieceBytes, bytes);
            if (!IsIncomplete)
            {
                whole = new LargeBytes([.. _pieces]);
                Forget();
            }
        }

        return (message, _received);
    }

    /// <summary>The link broke, so what has arrived is useless.</summary>
    public void Clear() => Begin(0, 0);

    private void Begin(int message, int total)
    {
        (_message, _received, _total) = (message, 0, total);
        Forget();
    }

    private void Forget()
    {
        _pieces.Clear();
        HeldBytes = 0;
    }

    private void Keep(int number, ReadOnlyMemory<byte> bytes)
    {
        while (_pieces.Count <= number)
        {
            _pieces.Add(default);
        }

        if (_pieces[number].IsEmpty)
        {
            _pieces[number] = bytes;
            HeldBytes += bytes.Length;
        }

        for (int next = _received / PieceSender.PieceBytes; next < _pieces.Count && !_pieces[next].IsEmpty; next++)
        {
            _received += _pieces[next].Length;
        }
    }
}
