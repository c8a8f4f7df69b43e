using System.Net;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication;

// See ClientBudgets.cs.
#pragma warning disable RS0030

/// <summary>
/// The way into a replica for a caller in its process. Whole frames go in, and what the replica's turns write goes to
/// an <see cref="IOutputSink"/>. Any thread may call.
/// </summary>
/// <param name="frontend">The replica's mailbox.</param>
/// <param name="budgets">Its budgets, with which the connection has an account as a socket has.</param>
/// <param name="output">Takes the replies and events.</param>
internal class LocalConnection(ICoordFrontend frontend, ClientBudgets budgets, IOutputSink output)
    : IClientConnection, ITurnOutput, IAccountOwner
{
    private const int KeptBufferBytes = 1 << 10;

    // Grain calls take longer than a socket's round trip, and their client confirms its output only after each
    // 256 KiB (SessionOutput.ConfirmBytes).
    private static readonly ConnectionWindow _window = new(
        RequestBytes: 4 << 20, Requests: int.MaxValue, ReplyBytes: 4 << 20, FreeBytes: 256 << 10);

    private readonly Lock _lock = new();
    private long _unreadBytes;
    private bool _flushAsked;
    private bool _closed;

    /// <summary>By default none, so that no entry of scheme <c>ip</c> matches the caller.</summary>
    public IPEndPoint RemoteEndPoint { get; init; } = new(IPAddress.None, 0);

    public IReadOnlyList<(string Scheme, string Id)> TransportIdentities { get; init; } = [];

    public object Origin { get => field ?? RemoteEndPoint.Address; set; }

    /// <inheritdoc cref="IClientConnection.IsOfSilo"/>
    public bool IsOfSilo { get; set; }

    bool IClientConnection.IsOfSilo => IsOfSilo;

    bool IClientConnection.SeesClientClose => SeesClientClose;

    bool IClientConnection.IsClosedByClient => IsClosedByClient;

    public JuteWriter Output { get; protected init; } = new();

    public bool IsOutputFull => Account.IsOutputFull;

    public object? Attachment { get; set; }

    /// <summary>Whether the replica accepts no more requests.</summary>
    public bool IsClosed => Volatile.Read(ref _closed);

    /// <summary>Whether the budget for requests is used up, and this connection has more than its window.</summary>
    public bool IsOverBudget =>
        budgets.Requests.Bytes >= budgets.Requests.Limit && Account.CountedRequestBytes > _window.RequestBytes;

    /// <inheritdoc cref="IClientConnection.SeesClientClose"/>
    protected bool SeesClientClose { get; set; }

    /// <inheritdoc cref="IClientConnection.IsClosedByClient"/>
    protected bool IsClosedByClient { get; set; }

    /// <summary>Opened at its first use, so that a grain that never becomes active leaves none behind.</summary>
    protected ClientAccount Account
    {
        get
        {
            lock (_lock)
            {
                return field ??= budgets.Open(this, _window);
            }
        }
    }

    /// <summary>Asks for a session.</summary>
    public virtual void Connect(ConnectRequest request)
    {
        if (!IsClosed)
        {
            Run(() => frontend.Connect(this, request));
        }
    }

    /// <summary>Posts whole frames.</summary>
    /// <param name="frames">The frames.</param>
    /// <param name="count">How many they are.</param>
    /// <param name="extraBytes">What the caller keeps besides them until they are answered.</param>
    public void Post(ReadOnlyMemory<byte> frames, int count = 1, int extraBytes = 0)
    {
        var batch = new Batch(Account, frames, frames.Length + extraBytes, count);
        Account.AddRequests(frames.Length + extraBytes, count);
        Run(() => frontend.Receive(this, batch));
    }

    /// <summary>The sink's <see cref="IOutputSink.UnreadBytes"/> have changed.</summary>
    public void CountOutput()
    {
        bool isDrained = false;
        lock (_lock)
        {
            if (output.UnreadBytes is var bytes && bytes != _unreadBytes)
            {
                Account.Moved(Math.Max(0, _unreadBytes - bytes));
                Account.IsSendBlocked = bytes >= _window.FreeBytes;
                (isDrained, _unreadBytes) = (Account.HoldReplies(bytes), bytes);
            }
        }

        if (isDrained)
        {
            Drained();
        }
    }

    /// <summary>Ends the connection at once, and tells the replica that the client is gone.</summary>
    public void Abort()
    {
        Volatile.Write(ref _closed, true);
        Run(() => frontend.Disconnected(this));
        End();
    }

    public void FlushAfterTurn()
    {
        if (!_flushAsked)
        {
            _flushAsked = true;
            frontend.FlushLater(this);
        }
    }

    public void Close(string reason)
    {
        Volatile.Write(ref _closed, true);
        FlushAfterTurn();
    }

    public virtual void Close(string reason, ClosingKind kind) => Close(reason);

    public virtual void Refused(string reason)
    {
        // The caller gets the error.
    }

    public void EndTurn()
    {
        _flushAsked = false;
        if (Output.Length > 0)
        {
            output.Add(Output.Written);
            Output.Clear(KeptBufferBytes);
            CountOutput();
            if (WaitsForRoom && !IsOutputFull)
            {
                // The client hears answers, so it trusts its session. But it cannot send a ping until there is room.
                Drained();
            }
        }

        if (IsClosed)
        {
            End();
        }
    }

    // The sink has the output already; there is no socket to write to.
    public void Flush()
    {
    }

    public virtual void Readable()
    {
        // Only a caller that waits for room needs to know.
    }

    public virtual void Evict(string reason)
    {
        Abort();
        output.Drop();
    }

    /// <summary>Whether the caller has more to post, and waits for <see cref="Readable"/>.</summary>
    protected virtual bool WaitsForRoom => false;

    /// <summary>Posts to the mailbox, which may run a turn on this thread.</summary>
    protected virtual void Run(Action post) => post();

    /// <summary>The connection is over. This may be called again.</summary>
    protected virtual void End()
    {
        output.End();
        Account.Close();
    }

    // Tells the replica that the output is not full. That keeps the session alive.
    private void Drained() => Run(() => frontend.Drained(this));

    private sealed class Batch(ClientAccount account, ReadOnlyMemory<byte> frames, int bytes, int count) : ClientFrames
    {
        public override ReadOnlyMemory<byte> Bytes => frames;

        public override void Release() => account.RemoveRequests(bytes, count);
    }
}
