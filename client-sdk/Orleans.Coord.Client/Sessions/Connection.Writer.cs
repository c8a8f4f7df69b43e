using System.Diagnostics.CodeAnalysis;
using System.Net.Sockets;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client;

internal sealed partial class Connection
{
    private const int BatchBytes = 64 * 1024;
    private const int KeepBytes = 2 * BatchBytes;
    private const int PingXid = -2;

    private readonly Lock _writeGate = new();
    private readonly JuteWriter _out = new();
    private readonly Queue<Request> _preamble;
    private readonly Queue<Request> _repeats;
    private readonly ArmedWatches _armed;
    private readonly SentRequests _sent = new();
    private readonly WriteWindow _writes;
    private Action? _writeQueued;
    private int _flushScheduled;
    private bool _sendPending;
    private bool _pingDue;
    private bool _waitsForAnswers;
    private long _pingSentAtMs;

    /// <summary>When the last ping was sent. The handshake counts as the first one.</summary>
    public long LastPingMs { get; private set; }

    /// <summary>Makes sure that queued requests go out. The work itself runs on the thread pool.</summary>
    public void ScheduleFlush()
    {
        if (Interlocked.Exchange(ref _flushScheduled, 1) == 0)
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }
    }

    /// <summary>
    /// Like <see cref="ScheduleFlush"/>, but writes at once if no request is under way. On a busy connection it is
    /// cheaper to let the pool collect the requests of many callers.
    /// </summary>
    public void FlushHereIfIdle()
    {
        // Inside a silo, the thread that sends may run the replica's turn. A grain's thread must not be used for that.
        if (_transport is SocketTransport && _sent.IsEmpty && Volatile.Read(ref _flushScheduled) == 0)
        {
            lock (_writeGate)
            {
                TryWriteBatch();
            }
        }

        if (!_session.QueueIsEmpty)
        {
            ScheduleFlush();
        }
    }

    /// <summary>The writer loop. It ends when the queue is empty.</summary>
    void IThreadPoolWorkItem.Execute()
    {
        bool again = true;
        while (again)
        {
            _transport.RunWriter(_writeQueued ??= WriteQueued);
            Interlocked.Exchange(ref _flushScheduled, 0);
            again = !_dead && !Volatile.Read(ref _sendPending) && !_session.QueueIsEmpty && !MustWait()
                && Interlocked.Exchange(ref _flushScheduled, 1) == 0;
        }
    }

    /// <summary>Sends a ping, unless the last one is still unanswered. The heartbeat thread calls it.</summary>
    public void SendPing(long nowMs)
    {
        lock (_writeGate)
        {
            if (_dead || _pingDue || Volatile.Read(ref _pingSentAtMs) != 0)
            {
                return;
            }

            LastPingMs = nowMs;
            _pingDue = true;
            if (!_sendPending)
            {
                _out.Clear(KeepBytes);
                EncodeDuePing();
                Send();
            }
        }
    }

    private void WriteQueued()
    {
        lock (_writeGate)
        {
            while (TryWriteBatch())
            {
                // More may have been queued meanwhile.
            }
        }
    }

    private bool TryWriteBatch()
    {
        if (_dead || _sendPending)
        {
            return false;
        }

        _out.Clear(KeepBytes);
        EncodeDuePing();
        while (_out.Length < BatchBytes && TryNext(out Request? request))
        {
            Encode(request);
        }

        if (_out.Length == 0)
        {
            return false;
        }

        Send();
        return true;
    }

    private bool TryNext([NotNullWhen(true)] out Request? request) =>
        _preamble.TryDequeue(out request)
        || (IsDiscovered && (TryTakeGraceRequest(out request) || TryNextRepeat(out request)
            || (!MustWaitForRoom() && _session.TryDequeue(out request))));

    private void EncodeDuePing()
    {
        if (_pingDue)
        {
            // A server may require credentials before anything else.
            while (_preamble.TryPeek(out Request? next) && next is Request<AuthOperation, Nothing>)
            {
                Encode(_preamble.Dequeue());
            }

            _pingDue = false;
            // The heartbeat's time may be later, because tests move it ahead.
            Volatile.Write(ref _pingSentAtMs, Math.Max(HeartbeatThread.NowMs, LastPingMs));
            _out.WriteInt(2 * sizeof(int));
            _out.WriteInt(PingXid);
            _out.WriteInt((int)OpCode.Ping);
        }
    }

    private void Encode(Request request)
    {
        // A caller that no longer waits may have reused the request's data. So not even a numbered write is repeated.
        if (request.IsAnswered || !request.TrySend())
        {
            _session.Numbers.GiveUp(request.Number);
            request.End();
            return;
        }

        if (LacksExtensionFor(request.Code))
        {
            // ZooKeeper would close the connection.
            request.Fail(CoordException.For(CoordErrorCode.Unimplemented, request.CallerPath));
            return;
        }

        if (request.IsLinearizable && !Has(ServerExtensions.LinearizableReads))
        {
            Encode(new Request<SyncOperation, Nothing>(new("/", OnLoss.Drop)));
        }

        int start = _out.Length;
        request.Xid = _sent.NextXid(request.Code);
        _out.WriteInt(0);
        _out.WriteInt(request.Xid);
        WriteExtension(request);
        _out.WriteInt((int)request.Code);
        if (!request.TryWriteBody(_out, _armed.NeedsOneShot(request)))
        {
            _out.Truncate(start);
            _writes.TakeBack(request);
            return;
        }

        int length = _out.Length - start - sizeof(int);
        if (length > _session.Options.MaxRequestBytes)
        {
            _out.Truncate(start);
            _writes.TakeBack(request);
            request.Fail(new CoordException(
                CoordErrorCode.BadArguments, request.CallerPath,
                $"The request has {length} bytes, more than MaxRequestBytes allows"));
            return;
        }

        _out.PatchInt(start, length);
        _armed.NoteSent(request);
        _writes.NoteSent(request, length);
        request.Sends++;
        _sent.Add(request);
    }

    private void Send()
    {
        try
        {
            ValueTask sending = _transport.SendAsync(_out.WrittenMemory);
            if (sending.IsCompletedSuccessfully)
            {
                sending.GetAwaiter().GetResult();
                return;
            }

            _sendPending = true;
            _ = FinishSendAsync(sending);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            Abort($"sending failed: {e.Message}");
        }
    }

    // The buffer is full, because the server is slower than the client. Nothing else is written until the server has
    // taken the rest.
    private async Task FinishSendAsync(ValueTask sending)
    {
        try
        {
            await sending.ConfigureAwait(false);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            Abort($"sending failed: {e.Message}");
            return;
        }

        lock (_writeGate)
        {
            _sendPending = false;
        }

        ScheduleFlush();
    }
}
