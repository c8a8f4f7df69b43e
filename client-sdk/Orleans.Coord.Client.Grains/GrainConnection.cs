using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Grains;

namespace Orleans.Coord.Client.Grains;

/// <summary>
/// One connection of a session. What the client sends goes to a session grain in numbered batches, and
/// the grain's numbered outputs come back. After a break it continues from the last number. If the grain is gone, it
/// ends the transport, and the client resumes its session through another grain.
/// </summary>
internal sealed class GrainConnection : IDisposable
{
    private const int Attempts = 3;

    private static readonly TimeSpan _retryDelay = TimeSpan.FromMilliseconds(100);

    // A grain factory does not tell whose it is.
    private static readonly ConditionalWeakTable<IGrainFactory, IServiceProvider> _silos = [];

    private readonly MemoryTransport _client = new();
    private readonly ISessionGrain _grain;
    private readonly CancellationTokenSource _over = new();
    private long _received;
    private int _unconfirmed;

    private GrainConnection(ISessionGrain grain) => _grain = grain;

    /// <summary>Lets the sessions that are made from a silo's grain factory find its <see cref="IOwnSilo"/>.</summary>
    public static Task Introduce(IServiceProvider silo)
    {
        _silos.AddOrUpdate(silo.GetRequiredService<IGrainFactory>(), silo);
        return Task.CompletedTask;
    }

    /// <summary>Copies a client's options, so that it connects to its own silo's replica, or through grains.</summary>
    /// <param name="grains">Those of an Orleans client or a silo.</param>
    /// <param name="options">The client's options.</param>
    /// <param name="services">Those of the same client or silo, if the caller has them.</param>
    public static CoordClientOptions Through(
        IGrainFactory grains, CoordClientOptions options, IServiceProvider? services = null)
    {
        CoordClientOptions own = options.Clone();
        services ??= (grains as IClusterClient)?.ServiceProvider;
        // In a silo, these would be the connections of other processes.
        GatewayConnections? gateways =
            own.DisconnectGrace == TimeSpan.Zero || services?.GetService<ILocalSiloDetails>() is not null
                ? null
                : services?.GetService<GatewayConnections>();
        own.GrainCallback = async (name, cancellationToken) => SiloOf(grains, services)?.TryConnect(name) ?? Open(
            string.IsNullOrEmpty(name)
                ? grains.GetGrain<ISessionGrain>(Guid.NewGuid())
                : await FindAsync(grains, name, cancellationToken).ConfigureAwait(false),
            gateways);
        return own;
    }

    public void Dispose()
    {
        _client.Dispose();
        _over.Dispose();
    }

    private static IOwnSilo? SiloOf(IGrainFactory grains, IServiceProvider? services) =>
        (_silos.TryGetValue(grains, out IServiceProvider? silo) ? silo : services)?.GetService<IOwnSilo>();

