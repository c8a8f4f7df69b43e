using System.Buffers;
using System.Buffers.Binary;
using System.Net.Sockets;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client;

internal sealed partial class Connection
{
    private const int ReadBytes = 64 * 1024;
    private const int HeaderBytes = 16;
    private const int EventXid = -1;

    private readonly Lock _readGate = new();
    private byte[]? _in;
    private int _filled;

    // Waits with an empty buffer and reads synchronously. So no byte is ever held by a continuation that a starved
    // thread pool does not run, and the heartbeat thread can always continue reading.
    private async Task ReadAsync()
    {
        try
        {
            while (!_dead)
            {
                await _transport.WaitAsync().ConfigureAwait(false);
                Drain();
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            Abort($"receiving failed: {e.Message}");
        }
    }

    /// <summary>Reads everything that has arrived. Does not wait.</summary>
    public void Drain()
    {
        lock (_readGate)
        {
            try
            {
                bool more = true;
                while (more && !_dead)
                {
                    more = ReceiveOnce();
                    TakeFrames();
                }
            }
            catch (Exception e)
            {
                // Whatever a server sends, at worst the connection ends, never the process.
                Abort($"receiving failed: {e.Message}");
            }

            if (_filled == 0)
            {
                ReturnBuffer();
            }
        }
    }

    // True if the socket may have more data. It has none if it did not fill the buffer, but it may have ended.
    private bool ReceiveOnce()
    {
        _in ??= ArrayPool<byte>.Shared.Rent(ReadBytes);
        Span<byte> free = _in.AsSpan(_filled);
        int count = Receive(free);
        _filled += count;
        return count == free.Length || (count > 0 && _grace is not null);
    }

    private void TakeFrames()
    {
        int position = 0;
        while (!_dead && _filled - position >= sizeof(int))
        {
            int length = BinaryPrimitives.ReadInt32BigEndian(_in.AsSpan(position));
            if (length < HeaderBytes || length > _session.Options.MaxReplyBytes)
            {
                RefuseFrame(length);
                break;
            }

            if (_filled - position - sizeof(int) < length)
            {
                MakeRoom(ref position, sizeof(int) + length);
                break;
            }

            TakeFrame(_in.AsSpan(position + sizeof(int), length));
            position += sizeof(int) + length;
        }

        _in.AsSpan(position, _filled - position).CopyTo(_in);
        _filled -= position;
    }

    // The frame is larger than the buffer. Moves what has arrived to the start of a larger one.
    private void MakeRoom(ref int position, int needed)
    {
        if (needed <= _in!.Length)
        {
            return;
        }

        byte[] larger = ArrayPool<byte>.Shared.Rent(needed);
        _in.AsSpan(position, _filled - position).CopyTo(larger);
        ArrayPool<byte>.Shared.Return(_in);
        _in = larger;
        _filled -= position;
        position = 0;
    }

    // The frame most likely answers the oldest request. To send that one again would only bring the same frame again.
    private void RefuseFrame(int length)
    {
        if (_sent.TakeOldest() is { } head)
        {
            _writes.NoteAnswered(head);
            string why = $"The server's answer has {length} bytes, which the client does not accept (MaxReplyBytes)";
            head.Fail(new CoordException(CoordErrorCode.MarshallingError, head.CallerPath, why));
        }

        Abort($"the server sent a frame of {length} bytes, which is not valid");
    }

    private void TakeFrame(ReadOnlySpan<byte> frame)
    {
        var reader = new JuteReader(frame);
        int xid = reader.ReadInt();
        long zxid = reader.ReadLong();
        var code = (CoordErrorCode)reader.ReadInt();
        switch (xid)
        {
            case EventXid:
                TakeEvent(ref reader, zxid);
                break;
            case DisconnectGraceWire.WithdrawnXid when _grace is { } grace:
                grace.Withdraw();
                break;
            case PingXid:
                _session.Confirm(Interlocked.Exchange(ref _pingSentAtMs, 0));
                // A heartbeat gives an idle client its position. It may pass a slow reply, so none may be due.
                _session.Watches.NoteReply(_sent.IsEmpty && Has(ServerExtensions.ChangeHistory) ? zxid : 0);
                _session.Numbers.ConfirmIfIdle(_session, IsDiscovered && Has(ServerExtensions.NumberedWrites));
                break;
            default:
                if (xid > 0)
                {
                    _session.NoteZxid(zxid);
                    _session.Watches.NoteReply(zxid);
                }

                TakeAnswer(xid, code, ref reader);
                break;
        }
    }

    private void TakeAnswer(int xid, CoordErrorCode code, ref JuteReader body)
    {
        if (_sent.Take(xid) is not { } request)
        {
            Abort($"the server answered request {xid} out of order");
            return;
        }

        if (request.Number > 0)
        {
            _writes.NoteAnswered(request);
            _session.Numbers.NoteResult(code, body.Rest.Length);
            if (Volatile.Read(ref _waitsForAnswers))
            {
                ScheduleFlush();
            }
        }

        if (!request.Answer(code, ref body))
        {
            Abort($"the server's answer to {request.Code} is not valid");
        }
        else if (code == CoordErrorCode.SessionExpired)
        {
            _session.Expire("the server has ended it");
        }
    }

    private void TakeEvent(ref JuteReader reader, long zxid)
    {
        int type = reader.ReadInt();
        reader.ReadInt();
        string path = reader.ReadText();
        if (reader.Failed)
        {
            Abort("the server sent an event that is not valid");
        }
        else if (type is >= (int)WatchEventKind.Created and <= (int)WatchEventKind.ChildrenChanged)
        {
            // Other types report the connection's state or confirm the removal of a watch.
            _session.Watches.Dispatch((WatchEventKind)type, path, zxid);
        }
    }

    private void ReturnBuffer()
    {
        if (_in is not null)
        {
            ArrayPool<byte>.Shared.Return(_in);
            _in = null;
            _filled = 0;
        }
    }
}
