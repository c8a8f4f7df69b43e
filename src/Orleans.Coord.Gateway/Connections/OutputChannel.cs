using System.Net.Sockets;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway;

/// <summary>
/// The sending side of one connection. It has three buffers. A turn writes the first one without a lock.
/// <see cref="EndTurn"/> hands it over as the pending one. <see cref="Flush"/> sends the pending one as a whole while
/// turns continue. Output that collects during a send leaves with the next one. A large backlog waits in pieces.
/// </summary>
internal sealed class OutputChannel(IOutputOwner owner, ClientWire wire, BufferPools pools, ClientAccount account)
{
    // The pending buffer does not grow beyond this. Otherwise one turn would copy the buffers of all watchers.
    private const int PieceBytes = 128 * 1024;

    // The sending thread may have turns to run, or sockets to poll. A client that reads fast could keep it for long.
    private const int BytesInARow = 4 << 20;

    private readonly Lock _lock = new();
    private JuteWriter? _turn;
    private JuteWriter? _pending;

    // Full buffers that leave before the pending one.
    private Queue<JuteWriter>? _pieces;

    // The buffer that is being sent, and how much of it has left.
    private JuteWriter? _current;
    private int _sent;

    // The bytes in all buffers but the turn's.
    private long _unsent;
    private bool _last;
    private bool _dead;

    /// <summary>Where the turn writes.</summary>
    public JuteWriter Turn => _turn ??= pools.RentWriter();

    /// <summary>What the turn wrote.</summary>
    public ReadOnlySpan<byte> TurnBytes => _turn is null ? default : _turn.Written;

    /// <summary>Whether none of the frames is a reply.</summary>
    public static bool AreEvents(ReadOnlySpan<byte> frames)
    {
        const int EventXid = -1;
        for (var reader = new JuteReader(frames); !reader.Rest.IsEmpty;)
        {
            if (new JuteReader(reader.ReadBuffer()).ReadInt() != EventXid)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>
    /// Hands over what the turn wrote. With <paramref name="last"/> nothing follows, and the connection closes after
    /// it.
    /// </summary>
    public void EndTurn(bool last)
    {
        JuteWriter? turn = _turn;
        _turn = null;
        lock (_lock)
        {
            _last |= last;
            if (turn is null)
            {
                return;
            }

            if (_dead || turn.Length == 0)
            {
                pools.Return(turn);
            }
            else if (_pending is null)
            {
                _pending = turn;
                Add(turn.Length);
            }
            else if (_pending.Length + turn.Length > Math.Max(PieceBytes, _pending.Capacity))
            {
                (_pieces ??= []).Enqueue(_pending);
                _pending = turn;
                Add(turn.Length);
            }
            else
            {
                _pending.WriteRaw(turn.Written);
                Add(turn.Length);
                pools.Return(turn);
            }
        }
    }

    /// <summary>Sends what is pending. If a send is under way, that one continues with it. Never throws.</summary>
    public void Flush()
    {
        ReadOnlyMemory<byte> bytes;
        lock (_lock)
        {
            if (_current is not null || _dead || (_unsent == 0 && !_last))
            {
                return;
            }

            bytes = BeginNext();
        }

        if (bytes.IsEmpty)
        {
            owner.LastByteSent();
        }
        else
        {
            Send(bytes);
        }
    }

    /// <summary>Drops everything, now and later, because the connection is gone.</summary>
    public void Kill()
    {
        lock (_lock)
        {
            // The socket may still read the current buffer, so nobody else gets it.
            (_dead, _current) = (true, null);
            while (TakeNext() is { } buffer)
            {
                pools.Return(buffer);
            }

            Add(-_unsent);
        }
    }

    private JuteWriter? TakeNext()
    {
        if (_pieces is null || !_pieces.TryDequeue(out JuteWriter? next))
        {
            (next, _pending, _pieces) = (_pending, null, null);
        }

        return next;
    }

    // The next slice; empty if nothing is left to send.
    private ReadOnlyMemory<byte> BeginNext()
    {
        if (_current is null)
        {
            (_current, _sent) = (TakeNext(), 0);
        }

        return _current?.WrittenMemory.Slice(_sent, Math.Min(BytesInARow, _current.Length - _sent)) ?? default;
    }

    // Most sends complete at once, without an allocation.
    private void Send(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            for (long inARow = 0; !bytes.IsEmpty; bytes = Sent(bytes.Length))
            {
                if ((inARow += bytes.Length) > BytesInARow)
                {
                    ThreadPool.UnsafeQueueUserWorkItem(Send, bytes, preferLocal: false);
                    return;
                }

                ValueTask send = wire.SendAsync(bytes);
                if (!send.IsCompletedSuccessfully)
                {
                    _ = FinishSendAsync(send, bytes.Length);
                    return;
                }

                send.GetAwaiter().GetResult();
            }
        }
        catch (Exception exception) when (IsBroken(exception))
        {
            Fail(exception);
        }
    }

    private static bool IsBroken(Exception exception) =>
        exception is SocketException or IOException or ObjectDisposedException;

    private async Task FinishSendAsync(ValueTask send, int length)
    {
        lock (_lock)
        {
            account.IsSendBlocked = true;
            Add(0);
        }

        try
        {
            await send;
        }
        catch (Exception exception) when (IsBroken(exception))
        {
            Fail(exception);
            return;
        }

        Send(Sent(length));
    }

    private void Add(long bytes)
    {
        _unsent += bytes;
        if (account.HoldReplies(_unsent + (account.IsSendBlocked ? Slack(_current) + Slack(_pending) : 0)))
        {
            owner.Drained();
        }
    }

    // A short reply may be in a large buffer that another client has left in the pool.
    private static int Slack(JuteWriter? buffer) =>
        buffer is null ? 0 : Math.Max(0, (buffer.Capacity / 2) - buffer.Length);

    private void Fail(Exception exception)
    {
        Kill();
        owner.SendFailed(exception);
    }

    // Returns the next bytes, or none if nothing has come meanwhile. The sending is then over, and another thread may
    // start one as soon as the lock is released.
    private ReadOnlyMemory<byte> Sent(int length)
    {
        ReadOnlyMemory<byte> next;
        bool finished;
        lock (_lock)
        {
            account.IsSendBlocked = false;
            account.Moved(length);
            if (_current is { } done && (_sent += length) == done.Length)
            {
                _current = null;
                Add(-done.Length);
                pools.Return(done);
            }

            next = BeginNext();
            finished = _last && next.IsEmpty;
        }

        owner.Sent();
        if (finished)
        {
            owner.LastByteSent();
        }

        return next;
    }
}

/// <summary>What an <see cref="OutputChannel"/> tells its connection.</summary>
internal interface IOutputOwner
{
    /// <summary>One socket write is done.</summary>
    void Sent();

    /// <summary>The output was full, and no longer is. The channel's lock is held meanwhile.</summary>
    void Drained();

    /// <summary>The last byte of the connection is on its way.</summary>
    void LastByteSent();

    /// <summary>The socket refused to send, so the connection is over.</summary>
    void SendFailed(Exception exception);
}
