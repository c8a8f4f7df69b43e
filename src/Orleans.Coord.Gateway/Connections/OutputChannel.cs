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
    CommonOutputs common, int unsentBytesToPause)
{
    // The pending buffer does not grow beyond this. Otherwise one turn would copy the buffers of all watchers.
    private const int PieceBytes = 128 * 1024;

    // The sending thread may have turns to run, or sockets to poll. A client that reads fast could keep it for long.
    private const int BytesInARow = 4 << 20;

    // What a client needs for each common copy: three pieces, and the room for them.
    private const int BytesPerCopy = 512;

    private readonly Lock _lock = new();
    private JuteWriter? _turn;
    private JuteWriter? _pending;

    // Full buffers that leave before the pending one.
    private Queue<Piece>? _pieces;

    // The piece that is being sent, and whether the client does not take it at once.
    private Piece _current;
    private volatile bool _isStalled;
    private long _unsent;

    // The unsent bytes that common copies count instead.
    private long _saved;

    // What the shared limit knows of.
    private (long Bytes, long Saved) _held;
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
    public bool IsStalled => _isStalled;

    private bool MustWait => _unsent > (shared.IsHigh ? 0 : unsentBytesToPause / 2);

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

    /// <summary>Hands over what the turn has written so far, and shares a part of it with other clients.</summary>
    /// <returns>Whether that part takes no further memory.</returns>
    public bool Share(Range part)
    {
        JuteWriter turn = _turn!;
        _turn = null;
        lock (_lock)
        {
            if (_dead)
            {
                pools.ReturnShrunk(turn);
                return true;
            }

            if (Slack(_pending) > 0)
            {
                Enqueue(new Piece(_pending!.Written.ToArray()));
                pools.Return(_pending);
            }
            else if (_pending is not null)
            {
                Enqueue(new Piece(_pending));
            }

            _pending = null;
            (int length, byte[] rest) = (turn.Length, turn.Written[part.End..].ToArray());
            Enqueue(new Piece(turn.Written[..part.Start].ToArray()));
            CommonOutputs.Copy copy = common.Join(turn, part);
            Enqueue(new Piece(copy.Bytes, Copy: copy));
            Enqueue(new Piece(rest));
            _saved += SavedBy(copy);
            Add(length);
            UpdateGate();
            return copy.Buffer != turn;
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
                Enqueue(new Piece(_pending));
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

        ReadOnlyMemory<byte> bytes;
        lock (_lock)
        {
            if (_sending || _dead || (_unsent == 0 && !_last))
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
            _dead = true;
            Release(_current, isSending: true);
            _current = default;
            while (TakeNext() is { Bytes.IsEmpty: false } piece)
            {
                Release(piece, isSending: false);
            }

            Add(-_unsent);
        }
    }

    private void Enqueue(Piece piece)
    {
        if (!piece.Bytes.IsEmpty)
        {
            (_pieces ??= []).Enqueue(piece);
        }
    }

    private Piece TakeNext()
    {
        if (_pieces is null || !_pieces.TryDequeue(out Piece next))
        {
            (next, _pending, _pieces) = (_pending is null ? default : new Piece(_pending), null, null);
        }
        else if (_pieces.EnsureCapacity(0) > 4 * (_pieces.Count + 4))
        {
            // No limit counts the empty room, and a client may never read its last piece.
            _pieces.TrimExcess();
        }

        return next;
    }

    private ReadOnlyMemory<byte> BeginNext()
    {
        _current = TakeNext();
        _sending = !_current.Bytes.IsEmpty;
        return _current.Bytes;
    }

    private void Release(in Piece piece, bool isSending)
    {
        if (piece.Copy is { } copy)
        {
            _saved -= SavedBy(copy);
            common.Leave(copy, isSending);
        }
        else if (piece.Buffer is { } buffer && !isSending)
        {
            pools.Return(buffer);
        }
    }

    private static int SavedBy(CommonOutputs.Copy copy) => copy.Bytes.Length - BytesPerCopy;

    // Most sends complete at once, without an allocation.
    private void Send(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            for (long inARow = 0; !bytes.IsEmpty;)
            {
                SizeKernelQueue(bytes.Length);
                inARow += bytes.Length;
                if (inARow > BytesInARow)
                {
                    _ = FinishSendAsync(default, rest: bytes);
                    return;
                }

                ValueTask send = wire.SendAsync(bytes);
                if (!send.IsCompletedSuccessfully)
                {
                    _ = FinishSendAsync(send, rest: default);
                    return;
                }

                send.GetAwaiter().GetResult();
                bytes = Sent();
            }
        }
        catch (Exception exception) when (IsBroken(exception))
        {
            Fail(exception);
        }
    }

    // Hundreds of clients may read large znodes at the same moment. Their replies would exceed the shared limit before
    // they can read them. So the kernel takes a whole buffer when memory is short, but not a second one. It never
    // takes the last one, because a stranger could leave that behind on one connection after the other.
    private void SizeKernelQueue(int bytes)
    {
        bool lifts = bytes > KernelQueue.MaxBytes && shared.IsHigh && !_last
            && _current.Copy is not { Readers: > 1 } && !KernelQueue.HasBytes(wire.Socket);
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

    private async Task FinishSendAsync(ValueTask send, ReadOnlyMemory<byte> rest)
    {
        lock (_lock)
        {
            _isStalled = true;
            Add(0);
        }

        ReadOnlyMemory<byte> next;
        try
        {
            await send;
            for (int sent = 0; sent < rest.Length; sent += BytesInARow)
            {
                await Task.Yield();
                await wire.SendAsync(rest.Slice(sent, Math.Min(BytesInARow, rest.Length - sent)));
            }

            next = Sent();
        }
        catch (Exception exception) when (IsBroken(exception))
        {
            Fail(exception);
            _isStalled = false;
            return;
        }

        Send(next);
    }

    // Called inside the lock. Otherwise the gate could learn that the output is empty before it learns that it was
    // full, and stay closed.
    private void UpdateGate()
    {
        bool full = _unsent > (_full ? unsentBytesToPause / 2 : unsentBytesToPause)
            || (_isStalled && shared.IsHigh && _held.Bytes - _held.Saved > SharedMemory<IOutputOwner>.LittleBytes);
        if (full != _full)
        {
            _full = full;
            gate.SetOutputFull(full);
        }
    }

    private void Add(long bytes)
    {
        _unsent += bytes;
        long held = _unsent + (_isStalled ? Slack(_current.Buffer) + Slack(_pending) : 0);
        shared.Change(owner, _held.Bytes, held, _saved - _held.Saved);
        _held = (held, _saved);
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
    private ReadOnlyMemory<byte> Sent()
    {
        ReadOnlyMemory<byte> next;
        bool finished;
        bool drained;
        lock (_lock)
        {
            _isStalled = false;
            Release(_current, isSending: false);
            Add(-_current.Bytes.Length);
            next = BeginNext();
            finished = _last && next.IsEmpty;
            UpdateGate();
            drained = _toldFull && !MustWait;
            _toldFull &= !drained;
        }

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

    // Bytes for one send. They lie in a pooled buffer, in a common copy, or in an array of their own.
    private readonly record struct Piece(
        ReadOnlyMemory<byte> Bytes, JuteWriter? Buffer = null, CommonOutputs.Copy? Copy = null)
    {
        public Piece(JuteWriter buffer)
            : this(buffer.WrittenMemory, buffer)
        {
        }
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
