using System.Security.Cryptography;
using Orleans.Coord.Grains.Sessions;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Grains.Znodes;

/// <summary>
/// The sessions of this silo's znode grains, a few for each kind of caller. All callers without credentials share them.
/// Each set of credentials has sessions of its own, which authenticate like any client. Callers that make no call for
/// two minutes are forgotten.
/// </summary>
internal sealed class CallerSessions : IDisposable
{
    private const int MaxSchemeChars = 64;
    private const int MaxSecretBytes = CoordLimits.MaxCallSecretBytes;
    private const long MinIdleMs = 1_000;
    private const long MaxIdleMs = 120_000;
    private static readonly TimeSpan _sweep = TimeSpan.FromSeconds(30);

    private readonly Lock _lock = new();
    private readonly Dictionary<string, CallerSession> _callers = [];
    private readonly LocalReplicas _replicas;
    private readonly CallerSession _anonymous;
    private readonly Timer _sweeper;
    private bool _disposed;

    public CallerSessions(LocalReplicas replicas)
    {
        _replicas = replicas;
        Ends = new SessionEnds(replicas);
        _anonymous = new CallerSession(replicas, []);
        _sweeper = new Timer(_ => Sweep(), null, _sweep, _sweep);
    }

    /// <summary>Has the replica that these sessions use.</summary>
    public LocalReplicas Replicas => _replicas;

    /// <summary>Waits for the end of any session of that replica.</summary>
    public SessionEnds Ends { get; }

    /// <summary>How many callers with credentials there are.</summary>
    public int Count => _callers.Count;

    /// <summary>The credentials of the present grain call; empty if the caller is anonymous.</summary>
    /// <exception cref="ZnodeException">They are not valid credentials.</exception>
    public static CallerCredential[] Shown() =>
        RequestContext.Get(CallerCredentials.ContextKey) is { } shown ? Check(shown) : [];

    /// <summary>The sessions for the present grain call, until the lease is disposed.</summary>
    /// <exception cref="ZnodeException">The credentials are not valid, or there are too many callers.</exception>
    public CallerLease Lease() => Lease(Shown());

    /// <inheritdoc cref="Lease()"/>
    public CallerLease Lease(CallerCredential[] credentials)
    {
        if (credentials.Length == 0)
        {
            return new CallerLease(_anonymous);
        }

        string key = KeyOf(credentials);
        CallerSession? gone = null;
        try
        {
            lock (_lock)
            {
                ObjectDisposedException.ThrowIf(_disposed, this);
                if (!_callers.TryGetValue(key, out CallerSession? caller))
                {
                    gone = _callers.Count < CoordLimits.MaxGrainCallers ? null : TakeIdle();
                    _callers.Add(key, caller = new CallerSession(_replicas, credentials));
                }

                caller.Users++;
                return new CallerLease(caller, this);
            }
        }
        finally
        {
            gone?.Dispose();
        }
    }

    public void Dispose()
    {
        CallerSession[] all;
        lock (_lock)
        {
            _disposed = true;
            all = [_anonymous, .. _callers.Values];
            _callers.Clear();
        }

        _sweeper.Dispose();
        Array.ForEach(all, caller => caller.Dispose());
    }

    internal void Return(CallerSession caller)
    {
        lock (_lock)
        {
            caller.Users--;
            caller.UsedMs = Environment.TickCount64;
        }
    }

    private static CallerCredential[] Check(object shown)
    {
        bool isValid = shown is CallerCredential[] { Length: <= CallerCredentials.MaxCount } credentials
            && credentials.All(credential => credential is { Scheme.Length: <= MaxSchemeChars }
                && credential.Secret is { Length: <= MaxSecretBytes });
        return isValid
            ? (CallerCredential[])shown
            : throw new ZnodeException(
                CoordErrorCode.BadArguments,
                CallerCredentials.ContextKey,
                $"the request context does not have an array of at most {CallerCredentials.MaxCount} credentials, each "
                + $"with a scheme of at most {MaxSchemeChars} characters and a secret of at most {MaxSecretBytes} "
                + "bytes");
    }

    private static string KeyOf(CallerCredential[] credentials)
    {
        var writer = new JuteWriter();
        foreach (CallerCredential credential in credentials)
        {
            writer.WriteString(credential.Scheme);
            writer.WriteBuffer(credential.Secret);
        }

        return Convert.ToBase64String(SHA256.HashData(writer.Written));
    }

    private CallerSession TakeIdle()
    {
        long now = Environment.TickCount64;
        List<KeyValuePair<string, CallerSession>> idle =
            [.. _callers.Where(caller => caller.Value.Users == 0 && now - caller.Value.UsedMs >= MinIdleMs)];
        if (idle.Count == 0)
        {
            _replicas.Refusals.Add("too many callers with different credentials use this silo");
            throw new ZnodeException(
                CoordErrorCode.ThrottledOp,
                CallerCredentials.ContextKey,
                $"this silo already has {CoordLimits.MaxGrainCallers} callers with different credentials; try again");
        }

        KeyValuePair<string, CallerSession> longest = idle.MinBy(static caller => caller.Value.UsedMs);
        _callers.Remove(longest.Key);
        return longest.Value;
    }

