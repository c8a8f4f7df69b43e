using System.Buffers.Binary;

namespace Orleans.Coord.Replication;

/// <summary>
/// Splits envelopes for one member that are too large to be sent whole, so that small ones (heartbeats, votes, touches)
/// can pass them. An envelope that must keep its order waits behind a large one. Few pieces are under way at a time.
/// The other side acknowledges them, and a lost one is sent again. The caller keeps the time.
/// </summary>
/// <param name="send">Sends an envelope to the member.</param>
/// <param name="before">The number before the first message's. No earlier run of this member may have used the numbers
/// after it.</param>
internal sealed class PieceSender(PieceSender.SendEnvelope send, int before)
{
    /// <summary>
    /// An envelope up to this size is sent whole. A client's largest write with the default settings fits.
    /// </summary>
    public const int MaxWholeBytes = (1 << 20) + (128 << 10);

    /// <summary>Bytes of an envelope in one piece.</summary>
    public const int PieceBytes = 256 << 10;

    /// <summary>Bytes before a piece's own: kind, level, message, offset, total.</summary>
    public const int HeaderBytes = 2 + (3 * sizeof(int));

    /// <summary>Bytes of pieces that may be under way.</summary>
    public const int WindowBytes = 2 << 20;

    private const int ResendMs = 1000;
    private const int GiveUpMs = 30_000;

    private readonly Queue<LargeBytes> _waiting = new();
    private readonly byte[] _piece = new byte[HeaderBytes + PieceBytes];
    private LargeBytes? _current;
    private int _message = before;
    private int _sent;
    private int _acknowledged;
    private long _queuedBytes;
    private long _progressMs;
    private long _resentMs;

    /// <summary>Sends an envelope.</summary>
    public delegate void SendEnvelope(ReadOnlySpan<byte> envelope);

    /// <summary>Whether something waits. If so, envelopes that must keep their order have to wait behind it.</summary>
    public bool IsBusy => _current is not null;

    /// <summary>The highest feature level that this member knows.</summary>
    public byte Level { get; init; }

    /// <summary>
    /// Takes an envelope that is too large, or must stay behind one that is. Returns false if there is no room. It is
    /// then lost with everything that waits, as when a link breaks.
    /// </summary>
    public bool Enqueue(LargeBytes envelope, long nowMs)
    {
        Invariant.Check(IsBusy || envelope.Length > MaxWholeBytes);
        if (envelope.Length > CoordLimits.MaxPeerMessageBytes
            || _queuedBytes + envelope.Length > CoordLimits.MaxPieceQueueBytes)
        {
            envelope.Release();
            Clear();
            return false;
        }

        _waiting.Enqueue(envelope);
        _queuedBytes += envelope.Length;
        if (_current is null)
        {
            Next(nowMs);
        }

        return true;
    }

    /// <summary>Whether a request in these frames waits here, or has not arrived whole yet.</summary>
    public bool Carries(ClientFrames frames) => _current?.Frames == frames || _waiting.Any(one => one.Frames == frames);

    /// <summary>The other side has received this many bytes of a message.</summary>
    public void Acknowledged(int message, int received, long nowMs)
    {
        if (_current is null || message != _message || received < 0 || received > _sent)
        {
            return;
        }

        if (received < _acknowledged)
        {
            // It has started again.
            _sent = received;
        }

        _progressMs = received > _acknowledged ? nowMs : _progressMs;
        _acknowledged = received;
        if (received < _current.Length)
        {
            SendPieces(nowMs);
        }
        else
        {
            Drop(_current);
            Next(nowMs);
        }
    }

    /// <summary>
    /// Time has passed: sends again what was lost. Returns false if the other side does not answer; then everything is
    /// lost.
    /// </summary>
    public bool Tick(long nowMs)
    {
        if (_current is null || nowMs - Math.Max(_progressMs, _resentMs) < ResendMs)
        {
            return true;
        }

        if (nowMs - _progressMs > GiveUpMs)
        {
            Clear();
            return false;
        }

        _sent = _acknowledged;
        _resentMs = nowMs;
        SendPieces(nowMs);
        return true;
    }

    /// <summary>The link broke: what waits is lost.</summary>
    public void Clear()
    {
        _current?.Release();
        _current = null;
        while (_waiting.TryDequeue(out LargeBytes? envelope))
        {
            envelope.Release();
        }

        _queuedBytes = 0;
    }

    private void Next(long nowMs)
    {
        _current = null;
        while (_current is null && _waiting.TryDequeue(out LargeBytes? envelope))
        {
            if (envelope.Length <= MaxWholeBytes)
            {
                // Only larger ones have anything but a head.
                send(envelope.Head.Span);
                Drop(envelope);
                continue;
            }

            _current = envelope;
            _message = unchecked(_message + 1);
            _sent = _acknowledged = 0;
            _progressMs = nowMs;
            SendPieces(nowMs);
        }
    }

    private void SendPieces(long nowMs)
    {
        Invariant.Check(_current is not null && _acknowledged <= _sent);
        while (_sent < _current.Length && _sent - _acknowledged < WindowBytes)
        {
            int size = Math.Min(PieceBytes, _current.Length - _sent);
            _piece[0] = (byte)EnvelopeKind.Piece;
            _piece[1] = Level;
            BinaryPrimitives.WriteInt32BigEndian(_piece.AsSpan(2), _message);
            BinaryPrimitives.WriteInt32BigEndian(_piece.AsSpan(6), _sent);
            BinaryPrimitives.WriteInt32BigEndian(_piece.AsSpan(10), _current.Length);
            _current.CopyTo(_sent, _piece.AsSpan(HeaderBytes, size));
            _sent += size;
            _resentMs = nowMs;
            send(_piece.AsSpan(0, HeaderBytes + size));
        }
    }

    private void Drop(LargeBytes envelope)
    {
        _queuedBytes -= envelope.Length;
        envelope.Release();
    }
}
