using System.Runtime.CompilerServices;
using Orleans.Serialization.Invocation;

namespace Orleans.Coord.Grains;

/// <summary>
/// Gives each Orleans client an equal share of the silo's reads and large writes. Beyond it, a client's calls wait, and
/// those of others pass. An answer counts until Orleans has written it to the client's connection. So a client that
/// does not read soon gets no more.
/// </summary>
/// <param name="calls">What the silo keeps for calls that wait.</param>
/// <param name="refusals">Learns of calls that find no room to wait.</param>
internal sealed class ClientShares(CallMemory calls, GrainRefusals refusals)
{
    // A larger answer needs the whole share.
    private const int ShareBytes = 1 << 20;

    // What a call takes at least. So a client can have 256 small reads under way.
    private const int CallBytes = 4 << 10;

    // What an item of a batch or of a list takes, besides its texts and data.
    private const int ItemBytes = 64;

    // How large the first answer to a client is, as far as anybody knows.
    private const int FirstBytes = 128 << 10;

    // Orleans does not send answers to calls that are older.
    private const int MaxAgeMs = 30_000;
    private const int StallMs = 2_000;
    private const int PauseMs = 20;

    // This is the lock too. A finalizer takes it, and a `Lock` may already be finalized once its silo is gone.
    private readonly Dictionary<(GrainId Client, Lane Lane), Share> _shares = [];
    private readonly ConditionalWeakTable<object, Unwritten> _unwritten = [];

    // A client has a share of each.
    private enum Lane
    {
        ShortReads,
        LongReads,
        Writes,
        SmallCalls,
    }

    /// <summary>Ends all waits, because Orleans cannot stop before its running calls have ended.</summary>
    public CancellationToken Stopping { get; set; }

    /// <summary>Starts a garbage collection, which gives the shares of dropped answers back.</summary>
    public Action? Collect { get; init; }

    /// <summary>The answers to all clients.</summary>
    public UnsentAnswers? Unsent { get; init; }

    /// <summary>Runs a read as soon as its client's share has room for the answer.</summary>
    /// <param name="call">The call of a grain's method.</param>
    /// <param name="isLong">Whether it may take long. Short reads have a share of their own.</param>
    /// <param name="expected">How large the answer will be; 0 if the grain has not answered any such call.</param>
    /// <returns>How large the grain's next answer will be.</returns>
    public async Task<int> ServeAsync(IIncomingGrainCallContext call, bool isLong, int expected)
    {
        GrainId client = call.SourceId ?? default;
        Lane lane = isLong ? Lane.LongReads : Lane.ShortReads;
        if (await EnterAsync((client, lane), expected, RequestBytesOf(call)) is not { } turn)
        {
            Refuse(call);
            return expected;
        }

        int size = 0;
        int left = 0;
        int waitedMs = 0;
        bool isLarge = expected > CallBytes || (expected == 0 && turn.Share.HasLargeAnswers);
        try
        {
            while (isLarge && waitedMs < StallMs && Unsent is { IsNearlyFull: true })
            {
                waitedMs += PauseMs;
                await Task.Delay(PauseMs);
            }

            await call.Invoke();
            size = SizeOf(call.Result);
            if (size > UnsentAnswers.LargeBytes && IsRemote(client) && call.Result is { } answer and not string[])
            {
                left = size;
                turn.Share.HasLargeAnswers = true;
                _unwritten.Add(answer, new Unwritten(this, turn.Share, size));
            }
        }
        finally
        {
            turn.Share.ExpectedBytes = Expect(turn.Share.ExpectedBytes, size);
            Leave(turn.Share, turn.Bytes - left);
        }

        return Expect(expected, size);
    }

    /// <summary>
    /// Runs any other call. A large one waits until its client's share has room for it. So does a small one once memory
    /// is short. Otherwise one client's small calls could take all of it.
    /// </summary>
    public Task ServeAsync(IIncomingGrainCallContext call)
    {
        int bytes = RequestBytesOf(call);
        return bytes > CallBytes || calls.IsHigh ? WriteAsync(call, bytes, bytes) : call.Invoke();
    }

