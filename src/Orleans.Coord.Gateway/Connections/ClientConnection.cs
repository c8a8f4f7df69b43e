using System.Buffers.Binary;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway;

/// <summary>
/// One client's connection. Three parties use it: its read loop (in this file), the replica's turns
/// (<c>ClientConnection.Output.cs</c>), and the gateway's sweep, which checks time-outs.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle, so it holds no resource.")]
internal sealed partial class ClientConnection : IClientConnection, ITurnOutput, IOutputOwner, IAccountOwner
{
    // A handshake is 28 bytes plus the password. A client that announces much more speaks another protocol.
    private const int MinHandshakeBytes = 28;

    // This is more than one read of small requests brings. A larger single frame is a batch of its own.
    private const int MaxBatchBytes = 64 * 1024;

    // What a connection keeps for its next request. With TLS, it cannot take the rest of a burst without waiting.
    private const int IdleBytes = 256;
    private const int IdleTlsBytes = 4 * 1024;

    private const int BurstBytes = 16 * 1024;
    private const int ReadsInARow = 16;
    private const int BytesInARow = 32 * 1024;

    private readonly GatewayContext _gateway;
    private readonly ClientWire _wire;
    private readonly Admission _admission;
    private readonly ClientAccount _account;
    private readonly InputBuffer _input;
    private readonly OutputChannel _output;

    // The read loop waits here while the account has no room, and TCP makes the client wait.
    private readonly SemaphoreSlim _readable = new(0);

    private readonly TaskCompletionSource _lastByteSent = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // When the sweep must end the connection, by Environment.TickCount64. Never, once the client has sent its connect
    // request.
    private long _deadline;

    public ClientConnection(GatewayContext gateway, ClientWire wire, IPEndPoint client, Admission admission)
    {
        _gateway = gateway;
        _admission = admission;
        _wire = wire;
        _input = new InputBuffer(IsSecure ? IdleTlsBytes : IdleBytes) { SavesMemory = gateway.Options.SavesMemory };
        RemoteEndPoint = client;
        _account = gateway.Budgets.Open(this, gateway.Window);
        _output = new OutputChannel(this, wire, gateway.Pools, _account);
        _deadline = Environment.TickCount64 + (long)gateway.Options.HandshakeTimeout.TotalMilliseconds;
    }

    /// <inheritdoc/>
    public IPEndPoint RemoteEndPoint { get; }

    /// <summary>Whether another silo has accepted it, and passes its bytes on.</summary>
    public bool IsCarried => _wire is StreamWire;

    /// <summary>What the client has asked for instead of a session. The wire is then still open.</summary>
    public NamespaceRequest? Namespace { get; private set; }

    /// <summary>Whether the client speaks TLS.</summary>
    public bool IsSecure => _wire is TlsWire;

    /// <inheritdoc/>
    public IReadOnlyList<(string Scheme, string Id)> TransportIdentities => _wire.Identities;

    /// <summary>Requests that the client waits for.</summary>
    public int Outstanding => _account.Outstanding;

    /// <summary>What <c>cons</c> shows about this connection.</summary>
    public ConnectionStatistics Statistics { get; } = new();

    /// <summary>When the connection ends if nothing more is heard from the client, as <c>dump</c> lists it.</summary>
    public DateTimeOffset ExpiresAt => Statistics.SessionId == 0
        ? Statistics.Established + _gateway.Options.HandshakeTimeout
        : DateTimeOffset.UtcNow.AddMilliseconds(
            Statistics.TimeoutMs - (Environment.TickCount64 - Statistics.LastResponseMs));

    private int NextLength => BinaryPrimitives.ReadInt32BigEndian(_input.Bytes);

    /// <summary>Serves the client until either side ends it. Never throws.</summary>
    public async Task RunAsync()
    {
        bool connected = false;
        try
        {
            connected = await ReadHandshakeAsync();
            if (connected)
            {
                await ReadFramesAsync();
            }

            if (_isClosing)
            {
                // The client may have closed its half already. It still gets the rest.
                await _lastByteSent.Task;
            }
        }
        catch (Exception exception) when (exception is IOException or SocketException or ObjectDisposedException
            or OperationCanceledException)
        {
            _gateway.Log.Ended(RemoteEndPoint, exception.Message);
            NoteEnd(exception);
        }
        catch (Exception exception)
        {
            // An error of one connection must not harm the others.
            _gateway.Log.Fault(RemoteEndPoint, exception);
        }

        _account.Close();
        _output.Kill();
        // The replica may refer to this connection for a while, but no limit counts it any more.
        _input.Skip(_input.Length);
        _input.Shrink();
        if (connected)
        {
            _gateway.Frontend.Disconnected(this);
        }
    }

