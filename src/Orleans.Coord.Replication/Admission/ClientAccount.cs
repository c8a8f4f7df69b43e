namespace Orleans.Coord.Replication;

// See ClientBudgets.cs.
#pragma warning disable RS0030

/// <summary>What a <see cref="ClientAccount"/> tells its connection. Any thread may call, and must not wait.</summary>
internal interface IAccountOwner
{
    /// <summary><see cref="ClientAccount.MayRead"/> has returned false, and the connection should ask again.</summary>
    void Readable();

    /// <summary>The connection holds memory that others need, and must end at once. Its account is closed.</summary>
    void Evict(string reason);
}

/// <summary>The fixed window of one connection.</summary>
/// <param name="RequestBytes">While it has so many bytes of unexecuted requests, it is not read.</param>
/// <param name="Requests">The same, as a number of requests.</param>
/// <param name="ReplyBytes">While it has so many bytes of unsent output, its requests are not served.</param>
/// <param name="FreeBytes">What it may hold of each outside the budgets, so that small requests go on.</param>
internal readonly record struct ConnectionWindow(
    int RequestBytes, int Requests, int ReplyBytes, int FreeBytes = CoordLimits.FreeConnectionBytes);

/// <summary>
/// What one connection holds of the two <see cref="ClientBudgets"/>, and whether its client makes progress. The host
/// reports what it reads and sends. Any thread may call.
/// </summary>
internal sealed class ClientAccount(ClientBudgets budgets, IAccountOwner owner, ConnectionWindow window)
{
    /// <summary>What a request takes in memory besides its bytes.</summary>
    public const int BytesPerRequest = 128;

    // To make progress, a client must move this part of what it owes. Any fixed rate would let a trickle hold
    // megabytes for hours.
    private const int ProgressPart = 4;

    private readonly Lock _lock = new();
    private long _requestBytes;
    private int _requests;
    private long _replyBytes;

    // The room for a large request that is arriving, and its place in the queue while it waits for that room.
    private int _reserved;
    private LinkedListNode<(ClientAccount Account, int Bytes)>? _reservation;

    private bool _readerWaits;
    private bool _replicaWaits;
    private bool _isClosed;

    // The bytes that the client has taken or sent of what it owes, and the number that counts as its next progress.
    private long _moved;
    private (long Moved, long SinceMs) _goal;

    /// <summary>Its place among the open accounts.</summary>
    public LinkedListNode<ClientAccount> Place => field ??= new(this);

    /// <summary>Whether the client does not take its output at present. The host sets it.</summary>
    public bool IsSendBlocked { get; set; }

    /// <summary>The requests that are posted and not executed yet.</summary>
    public int Outstanding => Volatile.Read(ref _requests);

    /// <summary>How many requests may be posted together; at least one.</summary>
    public int Room => Math.Clamp(
        window.Requests - Outstanding, 1, budgets.AreRequestsShort ? window.FreeBytes / BytesPerRequest : int.MaxValue);

    /// <summary>What its requests take of their budget.</summary>
    public long CountedRequestBytes => _isClosed ? 0 : Math.Max(0, _requestBytes - window.FreeBytes) + _reserved;

    /// <summary>What its output takes of its budget.</summary>
    public long CountedReplyBytes => _isClosed ? 0 : Math.Max(0, _replyBytes - window.FreeBytes);

    /// <summary>Whether the connection is not read although its client does all that it should.</summary>
    public bool WaitsForMember => (_readerWaits || _reservation is not null) && !IsSendBlocked;

    /// <summary>
    /// Whether the replica must not serve the connection's requests now. If so, <see cref="HoldReplies"/> tells when
    /// that ends.
    /// </summary>
    public bool IsOutputFull
    {
        get
        {
            lock (_lock)
            {
                return _replicaWaits |= HasMuchOutput;
            }
        }
    }

    private bool HasMuchOutput => _replyBytes >= (budgets.Replies.IsShort ? window.FreeBytes : window.ReplyBytes);