    /// <summary>Runs a write that may take long although it is small. It needs its client's whole share.</summary>
    public Task ServeAloneAsync(IIncomingGrainCallContext call) => WriteAsync(call, ShareBytes, RequestBytesOf(call));

    /// <summary>Orleans has written an answer to its client's connection.</summary>
    public void Written(object answer)
    {
        if (_unwritten.TryGetValue(answer, out Unwritten? written))
        {
            _unwritten.Remove(answer);
            written.Dispose();
        }
    }

    /// <summary>
    /// Whether a caller is a client in another process. Orleans writes no answers to the others: grains, and the silo's
    /// own client.
    /// </summary>
    public static bool IsRemote(GrainId caller) => caller.IsClient() && !IsHosted(caller);

    /// <summary>Whether a caller is the client that a silo has inside.</summary>
    public static bool IsHosted(GrainId caller) => caller.Key.AsSpan().StartsWith("hosted-"u8);

    private async Task WriteAsync(IIncomingGrainCallContext call, int bytes, int requestBytes)
    {
        Lane lane = bytes > CallBytes ? Lane.Writes : Lane.SmallCalls;
        if (await EnterAsync((call.SourceId ?? default, lane), bytes, requestBytes) is not { } turn)
        {
            Refuse(call);
            return;
        }

        try
        {
            await call.Invoke();
        }
        finally
        {
            Leave(turn.Share, turn.Bytes);
        }
    }

    // Not thrown, because thousands of exceptions would take much time.
    private void Refuse(IIncomingGrainCallContext call)
    {
        refusals.Add("too many of its calls wait, or they have waited for too long (Coord:MaxUnsentBytes)");
        call.Response =
            Response.FromException(new ZnodeException(CoordErrorCode.ThrottledOp, call.TargetId.Key.ToString()!));
    }

    private async ValueTask<Turn?> EnterAsync((GrainId Client, Lane Lane) key, int expected, int requestBytes)
    {
        Turn turn;
        lock (_shares)
        {
            long now = Environment.TickCount64;
            if (!_shares.TryGetValue(key, out Share? share) || now - share.ProgressMs > MaxAgeMs)
            {
                // Orleans may have dropped what an old share waits for. Only the garbage collector knows.
                _shares[key] = share = new Share(key) { ProgressMs = now };
            }

            int least = Math.Max(requestBytes, CallBytes);
            turn = new Turn(share, Math.Max(expected > 0 ? expected : share.ExpectedBytes, least), least, now);
            if (share.Waiting.Count == 0 && share.HasRoom(turn.Bytes))
            {
                share.Bytes += turn.Bytes;
                return turn;
            }

            if (!calls.MayWait(share.WaitingBytes))
            {
                return null;
            }

            share.Waiting.Enqueue(turn);
            share.WaitingBytes += turn.WaitingBytes;
        }

        calls.Add(turn.WaitingBytes);
        await WaitAsync(turn, StallMs);
        if (!turn.Task.IsCompleted && turn.Share.ProgressMs <= turn.SinceMs && turn.Share.HasLargeAnswers)
        {
            // Orleans drops the answers to calls that have timed out. A quiet silo would not notice that for long.
            Collect?.Invoke();
        }

        await WaitAsync(turn, MaxAgeMs - StallMs);
        turn.TrySetResult(false);
        calls.Add(-turn.WaitingBytes);
        return await turn.Task ? turn : null;
    }