    /// <summary>Notes that the replica has executed some of the requests. Called in its turn.</summary>
    public void Executed(FrameScan scan, long receivedAt, bool hadWrites)
    {
        long now = Stopwatch.GetTimestamp();
        (hadWrites ? _gateway.Counters.Updates : _gateway.Counters.Reads).Add(now - receivedAt, scan.Frames);
        _gateway.Counters.Latency.Add(now - receivedAt, scan.Frames);
        Statistics.NoteExecuted(now, now - receivedAt, scan.Frames);
        _account.RemoveRequests(scan.Bytes, scan.Frames);
    }

    /// <summary>Ends the connection if its time is up. Called by the sweep.</summary>
    public void EnforceDeadline(long now)
    {
        if (now >= Volatile.Read(ref _deadline))
        {
            Volatile.Write(ref _deadline, long.MaxValue);
            if (_isClosing)
            {
                _gateway.Log.Ended(RemoteEndPoint, "closed by the silo, because the client left its end open");
                Stop();
            }
            else
            {
                _gateway.Counters.ConnectionsSilent.Add();
                Abort("it did not send a whole first frame in time");
            }
        }
    }

    /// <summary>Ends the connection at once, without sending what is left.</summary>
    public void Abort(string reason)
    {
        Malformed(reason);
        Stop();
    }

    /// <summary>Does the same without logging it.</summary>
    public void Stop()
    {
        _output.Kill();
        _account.Close();
        _ = _admission.Eviction.CancelAsync();
        _wire.Abort();
        _lastByteSent.TrySetResult();
    }

    private async ValueTask<bool> ReadHandshakeAsync()
    {
        const int Prefix = FrameDecoder.PrefixBytes;
        if (await FillAsync(Prefix))
        {
            int length = NextLength;
            if (FourLetterWord.Find(length) is { } word)
            {
                await FillAsync(Prefix + FourLetterWord.ArgumentBytes(word));
                await AnswerAsync(word, FourLetterWord.ReadArgument(word, _input.Bytes[Prefix..]));
                return false;
            }

            if (length == NamespaceRequest.Word)
            {
                _input.Skip(Prefix);
                await ReadNamespaceAsync();
                return false;
            }

            if (!FrameDecoder.IsAllowed(length, MinHandshakeBytes, CoordLimits.MaxConnectBytes))
            {
                NoConnectRequest(length);
                return false;
            }

            if (await FillAsync(Prefix + length))
            {
                byte[] body = _input.Bytes.Slice(Prefix, length).ToArray();
                _input.Skip(Prefix + length);
                return Connect(body);
            }
        }

        if (_input.Length > 0)
        {
            Malformed("it ended within its first frame");
        }

        return false;
    }

    private async ValueTask ReadNamespaceAsync()
    {
        const int Prefix = FrameDecoder.PrefixBytes;
        // Further bytes would be lost with this object's buffer, so the client must wait for the answer.
        if (await FillAsync(Prefix) && NextLength is > 0 and <= NamespaceRequest.MaxBytes and int length
            && await FillAsync(Prefix + length) && _input.Length == Prefix + length)
        {
            Namespace = NamespaceRequest.TryRead(_input.Bytes[Prefix..]);
        }

        if (Namespace is null)
        {
            Malformed("its request for a namespace is not valid, or it did not wait for the answer");
        }
    }

    // Returns false if the input ends before it has so many bytes.
    private async ValueTask<bool> FillAsync(int length)
    {
        while (_input.Length < length && await _wire.ReceiveAsync(_input.Room()) is > 0 and int count)
        {
            _input.Add(count);
        }

        return _input.Length >= length;
    }

    // There is no session and no turn, so the output belongs to this loop.
    private async ValueTask AnswerAsync(string word, long argument)
    {
        Statistics.NoteFirstFrame();
        _gateway.Counters.AddReceived(1, FrameDecoder.PrefixBytes);
        Volatile.Write(ref _deadline, long.MaxValue);
        string answer = await _gateway.Words.AnswerAsync(word, argument, this, _admission.Eviction.Token);
        _gateway.Log.Word(RemoteEndPoint, word);
        _output.Turn.WriteRaw(Encoding.UTF8.GetBytes(answer));
        // A long answer stays here until the client reads it, so that MaxUnsentBytes counts it.
        _wire.LimitQueues(connections: 0);
        bool isLong = _output.Turn.Length > KernelQueue.MaxBytes;
        StartClosing(isLong ? _gateway.Options.DrainTimeout : _gateway.Options.CloseTimeout);
        _output.EndTurn(last: true);
        _output.Flush();
        await ReadFramesAsync();
    }

