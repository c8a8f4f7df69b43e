namespace Orleans.Coord.Replication;

// The host's threads read and write sockets while a turn runs, so these counters cannot wait for one. They start no
// thread and read no clock, and the simulator runs them on its single thread.
#pragma warning disable RS0030

/// <summary>Bytes that all clients of a member hold together. Any thread may use it.</summary>
/// <param name="size">The size of the budget; 0 for no limit.</param>
/// <param name="lender">
/// For a member of a namespace, the silo's budget. It lends at most half, to all members together. So the default
/// tree always has the other half, and a namespace has what the others leave, up to its own size.
/// </param>
internal sealed class ByteBudget(long size, ByteBudget? lender = null)
{
    // A member has this much whatever the others hold, so that their clients cannot stop its entries.
    private const long LeastBytes = 256 << 10;

    private readonly Lock _lock = new();
    private readonly long _size = size > 0 ? size : long.MaxValue;
    private long _bytes;
    private long _lent;
    private long _borrowed;
    private bool _isRepaid;

    /// <summary>What may be held at present.</summary>
    public long Limit => lender is null
        ? Math.Max(_size / 2, _size - Volatile.Read(ref _lent))
        : Math.Min(_size, Math.Max(LeastBytes, lender.Unlent + Bytes));

    /// <summary>What is held.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Whether half of it is held. A connection then gets only what its account has for free.</summary>
    public bool IsShort => Bytes >= Limit / 2;

    private long Unlent => Math.Min(_size / 2, _size - Bytes) - Volatile.Read(ref _lent);

    /// <summary>Takes bytes, or gives them back.</summary>
    public void Add(long bytes)
    {
        if (bytes == 0)
        {
            return;
        }

        Invariant.Check(Interlocked.Add(ref _bytes, bytes) >= 0);
        if (lender is not null)
        {
            Borrow(bytes, isLast: false);
        }
    }

    /// <summary>The member has stopped. Its lender gets back what its unfinished replies may still hold.</summary>
    public void Repay() => Borrow(0, isLast: true);

    private void Borrow(long bytes, bool isLast)
    {
        lock (_lock)
        {
            if (lender is not null && !_isRepaid)
            {
                Interlocked.Add(ref lender._lent, isLast ? -_borrowed : bytes);
                (_borrowed, _isRepaid) = (_borrowed + bytes, isLast);
            }
        }
    }
}

/// <summary>
/// The two budgets of a member: for requests that are not executed yet, and for replies and events that are not sent
/// yet. Each connection has a <see cref="ClientAccount"/> here, whether it is a socket or a grain. Any thread may use
/// it.
/// </summary>
/// <param name="requestBytes">The size of the budget for requests.</param>
/// <param name="replyBytes">The size of the budget for replies; 0 for no limit.</param>
/// <param name="maxRequests">The number of requests at which their budget counts as short; 0 for no limit.</param>
/// <param name="silo">For a member of a namespace, the budgets from which it borrows.</param>
internal sealed class ClientBudgets(long requestBytes, long replyBytes, int maxRequests = 0, ClientBudgets? silo = null)
{
    private readonly Lock _lock = new();
    private readonly LinkedList<ClientAccount> _accounts = [];

    // Connections whose next request is large and has found no room, the oldest first.
    private readonly LinkedList<(ClientAccount Account, int Bytes)> _waiting = [];
    private int _waitingCount;
    private int _outstanding;
    private long _waits;
    private long _closedForRequests;

    /// <summary>The budget for requests.</summary>
    public ByteBudget Requests { get; } = new(requestBytes, silo?.Requests);

    /// <summary>The budget for replies and events.</summary>
    public ByteBudget Replies { get; } = new(replyBytes, silo?.Replies);

    /// <summary>See <see cref="CoordLimits.MaxStallMs"/>. Tests set less.</summary>
    public int PatienceMs { get; init; } = CoordLimits.MaxStallMs;

    /// <summary>The requests of all connections that are not executed yet.</summary>
    public int Outstanding => Volatile.Read(ref _outstanding);

    /// <summary>How often a connection was not read because the budget for requests was short.</summary>
    public long Waits => Volatile.Read(ref _waits);

    /// <summary>How many connections were closed because they kept the budget for requests short.</summary>
    public long ClosedForRequests => Volatile.Read(ref _closedForRequests);

    /// <summary>Whether connections may read ahead only what their accounts have for free.</summary>
    public bool AreRequestsShort => Requests.IsShort || (maxRequests > 0 && Outstanding >= maxRequests);