    private static async Task<ISessionGrain> FindAsync(
        IGrainFactory grains, string name, CancellationToken cancellationToken)
    {
#pragma warning disable CA2263 // The generic method takes an extension only for interfaces whose keys all have one.
        var grain = grains.GetGrain(typeof(ISessionGrain), Guid.NewGuid(), name).AsReference<ISessionGrain>();
#pragma warning restore CA2263
        RequestContext.Clear();
        try
        {
            // This sends nothing. But if there is no such namespace, the client learns why, and not only that its
            // connection has closed.
            await grain.SendAsync(0, 0, []).WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (ReplicaRefusedException e)
        {
            grain.CloseAsync().Ignore();
            throw new CoordException(CoordErrorCode.NoNode, null, e.Message, e);
        }
        catch
        {
            grain.CloseAsync().Ignore();
            throw;
        }

        return grain;
    }

    private static MemoryTransport Open(ISessionGrain grain, GatewayConnections? gateways)
    {
        var connection = new GrainConnection(grain);
        // Not on the caller's thread, which may be in a grain's turn.
        _ = Task.Run(() => connection.RunAsync(gateways), CancellationToken.None);
        return connection._client;
    }

    private async Task RunAsync(GatewayConnections? gateways)
    {
        using GrainConnection end = this;
        // The session outlives the call that created it, and a silo may refuse that call's values. The caller's own
        // flow keeps them.
        RequestContext.Clear();
        CoordCalls.LeaveTrace();
        RequestContext.Set(CallerCredentials.SecretKey, Guid.NewGuid());
        Task receiving = Task.CompletedTask;
        CancellationTokenSource? broken = null;
        try
        {
            if (gateways is not null)
            {
                // The grain's silo may be one that this Orleans client has not called yet.
                await _grain.SendAsync(0, 0, []).ConfigureAwait(false);
                broken = EndWithAny([.. gateways.Open]);
            }

            for (long number = 1; await ReadFramesAsync().ConfigureAwait(false) is { } frames; number++)
            {
                await SendAsync(number, frames).ConfigureAwait(false);
                if (number == 1)
                {
                    RequestContext.Remove(GatewayConnections.ContextKey);
                    receiving = ReceiveAsync();
                }
            }
        }
        catch (Exception)
        {
            // Whatever ends the connection, the client sees it close, and opens another one.
            // The client finds its transport closed.
        }

        broken?.Dispose();
        await _over.CancelAsync().ConfigureAwait(false);
        _client.Dispose();
        await receiving.ConfigureAwait(false);
        await LetGoAsync().ConfigureAwait(false);
    }

    // The grain's silo starts the disconnect grace when its connection among these ends. The client must notice that,
    // although Orleans would connect again without a word. It does not know which one that is.
    private CancellationTokenSource EndWithAny(KeyValuePair<string, CancellationToken>[] connections)
    {
        RequestContext.Set(GatewayConnections.ContextKey, string.Join(' ', connections.Select(static one => one.Key)));
        var broken = CancellationTokenSource.CreateLinkedTokenSource(
            [CancellationToken.None, .. connections.Select(static one => one.Value)]);
        broken.Token.Register(_client.Dispose);
        return broken;
    }

    // Returns null when the client has closed its end.
    private async ValueTask<byte[]?> ReadFramesAsync()
    {
        await _client.Outgoing.WaitAsync().ConfigureAwait(false);
        return _client.Outgoing.TakeAll();
    }

    private async Task SendAsync(long number, byte[] frames)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await _grain.SendAsync(number, Volatile.Read(ref _received), frames).ConfigureAwait(false);
                return;
            }
            catch (Exception e) when (e is not ReplicaRefusedException && attempt < Attempts)
            {
                await Task.Delay(_retryDelay, _over.Token).ConfigureAwait(false);
            }
        }
    }

    // Closes the transport at the end. Never throws.
    private async Task ReceiveAsync()
    {
        for (int failures = 0; failures < Attempts && !_over.IsCancellationRequested; failures++)
        {
            try
            {
                await foreach (SessionOutput output in _grain
                    .ReceiveAsync(_received, _over.Token).ConfigureAwait(false))
                {
                    failures = 0;
                    await TakeAsync(output).ConfigureAwait(false);
                }

                break;
            }
            catch (Exception e) when (e is ReplicaRefusedException or OperationCanceledException)
            {
                break;
            }
            catch (Exception)
            {
                // The stream broke. It resumes where it ended.
                await Task.Delay(_retryDelay).ConfigureAwait(false);
            }
        }

        _client.Dispose();
    }

    private async ValueTask TakeAsync(SessionOutput output)
    {
        if (output.Number <= _received)
        {
            // This output is only a sign of life, or was sent again.
            return;
        }

        Invariant.Check(output.Number == _received + 1);
        await _client.Incoming.Add(output.Frames).ConfigureAwait(false);
        Volatile.Write(ref _received, output.Number);
        _unconfirmed += output.Frames.Length;
        if (_unconfirmed >= SessionOutput.ConfirmBytes)
        {
            // Requests also confirm outputs, but the client may send none while it waits for replies.
            _unconfirmed = 0;
            await _grain.SendAsync(0, output.Number, []).ConfigureAwait(false);
        }
    }

    private async Task LetGoAsync()
    {
        try
        {
            await _grain.CloseAsync().ConfigureAwait(false);
        }
        catch (Exception)
        {
            // The grain, or its silo, is gone already.
            // Nothing is left to release.
        }
    }
}