    private bool Connect(byte[] body)
    {
        if (KeeperHandshake.Refuse(body) is { } reason)
        {
            _gateway.Log.Mismatch(RemoteEndPoint, reason);
            return false;
        }

        ConnectRequest? request = ConnectRequest.TryRead(body);
        if (request is null)
        {
            Malformed("its first frame is not a connect request");
            return false;
        }

        if (!_gateway.NewSessions.TryTake(RemoteEndPoint.Address))
        {
            _gateway.Counters.ConnectionsRefused.Add();
            _gateway.Log.Refused(RemoteEndPoint, "it would exceed the limit on new connections per second");
            return false;
        }

        Volatile.Write(ref _deadline, long.MaxValue);
        Statistics.NoteFirstFrame();
        _wire.LimitQueues(_gateway.Connections.Count);
        _gateway.Connections.Spoke(_admission);
        _gateway.Counters.AddReceived(1, body.Length + FrameDecoder.PrefixBytes);
        _gateway.Counters.ConnectRequests.Add();
        _gateway.Counters.Returns.Add(request.SessionId != 0 ? 1 : 0);
        _gateway.Frontend.Connect(this, request);
        return true;
    }

    private async ValueTask ReadFramesAsync()
    {
        for (int reads = 0, bytes = 0; ;)
        {
            if (!TryPost(out bool hasPosted, out int unfinished))
            {
                return;
            }

            _input.Shrink();
            while ((hasPosted || unfinished > 0) && !_isClosing && !_account.MayRead(unfinished))
            {
                await _readable.WaitAsync();
            }

            if (hasPosted)
            {
                continue;
            }

            // This thread may poll other clients' sockets too. They wait neither for a flood nor for a long copy.
            if (reads >= ReadsInARow || bytes >= BytesInARow || (_input.IsFull && _input.Length >= BytesInARow))
            {
                (reads, bytes) = (0, 0);
                await Task.Yield();
            }

            ValueTask<int> read = _wire.ReceiveAsync(_input.Room());
            (reads, bytes) = read.IsCompleted ? (reads + 1, bytes) : (0, 0);
            int count = await read;
            bytes += count;
            if (count == 0)
            {
                EndOfInput();
                return;
            }

            _input.Add(count);
            if (unfinished > CoordLimits.FreeConnectionBytes)
            {
                _account.Moved(count);
            }

            if (_input.IsFull && _input.Length < BurstBytes && _wire is SocketWire plain
                && !_gateway.Budgets.AreRequestsShort)
            {
                // Requests that were sent together share a turn, and a sync of the log.
                _input.Add(plain.ReceiveArrived(_input.Room(BurstBytes).Span));
            }
        }
    }

    // Posts the whole frames at the start of the input as one batch, as many as there is room for. If the first one has
    // arrived only in part, tells its size instead. Returns false if the connection must end.
    private bool TryPost(out bool hasPosted, out int unfinished)
    {
        (hasPosted, unfinished) = (false, 0);
        _input.Skip(_isClosing ? _input.Length : 0);
        if (_input.Length < FrameDecoder.PrefixBytes)
        {
            return true;
        }

        (int max, int length) = (_gateway.Options.MaxFrameBytes, NextLength);
        if (!FrameDecoder.IsAllowed(length, FrameDecoder.MinRequestBytes, max))
        {
            return BadLength(length);
        }

        int needed = FrameDecoder.PrefixBytes + length;
        if (_input.Length < needed)
        {
            unfinished = needed;
            return true;
        }

        int most = Math.Min(_input.Length, Math.Max(needed, MaxBatchBytes));
        FrameScan scan = FrameDecoder.Scan(_input.Bytes[..most], FrameDecoder.MinRequestBytes, max, _account.Room);
        FrameBatch batch = _gateway.Pools.RentBatch();
        batch.Load(_input, scan);
        _gateway.Counters.AddReceived(scan.Frames, scan.Bytes);
        Statistics.NoteReceived(scan.Frames, batch.FrameAt(scan.LastFrame));
        _account.AddRequests(scan.Bytes, scan.Frames);
        batch.Post(this);
        _gateway.Frontend.Receive(this, batch);
        hasPosted = true;
        return scan.BadLength is not { } bad || BadLength(bad);
    }

    private bool BadLength(int length)
    {
        Malformed(
            $"it sent a frame of length {length}; " +
            $"{FrameDecoder.MinRequestBytes} to {_gateway.Options.MaxFrameBytes - 1} are allowed");
        return false;
    }

    private void NoConnectRequest(int length)
    {
        // The start of TLS's hello, recognised by its first byte and its version.
        const int HelloStart = 0x1603;
        if (length >>> 16 == HelloStart)
        {
            _gateway.Counters.ConnectionsMalformed.Add();
            _gateway.Log.WithTls(RemoteEndPoint);
            return;
        }

        Malformed($"its first frame has a length of {length}, so it is not a connect request");
    }

    private void EndOfInput()
    {
        NoteEnd(error: null);
        if (_input.Length > 0)
        {
            Malformed($"it ended within a frame, after {_input.Length} bytes of it");
        }
        else
        {
            _gateway.Log.Ended(RemoteEndPoint, "closed by the client");
        }
    }

    private void Malformed(string reason)
    {
        _gateway.Counters.ConnectionsMalformed.Add();
        _gateway.Log.Malformed(RemoteEndPoint, reason);
    }
}