    /// <summary>Opens a connection's account. The caller must close it.</summary>
    public ClientAccount Open(IAccountOwner owner, ConnectionWindow window)
    {
        var account = new ClientAccount(this, owner, window);
        lock (_lock)
        {
            _accounts.AddLast(account.Place);
        }

        return account;
    }

    /// <summary>
    /// While a budget is short, closes the largest holders that have made no progress for <see cref="PatienceMs"/>.
    /// One thread at a time calls this, several times a second.
    /// </summary>
    /// <param name="nowMs">The time.</param>
    /// <param name="isUrgent">Whether a full budget for replies cannot wait for any client.</param>
    public void Sweep(long nowMs, bool isUrgent = false)
    {
        if (!Requests.IsShort && !Replies.IsShort)
        {
            return;
        }

        ClientAccount[] all;
        lock (_lock)
        {
            all = [.. _accounts];
        }

        ClientAccount[] stalled = Array.FindAll(all, account => account.StalledMs(nowMs) >= PatienceMs);
        string unread = $"it left replies unread, and all clients together left more than {Replies.Limit / 2} bytes "
            + "(half of Coord:MaxUnsentBytes)";
        CloseLargest(stalled, static account => account.CountedReplyBytes, () => Replies.IsShort, unread);
        CloseLargest(
            isUrgent ? Array.FindAll(all, static account => account.IsSendBlocked) : [],
            static account => account.CountedReplyBytes, () => Replies.Bytes >= Replies.Limit, unread);
        _closedForRequests += CloseLargest(
            stalled, static account => account.CountedRequestBytes, () => Requests.IsShort,
            "it left a request unfinished or its replies unread, and others need the memory of its requests "
            + "(Coord:MaxLargeRequestsBytes)");
    }

    /// <summary>Counts requests that an account has posted, or that were executed.</summary>
    public void AddOutstanding(int requests) => Interlocked.Add(ref _outstanding, requests);

    /// <summary>Counts a connection that is not read because the budget is short.</summary>
    public void CountWait() => Interlocked.Increment(ref _waits);

    /// <summary>
    /// Takes room for a large request. If this returns false, the account gets it later, through
    /// <see cref="ClientAccount.Granted"/>.
    /// </summary>
    public bool TryReserve(LinkedListNode<(ClientAccount Account, int Bytes)> request)
    {
        lock (_lock)
        {
            // Announced before the check, so that a thread that makes room meanwhile looks at the queue.
            Interlocked.Exchange(ref _waitingCount, _waiting.Count + 1);
            if (_waiting.Count == 0 && TryTake(request.Value.Bytes))
            {
                Volatile.Write(ref _waitingCount, 0);
                return true;
            }

            _waiting.AddLast(request);
        }

        CountWait();
        return false;
    }

    /// <summary>Gives room to the large requests that wait for it. Call it without holding an account's lock.</summary>
    public void GrantWaiting()
    {
        while (Volatile.Read(ref _waitingCount) > 0)
        {
            (ClientAccount Account, int Bytes) next;
            lock (_lock)
            {
                if (_waiting.First is not { } first || !TryTake(first.Value.Bytes))
                {
                    return;
                }

                next = first.Value;
                _waiting.RemoveFirst();
                Volatile.Write(ref _waitingCount, _waiting.Count);
            }

            next.Account.Granted(next.Bytes);
        }
    }

    /// <summary>Forgets a closed account, and the request for which it may be waiting.</summary>
    public void Forget(ClientAccount account, LinkedListNode<(ClientAccount Account, int Bytes)>? request)
    {
        lock (_lock)
        {
            _accounts.Remove(account.Place);
            request?.List?.Remove(request);
            Volatile.Write(ref _waitingCount, _waiting.Count);
        }

        GrantWaiting();
    }

    // Nobody is closed while the budget is not short. So a request must fit then, however large it is.
    private bool TryTake(int bytes)
    {
        bool fits = !Requests.IsShort || Requests.Bytes + bytes <= Requests.Limit;
        Requests.Add(fits ? bytes : 0);
        return fits;
    }

    private static int CloseLargest(
        ClientAccount[] candidates, Func<ClientAccount, long> bytesOf, Func<bool> needsRoom, string reason)
    {
        int closed = 0;
        foreach (ClientAccount account in needsRoom() ? candidates.OrderByDescending(bytesOf).ToArray() : [])
        {
            if (needsRoom() && bytesOf(account) > 0)
            {
                account.Evict(reason);
                closed++;
            }
        }

        return closed;
    }
}
