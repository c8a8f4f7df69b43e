using System.Net.Sockets;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Gateway;

/// <summary>
/// The sending side of one connection. It has three buffers. A turn writes the first one without a lock.
/// <see cref="EndTurn"/> hands it over as the pending one. <see cref="Flush"/> sends the pending one as a whole while
/// turns continue. Output that collects during a send leaves with the next one. A large backlog waits in pieces.
/// </summary>
internal sealed class OutputChannel(
    IOutputOwner owner, ClientWire wire, BufferPools pools, IntakeGate gate, SharedMemory<IOutputOwner> shared,
    int unsentBytesToPause)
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

    // The buffer that is being sent, if the client does not take it at once.
    private JuteWriter? _stalled;
    private long _unsent;
    private long _held;
    private bool _sending;
    private bool _full;
    private bool _last;
    private bool _dead;
    private bool _isQueueLifted;

    // The replica was told that it is full, and wants to know when it no longer is.
    private bool _toldFull;

    /// <summary>
    /// Whether so much is unsent that nothing more may be produced now. If it is true, the owner is told when that
    /// ends.
    /// </summary>
    public bool IsFull
    {
        get
        {
            lock (_lock)
            {
                _toldFull |= MustWait;
                return _toldFull;
            }
        }
    }

    /// <summary>Whether a send waits for the client to read.</summary>
    public bool IsStalled => Volatile.Read(ref _stalled) is not null;

    private bool MustWait => _unsent > (shared.IsHigh ? 0 : unsentBytesToPause / 2);

    /// <summary>Where the turn writes.</summary>
    public JuteWriter Turn => _turn ??= pools.RentWriter();

    /// <summary>What the turn wrote.</summary>
    public ReadOnlySpan<byte> TurnBytes => _turn is null ? default : _turn.Written;

    /// <summary>Whether the turn has written no reply.</summary>
    public bool HasOnlyEvents
    {
        get
        {
            const int EventXid = -1;
            for (var frames = new JuteReader(TurnBytes); !frames.Rest.IsEmpty;)
            {
                if (new JuteReader(frames.ReadBuffer()).ReadInt() != EventXid)
                {
                    return false;
                }
            }

            return true;
        }
    }

    /// <summary>
    /// Hands over what the turn wrote. With <paramref name="last"/> nothing follows, and the connection closes after
    /// it.
    /// </summary>
    /// <returns>Bytes that now wait for the socket.</returns>
    public long EndTurn(bool last)
    {
        JuteWriter? turn = _turn;
        _turn = null;
        lock (_lock)
        {
            _last |= last;
            if (turn is null)
            {
                return _unsent;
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

            UpdateGate();
            return _unsent;
        }
    }

    /// <summary>Sends what is pending. If a send is under way, that one continues with it. Never throws.</summary>
    public void Flush()
    {
        while (shared.TryEvict(out IOutputOwner? other))
        {
            other.Evict();
        }

        JuteWriter? buffer;
        lock (_lock)
        {
            if (_sending || _dead || (_pending is null && !_last))
            {
                return;
            }

            buffer = TakeNext();
            _sending = buffer is not null;
        }

        if (buffer is null)
        {
            owner.LastByteSent();
        }
        else
        {
            Send(buffer);
        }
    }

    /// <summary>Drops everything, now and later, because the connection is gone.</summary>
    public void Kill()
    {
        lock (_lock)
        {
            _dead = true;
            Add(-_unsent);
            while (TakeNext() is { } buffer)
            {
                pools.Return(buffer);
            }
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

    // Most sends complete at once, without an allocation.
    private void Send(JuteWriter? buffer)
    {
        try
        {
            for (long inARow = 0; buffer is not null;)
            {
                SizeKernelQueue(buffer.Length);
                inARow += buffer.Length;
                if (inARow > BytesInARow)
                {
                    _ = FinishSendAsync(default, buffer, rest: buffer.WrittenMemory);
                    return;
                }

                ValueTask send = wire.SendAsync(buffer.WrittenMemory);
                if (!send.IsCompletedSuccessfully)
                {
                    _ = FinishSendAsync(send, buffer, rest: default);
                    return;
                }

                send.GetAwaiter().GetResult();
                buffer = Sent(buffer);
            }
        }
        catch (Exception exception) when (IsBroken(exception))
        {
            Fail(exception);
        }
    }

    // Hundreds of clients may read a large znode at the same moment. Their replies would exceed the shared limit before
    // they can read them. So the kernel takes a whole buffer when memory is short, but not a second one. It never
    // takes the last one, because a stranger could leave that behind on one connection after the other.
    private void SizeKernelQueue(int bytes)
    {
        bool lifts = bytes > KernelQueue.MaxBytes && shared.IsHigh && !_last && !KernelQueue.HasBytes(wire.Socket);
        if (lifts)
        {
            KernelQueue.LiftLimit(wire.Socket);
        }
        else if (_isQueueLifted)
        {
            KernelQueue.Limit(wire.Socket);
        }

        _isQueueLifted = lifts;
    }

    private static bool IsBroken(Exception exception) =>
        exception is SocketException or IOException or ObjectDisposedException;

    private async Task FinishSendAsync(ValueTask send, JuteWriter buffer, ReadOnlyMemory<byte> rest)
    {
        lock (_lock)
        {
            _stalled = buffer;
            Add(0);
        }

        JuteWriter? next;
        try
        {
            await send;
            for (int sent = 0; sent < rest.Length; sent += BytesInARow)
            {
                await Task.Yield();
                await wire.SendAsync(rest.Slice(sent, Math.Min(BytesInARow, rest.Length - sent)));
            }

            next = Sent(buffer);
        }
        catch (Exception exception) when (IsBroken(exception))
        {
            Fail(exception);
            // The replica may refer to this connection for a while, but no limit counts it any more.
            Volatile.Write(ref _stalled, null);
            return;
        }

        Send(next);
    }

    // Called inside the lock. Otherwise the gate could learn that the output is empty before it learns that it was
    // full, and stay closed.
    private void UpdateGate()
    {
        bool full = _unsent > (_full ? unsentBytesToPause / 2 : unsentBytesToPause);
        if (full != _full)
        {
            _full = full;
            gate.SetOutputFull(full);
        }
    }

    private void Add(long bytes)
    {
        _unsent += bytes;
        long held = _stalled is null || _dead ? _unsent : _unsent + Slack(_stalled) + Slack(_pending);
        shared.Change(owner, _held, held);
        _held = held;
    }

    // A short reply may be in a large buffer that another client has left in the pool.
    private static int Slack(JuteWriter? buffer) =>
        buffer is null ? 0 : Math.Max(0, (buffer.Capacity / 2) - buffer.Length);

    private void Fail(Exception exception)
    {
        Kill();
        owner.SendFailed(exception);
    }

    // Returns the next buffer. Null if nothing has come meanwhile. The sending is then over, and another thread may
    // start one as soon as the lock is released.
    private JuteWriter? Sent(JuteWriter buffer)
    {
        JuteWriter? next;
        bool finished;
        bool drained;
        lock (_lock)
        {
            _stalled = null;
            if (!_dead)
            {
                Add(-buffer.Length);
            }

            next = TakeNext();
            _sending = next is not null;
            finished = _last && next is null;
            UpdateGate();
            drained = _toldFull && !MustWait;
            _toldFull &= !drained;
        }

        pools.Return(buffer);
        owner.Sent();
        if (drained)
        {
            owner.Drained();
        }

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

    /// <summary>The output was full, and no longer is.</summary>
    void Drained();

    /// <summary>The last byte of the connection is on its way.</summary>
    void LastByteSent();

    /// <summary>All clients have left too much unread, and this one must go.</summary>
    void Evict();

    /// <summary>The socket refused to send, so the connection is over.</summary>
    void SendFailed(Exception exception);
}