    private void Sweep()
    {
        List<CallerSession> gone = [];
        lock (_lock)
        {
            long now = Environment.TickCount64;
            foreach ((string key, CallerSession caller) in _callers)
            {
                if (caller.Users == 0 && now - caller.UsedMs >= MaxIdleMs)
                {
                    _callers.Remove(key);
                    gone.Add(caller);
                }
            }
        }

        gone.ForEach(caller => caller.Dispose());
    }
}

/// <summary>
/// One caller's sessions, each opened at its first use. A session answers in order. So reads and writes have their own,
/// because a write behind a barrier would wait for it. So do long requests, because short ones would wait for them.
/// </summary>
internal sealed class CallerSession(LocalReplicas replicas, CallerCredential[] credentials) : IDisposable
{
    /// <summary>For reads.</summary>
    public SiloSession Reads { get; } = new(replicas, credentials);

    /// <summary>For watches, and the history that their streams read.</summary>
    public SiloSession Watches { get; } = new(replicas, credentials);

    /// <summary>For writes.</summary>
    public SiloSession Writes { get; } = new(replicas, credentials);

    /// <summary>For lists and small batches of reads.</summary>
    public SiloSession LongReads { get; } = new(replicas, credentials);

    /// <summary>For large batches of reads. Each of them may repeat a long list many times.</summary>
    public SiloSession BulkReads { get; } = new(replicas, credentials);

    /// <summary>For small batches of writes.</summary>
    public SiloSession Batches { get; } = new(replicas, credentials);

    /// <summary>For large writes, and deletions of subtrees.</summary>
    public SiloSession LongWrites { get; } = new(replicas, credentials);

    /// <summary>How many calls and streams use it. The pool's lock guards it.</summary>
    public int Users { get; set; }

    /// <summary>When the last use ended, in milliseconds since the machine's start.</summary>
    public long UsedMs { get; set; } = Environment.TickCount64;

    public void Dispose()
    {
        Reads.Dispose();
        Watches.Dispose();
        Writes.Dispose();
        LongReads.Dispose();
        BulkReads.Dispose();
        Batches.Dispose();
        LongWrites.Dispose();
    }
}

/// <summary>The right to use a caller's sessions. They are kept while somebody holds it.</summary>
internal sealed class CallerLease(CallerSession caller, CallerSessions? pool = null) : IDisposable
{
    private const int FewParts = 8;

    private CallerSessions? _pool = pool;

    /// <summary>
    /// Reads. The reply says how far the replica was. If that is not far enough, this asks again, with a read that sees
    /// everything acknowledged by any silo.
    /// </summary>
    /// <param name="request">The read.</param>
    /// <param name="atLeast">The zxid that must have been applied; null for a linearizable read.</param>
    /// <param name="parts">The number of reads, if it is a batch.</param>
    public async Task<Answer> ReadAsync(ZnodeRequest request, long? atLeast, int parts = 1)
    {
        SiloSession session = parts > FewParts ? caller.BulkReads
            : request.IsLong(request.Path.Length) ? caller.LongReads : caller.Reads;
        if (atLeast is { } zxid)
        {
            Answer answer = await session.AskAsync(request);
            if (answer.Zxid >= zxid && answer.Code != CoordErrorCode.ConnectionLoss)
            {
                return answer;
            }
        }

        ZnodeRequest exact = request.Op == OpCode.Sync ? request : request.Linearizable();
        Answer first = await session.AskAsync(exact);
        // The connection was lost, most likely together with the leader. A read can be repeated.
        return first.Code == CoordErrorCode.ConnectionLoss ? await session.AskAsync(exact) : first;
    }

    /// <summary>Sends a write, once. Its approximate size decides which session it uses.</summary>
    public Task<Answer> WriteAsync(ZnodeRequest request, long bytes) =>
        (request.IsLong(bytes) ? caller.LongWrites : request.Op == OpCode.Multi ? caller.Batches : caller.Writes)
            .AskAsync(request);

    /// <summary>Asks the replica to end a session. It agrees only if the caller is an administrator.</summary>
    public async Task<CoordErrorCode> EndSessionAsync(long id) =>
        (await caller.Writes.AskAsync(ZnodeRequest.EndSession(id))).Code;

    /// <summary>
    /// Waits until the replica has applied everything acknowledged by any silo. Returns it, and who the caller is to
    /// it. Use those identities only in its turns.
    /// </summary>
    /// <param name="subject">What the call is about, for an error's message.</param>
    /// <exception cref="ZnodeException">The caller was refused, or the replica does not serve.</exception>
    public async Task<(LocalReplica Replica, CallerIdentities Caller)> CatchUpAsync(string subject)
    {
        for (bool isRepeat = false; ; isRepeat = true)
        {
            (SiloConnection? connection, CoordErrorCode code) = await caller.Reads.ConnectAsync();
            code = connection is null ? code : (await connection.AskAsync(ZnodeRequest.Sync("/"))).Code;
            if (code == CoordErrorCode.Ok && await connection!.IdentifyAsync() is { } who)
            {
                return (connection.Replica, who);
            }

            code = code == CoordErrorCode.Ok ? CoordErrorCode.ConnectionLoss : code;
            if (isRepeat || connection is null || code != CoordErrorCode.ConnectionLoss)
            {
                throw new ZnodeException(code, subject);
            }
        }
    }

    /// <summary>For watches.</summary>
    public SiloSession Watches => caller.Watches;

    public void Dispose()
    {
        _pool?.Return(caller);
        _pool = null;
    }
}
