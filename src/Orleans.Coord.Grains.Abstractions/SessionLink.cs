namespace Orleans.Coord.Grains;

/// <summary>
/// The caller's end of one <see cref="ISessionGrain"/>. It numbers the batches, repeats a call that has failed, and
/// confirms the outputs. A single request is one call, whose answer carries the reply. All other outputs come through a
/// stream. A cancelled token ends each wait at once, because a call to a frozen silo fails only after Orleans' time
/// limit.
/// </summary>
internal sealed class SessionLink(ISessionGrain grain)
{
    private const int Attempts = 3;

    private static readonly TimeSpan _retryDelay = TimeSpan.FromMilliseconds(100);

    private readonly Guid _secret = Guid.NewGuid();
    private int _confirmBytes = SessionOutput.ConfirmBytes;
    private long _sent;
    private long _received;
    private int _unconfirmed;
    private Task _stream = Task.CompletedTask;

    // Completes when the last answer that may carry an output has been taken.
    private volatile TaskCompletionSource _answered = new();

    /// <summary>Goes with the first batch; see <see cref="GatewayConnections.ContextKey"/>.</summary>
    public string? Connections { get; set; }

    /// <summary>After <see cref="RunAsync"/>, the calls that end the stream and the grain. They may fail.</summary>
    public Task LastCalls { get; private set; } = Task.CompletedTask;

    /// <summary>A link to a new grain.</summary>
    /// <param name="grains">Those of an Orleans client or a silo.</param>
    /// <param name="name">The namespace; null or empty for the default tree.</param>
    public static SessionLink To(IGrainFactory grains, string? name) => new(string.IsNullOrEmpty(name)
        ? grains.GetGrain<ISessionGrain>(Guid.NewGuid())
#pragma warning disable CA2263 // The generic method takes an extension only for interfaces whose keys all have one.
        : grains.GetGrain(typeof(ISessionGrain), Guid.NewGuid(), name).AsReference<ISessionGrain>());
#pragma warning restore CA2263

    /// <summary>
    /// Finds a silo with a replica, and sends nothing yet. That may take long, and a connect request that came after
    /// its client had given up would take the session away from the client's next connection.
    /// </summary>
    /// <param name="socket">Null for a caller that sends whole frames.</param>
    /// <param name="cancelled">Gives up.</param>
    public async Task OpenAsync(CarriedSocket? socket, CancellationToken cancelled)
    {
        EnterContext();
        (_sent, _confirmBytes) = socket is null ? (0, _confirmBytes) : (1, CarriedSocket.ConfirmBytes);
        try
        {
            await UntilAsync(
                socket is null ? grain.SendAsync(0, 0, []) : grain.AsReference<ISocketSessionGrain>().OpenAsync(socket),
                cancelled).ConfigureAwait(false);
        }
        catch
        {
            CloseAsync().Ignore();
            throw;
        }
    }

    /// <summary>Does the same, and returns whether it has succeeded.</summary>
    public async Task<bool> TryOpenAsync(CarriedSocket? socket, CancellationToken cancelled)
    {
        Task opening = OpenAsync(socket, cancelled);
        await opening.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return opening.IsCompletedSuccessfully;
    }

    /// <summary>Sends whole frames and receives until one of the two ends, and then closes. Never fails.</summary>
    /// <param name="next">See <see cref="SendAsync(Func{ValueTask{byte[]}}, CancellationToken)"/>.</param>
    /// <param name="take">See <see cref="ReceiveAsync"/>.</param>
    /// <param name="cancelled">Ends both.</param>
    public async Task RunAsync(
        Func<ValueTask<byte[]?>> next, Func<byte[], ValueTask> take, CancellationToken cancelled)
    {
        using var over = CancellationTokenSource.CreateLinkedTokenSource(cancelled);
        Task[] both = [SendAsync(next, take, over.Token), ReceiveAsync(take, over.Token)];
        await Task.WhenAny(both).ConfigureAwait(false);
        await over.CancelAsync().ConfigureAwait(false);
        Task.WhenAll(both).Ignore();
        LastCalls = Task.WhenAll(_stream, CloseAsync());
        LastCalls.Ignore();
    }

    /// <summary>
    /// Sends one batch after the other. It fails if the connection breaks. No answer waits for an output, because a
    /// socket's batch may be only a part of a request.
    /// </summary>
    /// <param name="next">Waits for the next batch. Null ends the sending.</param>
    /// <param name="cancelled">Gives up.</param>
    public Task SendAsync(Func<ValueTask<byte[]?>> next, CancellationToken cancelled) =>
        SendAsync(next, take: null, cancelled);

    /// <summary>Passes the outputs on until the replica closes the connection. It fails if that breaks.</summary>
    /// <param name="take">Takes each output once, in order.</param>
    /// <param name="cancelled">Gives up.</param>
    public Task ReceiveAsync(Func<byte[], ValueTask> take, CancellationToken cancelled) =>
        UntilAsync(_stream = ReadStreamsAsync(take, cancelled), cancelled);