    /// <summary>
    /// Whether the connection may read on. If not, its owner hears when to ask again, and not otherwise. One caller at
    /// a time.
    /// </summary>
    /// <param name="frameBytes">The size of a request that has arrived in part; 0 for none.</param>
    public bool MayRead(int frameBytes = 0)
    {
        lock (_lock)
        {
            if (_isClosed || _reserved > 0)
            {
                return true;
            }

            bool isShort = budgets.AreRequestsShort;
            bool isLarge = frameBytes > window.FreeBytes;
            // While the budget is short, a large request must not take room and then wait behind earlier ones.
            _readerWaits = isShort
                ? _requestBytes >= (isLarge ? 1 : window.FreeBytes)
                : _requestBytes >= window.RequestBytes || _requests >= window.Requests;
            if (_readerWaits && isShort)
            {
                budgets.CountWait();
            }

            if (_readerWaits || !isLarge)
            {
                return !_readerWaits;
            }

            _reservation = new((this, frameBytes));
            if (!budgets.TryReserve(_reservation))
            {
                return false;
            }

            (_reserved, _reservation) = (frameBytes, null);
            return true;
        }
    }

    /// <summary>The room for which <see cref="MayRead"/> has waited is taken for this account.</summary>
    public void Granted(int bytes)
    {
        lock (_lock)
        {
            if (_isClosed)
            {
                budgets.Requests.Add(-bytes);
                return;
            }

            (_reserved, _reservation) = (bytes, null);
        }

        owner.Readable();
    }

    /// <summary>The client has taken so many bytes of output, or has sent them of a large request.</summary>
    public void Moved(long bytes) => Interlocked.Add(ref _moved, bytes);

    /// <summary>Requests were posted to the replica. If room was reserved, the first one takes it.</summary>
    public void AddRequests(int bytes, int count)
    {
        bool hadReserved;
        lock (_lock)
        {
            hadReserved = _reserved > 0;
            ChangeRequests(bytes, count, reserved: 0);
        }

        if (hadReserved)
        {
            budgets.GrantWaiting();
        }
    }

    /// <summary>Requests were executed. A reader that waits goes on at half of the window, not at every step.</summary>
    public void RemoveRequests(int bytes, int count)
    {
        bool wakes;
        lock (_lock)
        {
            ChangeRequests(-bytes, -count, _reserved);
            wakes = _readerWaits && (budgets.AreRequestsShort
                ? _requests == 0
                : _requestBytes <= window.RequestBytes / 2 && _requests <= window.Requests / 2);
            _readerWaits &= !wakes;
        }

        budgets.GrantWaiting();
        if (wakes)
        {
            owner.Readable();
        }
    }

    /// <summary>
    /// Notes the memory that the connection's unsent output takes. Returns whether the host must call
    /// <see cref="ICoordFrontend.Drained"/>.
    /// </summary>
    public bool HoldReplies(long bytes)
    {
        lock (_lock)
        {
            long before = CountedReplyBytes;
            _replyBytes = bytes;
            budgets.Replies.Add(CountedReplyBytes - before);
            bool isDrained = _replicaWaits && !HasMuchOutput;
            _replicaWaits &= !isDrained;
            return isDrained;
        }
    }

    /// <summary>For how long the connection has waited for its client without progress. Only the sweep asks.</summary>
    public long StalledMs(long nowMs)
    {
        long moved = Volatile.Read(ref _moved);
        long owed = (IsSendBlocked ? Volatile.Read(ref _replyBytes) : 0) + _reserved;
        if (owed == 0 || moved >= _goal.Moved)
        {
            _goal = (moved + ((owed + ProgressPart - 1) / ProgressPart), nowMs);
        }

        return nowMs - _goal.SinceMs;
    }

    /// <summary>Closes the account, and ends its connection.</summary>
    public void Evict(string reason)
    {
        Close();
        owner.Evict(reason);
    }

    /// <summary>Gives all room back, because the connection is over. A reader that waits goes on.</summary>
    public void Close()
    {
        LinkedListNode<(ClientAccount Account, int Bytes)>? reservation;
        bool wakes;
        lock (_lock)
        {
            if (_isClosed)
            {
                return;
            }

            budgets.Requests.Add(-CountedRequestBytes);
            budgets.Replies.Add(-CountedReplyBytes);
            (reservation, wakes) = (_reservation, _readerWaits || _reservation is not null);
            (_isClosed, _readerWaits, _reservation) = (true, false, null);
        }

        budgets.Forget(this, reservation);
        if (wakes)
        {
            owner.Readable();
        }
    }

    private void ChangeRequests(int bytes, int count, int reserved)
    {
        long before = CountedRequestBytes;
        _requestBytes += bytes + ((long)count * BytesPerRequest);
        (_requests, _reserved) = (_requests + count, reserved);
        Invariant.Check(_requestBytes >= 0 && _requests >= 0);
        budgets.Requests.Add(CountedRequestBytes - before);
        budgets.AddOutstanding(count);
    }
}
