using System.Net.Sockets;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway;

// The replica's side of the connection, and the connection's output.
internal sealed partial class ClientConnection
{
    // No more requests are accepted. Anything that the client still sends is discarded.
    private volatile bool _isClosing;

    private volatile bool _isClosedByClient;
    private bool _flushAsked;
    private string? _closeReason;

    // What the client had received at the last sweep; 0 if no send waited for it then.
    private long _delivered;

    /// <inheritdoc/>
    public bool IsOutputFull => _account.IsOutputFull;

    /// <inheritdoc/>
    public JuteWriter Output => _output.Turn;

    /// <inheritdoc/>
    public int OutputLength => _output.TurnBytes.Length;

    /// <inheritdoc/>
    public object? Attachment { get; set; }

    /// <inheritdoc/>
    public bool HasOnlyEvents => OutputChannel.AreEvents(_output.TurnBytes);

    bool IClientConnection.SeesClientClose => !_wire.RefusesGrace;

    bool IClientConnection.IsClosedByClient => _isClosedByClient;

    /// <inheritdoc/>
    public void FlushAfterTurn()
    {
        if (!_flushAsked)
        {
            _flushAsked = true;
            _gateway.Frontend.FlushLater(this);
        }
    }

    /// <inheritdoc/>
    public void Close(string reason)
    {
        if (_closeReason is null)
        {
            _closeReason = reason;
            _gateway.Log.Closed(RemoteEndPoint, reason);
            FlushAfterTurn();
        }
    }

    /// <inheritdoc/>
    public void Close(string reason, ClosingKind kind)
    {
        if (kind == ClosingKind.Limit && _closeReason is null)
        {
            _gateway.Counters.ConnectionsOverLimit.Add();
            _gateway.Log.OverLimit(RemoteEndPoint, reason);
        }
        else if (kind == ClosingKind.Fault && _closeReason is null)
        {
            _gateway.Counters.ConnectionFaults.Add();
            _gateway.Log.ReplicaFault(RemoteEndPoint, reason);
        }
        else if (kind == ClosingKind.Mismatch && _closeReason is null)
        {
            _gateway.Log.Mismatch(RemoteEndPoint, reason);
        }

        Close(reason);
    }

    /// <inheritdoc/>
    public void Refused(string reason) => _gateway.Log.RequestRefused(RemoteEndPoint, reason);

    /// <inheritdoc/>
    public void EndTurn()
    {
        _flushAsked = false;
        CountOutput();
        bool last = _closeReason is not null;
        _output.EndTurn(last);
        if (last && !_isClosing)
        {
            StartClosing(_gateway.Options.CloseTimeout);
        }
    }

    /// <inheritdoc/>
    public void Flush() => _output.Flush();

    /// <summary>
    /// Tells the replica that a slow client still reads, or that a client waits for the silo with a long pipeline. Its
    /// pings may be unread meanwhile, so its session would expire. Called by the sweep.
    /// </summary>
    public void ReportReading()
    {
        long before = _delivered;
        _delivered = _account.IsSendBlocked ? _wire.Delivered : 0;
        // One send may have megabytes, and the account must see a slow client's progress meanwhile.
        _account.Moved(before > 0 ? Math.Max(0, _delivered - before) : 0);
        if ((before > 0 && _delivered > before) || _account.WaitsForMember)
        {
            ((IOutputOwner)this).Drained();
        }
    }

    void IAccountOwner.Readable() => _readable.Release();

    void IAccountOwner.Evict(string reason)
    {
        if (_account.IsSendBlocked)
        {
            _gateway.Counters.ConnectionsUnread.Add();
        }

        Abort(reason);
    }

    void IOutputOwner.Sent() => _gateway.Counters.SocketWrites.Add();

    // Runs on another thread: the next turn may send, and this turn is still running.
    void IOutputOwner.Drained() => ThreadPool.UnsafeQueueUserWorkItem(
        static connection => connection._gateway.Frontend.Drained(connection), this, preferLocal: false);

    void IOutputOwner.LastByteSent()
    {
        try
        {
            // The read loop continues and discards everything, until the client closes or the sweep ends the
            // connection.
            _wire.EndSending();
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            _gateway.Log.Ended(RemoteEndPoint, exception.Message);
        }

        _lastByteSent.TrySetResult();
    }

    void IOutputOwner.SendFailed(Exception exception)
    {
        _gateway.Log.Ended(RemoteEndPoint, exception.Message);
        NoteEnd(exception);
        Stop();
    }

    // The input has ended, or a read or a send has failed. After our own close, that says nothing about the client.
    private void NoteEnd(Exception? error)
    {
        if (!_isClosing && !_admission.Eviction.IsCancellationRequested && (error is null || ClientWire.IsReset(error)))
        {
            _isClosedByClient = true;
        }
    }

    private void CountOutput()
    {
        ReadOnlySpan<byte> written = _output.TurnBytes;
        if (!written.IsEmpty)
        {
            FrameScan scan = FrameDecoder.Scan(written, 0, int.MaxValue);
            Invariant.Check(scan.Bytes == written.Length);
            Statistics.NoteSent(scan.Frames, written, scan.LastFrame);
            _gateway.Counters.PacketsSent.Add(scan.Frames);
            _gateway.Counters.BytesSent.Add(scan.Bytes);
        }
    }

    private void StartClosing(TimeSpan patience)
    {
        _isClosing = true;
        Volatile.Write(ref _deadline, Environment.TickCount64 + (long)patience.TotalMilliseconds);
        _readable.Release();
    }
}