    /// <summary>Ends the connection. If the call is lost, the grain ends after a while without calls.</summary>
    public async Task CloseAsync()
    {
        EnterContext();
        await grain.CloseAsync().ConfigureAwait(false);
    }

    private static async Task UntilAsync(Task call, CancellationToken cancelled)
    {
        try
        {
            await call.WaitAsync(cancelled).ConfigureAwait(false);
        }
        catch (OperationCanceledException)
        {
            call.Ignore();
            throw;
        }
    }

    private static bool MayRepeat(Exception error, int failures) =>
        error is not (ReplicaRefusedException or OperationCanceledException) && failures < Attempts;

    // The connection outlives the call that has opened it, and a silo may refuse that call's values. Only asynchronous
    // methods call this, so their callers keep their own context.
    private void EnterContext()
    {
        RequestContext.Clear();
        CoordCalls.LeaveTrace();
        RequestContext.Set(CallerCredentials.SecretKey, _secret);
    }

    private async Task SendAsync(
        Func<ValueTask<byte[]?>> next, Func<byte[], ValueTask>? take, CancellationToken cancelled)
    {
        EnterContext();
        if (Connections is not null)
        {
            RequestContext.Set(GatewayConnections.ContextKey, Connections);
        }

        Task<byte[]?> coming = next().AsTask();
        for (bool isBusy = false; await coming.ConfigureAwait(false) is { } batch;)
        {
            // If batches queue up, the next one should not wait for the replies to this one.
            bool wantsOutput = take is not null && !isBusy;
            if (wantsOutput)
            {
                _answered = new();
            }

            SessionOutput output = await SendBatchAsync(++_sent, batch, wantsOutput, cancelled).ConfigureAwait(false);
            RequestContext.Remove(GatewayConnections.ContextKey);
            coming = next().AsTask();
            isBusy = coming.IsCompleted;
            // A silo of 0.6.0 answers with nothing, so the frames are null.
            if (output.Frames is [_, ..])
            {
                await TakeAsync(output, take!, cancelled).ConfigureAwait(false);
            }

            _answered.TrySetResult();
        }
    }

    private async ValueTask<SessionOutput> SendBatchAsync(
        long number, byte[] batch, bool wantsOutput, CancellationToken cancelled)
    {
        for (int failures = 0; ; await Task.Delay(_retryDelay, cancelled).ConfigureAwait(false))
        {
            try
            {
                cancelled.ThrowIfCancellationRequested();
                Task<SessionOutput> call = grain.SendAsync(number, Volatile.Read(ref _received), batch, wantsOutput);
                await UntilAsync(call, cancelled).ConfigureAwait(false);
                return await call.ConfigureAwait(false);
            }
            catch (Exception e) when (MayRepeat(e, ++failures))
            {
                // The grain ignores a batch that it has already, and gives the same answer.
            }
        }
    }

    private async Task ReadStreamsAsync(Func<byte[], ValueTask> take, CancellationToken cancelled)
    {
        EnterContext();
        for (int failures = 0; ; await Task.Delay(_retryDelay, cancelled).ConfigureAwait(false))
        {
            bool isTaking = false;
            try
            {
                long after = Volatile.Read(ref _received);
                await foreach (SessionOutput output in grain.ReceiveAsync(after, cancelled).ConfigureAwait(false))
                {
                    cancelled.ThrowIfCancellationRequested();
                    (failures, isTaking) = (0, true);
                    Task answered = _answered.Task;
                    // A sign of life has the number of the last output that was sent.
                    long previous = output.Frames.Length == 0 ? output.Number : output.Number - 1;
                    if (previous > Volatile.Read(ref _received))
                    {
                        // The stream has overtaken an answer that carries an earlier output.
                        await answered.WaitAsync(cancelled).ConfigureAwait(false);
                    }

                    await TakeAsync(output, take, cancelled).ConfigureAwait(false);
                    isTaking = false;
                }

                return;
            }
            catch (Exception e) when (!isTaking && MayRepeat(e, ++failures))
            {
                // The next stream begins where this one broke.
            }
        }
    }

    private async ValueTask TakeAsync(SessionOutput output, Func<byte[], ValueTask> take, CancellationToken cancelled)
    {
        if (output.Frames.Length == 0 || output.Number <= Volatile.Read(ref _received))
        {
            // This output is only a sign of life, or was sent again.
            return;
        }

        Invariant.Check(output.Number == _received + 1);
        await take(output.Frames).ConfigureAwait(false);
        bool confirms = _unconfirmed + output.Frames.Length >= _confirmBytes;
        _unconfirmed = confirms ? 0 : _unconfirmed + output.Frames.Length;
        // From here on, the next output may be taken on another thread.
        Volatile.Write(ref _received, output.Number);
        if (confirms)
        {
            // Batches also confirm outputs, but the client may send none while it waits for replies.
            await SendBatchAsync(0, [], wantsOutput: false, cancelled).ConfigureAwait(false);
        }
    }
}