    private ConfiguredTaskAwaitable WaitAsync(Turn turn, int ms) =>
        ((Task)turn.Task).WaitAsync(TimeSpan.FromMilliseconds(ms), Stopping).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    private void Leave(Share share, int bytes)
    {
        lock (_shares)
        {
            long now = Environment.TickCount64;
            share.Bytes -= bytes;
            share.ProgressMs = now;
            while (share.Waiting.TryPeek(out Turn? next))
            {
                bool isLate = now - next.SinceMs > MaxAgeMs;
                if (!isLate && !share.HasRoom(next.Bytes))
                {
                    return;
                }

                share.Waiting.Dequeue();
                share.WaitingBytes -= next.WaitingBytes;
                share.Bytes += next.TrySetResult(!isLate) && !isLate ? next.Bytes : 0;
            }

            if (share.Bytes == 0 && _shares.GetValueOrDefault(share.Key) == share)
            {
                _shares.Remove(share.Key);
            }
        }
    }

    // One small answer does not mean that the next one will be small.
    private static int Expect(int expected, int size) =>
        Math.Max(Math.Max(size, CallBytes), expected - (expected / 16));

    // The grain's key is the path.
    private static int RequestBytesOf(IIncomingGrainCallContext call)
    {
        long bytes = call.TargetId.Key.AsSpan().Length + CallGuard.SizeOfContext(serializer: null);
        for (int i = 0; i < call.Request.GetArgumentCount(); i++)
        {
            bytes += SizeOf(call.Request.GetArgument(i));
        }

        return (int)Math.Min(bytes, int.MaxValue);
    }

    private static int SizeOf(object? content) => content switch
    {
        byte[] data => data.Length,
        Acl[] acl => Total(acl, static entry => (entry.Scheme?.Length ?? 0L) + (entry.Id?.Length ?? 0)),
        ZnodeWrite?[] writes =>
            Total(writes, static write => (write?.Path?.Length ?? 0L) + SizeOf(write?.Data) + SizeOf(write?.Acl)),
        ZnodeRead?[] reads => Total(reads, static read => read?.Path?.Length ?? 0),
        ZnodeValue value => value.Data.Length,
        ZnodeAccess access => SizeOf(access.Entries),
        ZnodeNames names => SizeOf(names.Names),
        string[] names => Total(names, static name => name.Length),
        ZnodeReadings readings =>
            Total(readings.Found, static found => (found.Data?.Length ?? 0L) + SizeOf(found.Names)),
        _ => 0,
    };

    // Orleans sends a repeated item only once, so a short call may have a million large ones.
    private static int Total<T>(T[] items, Func<T, long> bytesOf)
    {
        long bytes = 0;
        for (int i = 0; i < items.Length && bytes <= CoordLimits.MaxCommandBytes; i++)
        {
            bytes += ItemBytes + bytesOf(items[i]);
        }

        return (int)Math.Min(bytes, int.MaxValue);
    }

    private sealed class Share((GrainId Client, Lane Lane) key)
    {
        public (GrainId Client, Lane Lane) Key => key;

        public long Bytes { get; set; }

        public int ExpectedBytes { get; set; } = FirstBytes;

        public bool HasLargeAnswers { get; set; }

        public long ProgressMs { get; set; }

        public Queue<Turn> Waiting { get; } = [];

        public long WaitingBytes { get; set; }

        public bool HasRoom(int bytes) => Bytes == 0 || Bytes + bytes <= ShareBytes;
    }

    private sealed class Turn(Share share, int bytes, int requestBytes, long sinceMs)
        : TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously)
    {
        public Share Share => share;

        public int Bytes => bytes;

        // The request is in memory already.
        public int WaitingBytes => requestBytes;

        public long SinceMs => sinceMs;
    }

    // A large answer that Orleans has not written yet.
    private sealed class Unwritten(ClientShares shares, Share share, int bytes) : IDisposable
    {
        // Orleans drops answers whose client is gone. Only the garbage collector knows.
        ~Unwritten() => shares.Leave(share, bytes);

        public void Dispose()
        {
            GC.SuppressFinalize(this);
            shares.Leave(share, bytes);
        }
    }
}
