using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Coord.Grains.Placement;
using Orleans.GrainDirectory;

namespace Orleans.Coord.Grains.Grid;

/// <summary>
/// Carries one client's connection from a silo without a member of its namespace to a silo with one. The caller makes
/// one call at a time in each direction, which keeps the bytes in order. If a call fails, it ends the connection, and
/// the client continues its session on another.
/// </summary>
[Alias("coord.ICarriedSessionGrain")]
internal interface ICarriedSessionGrain : IGrainWithIntegerKey
{
    /// <summary>Connects to the namespace's member. Returns false if none serves on this silo.</summary>
    /// <param name="space">The namespace's id.</param>
    /// <param name="client">The client's address and port.</param>
    /// <param name="identities">What its connection proves: a scheme, its id, the next scheme, and so on.</param>
    [Alias("Open")]
    [ResponseTimeout("00:00:03")]
    Task<bool> OpenAsync(long space, string client, string[] identities);

    /// <summary>Passes on the client's bytes. None mean that it has closed its half of the connection.</summary>
    [Alias("Send")]
    Task SendAsync([Immutable] byte[] bytes);

    /// <summary>The member's next bytes; empty if none came for a while, null once it has closed.</summary>
    [Alias("Receive")]
    Task<byte[]?> ReceiveAsync();

    /// <summary>Ends the connection. The session lives until it expires.</summary>
    [Alias("Close")]
    [OneWay]
    Task CloseAsync();
}

/// <summary>
/// Holds a socket to the member's gateway. So a carried client meets the same limits, and gets the same answers, as one
/// that connects there itself.
/// </summary>
[Reentrant]
[PinnedPlacement]
[GrainDirectory(EchoDirectory.Name)]
[CollectionAgeLimit(Minutes = 2)]
internal sealed class CarriedSessionGrain(IGrainContext context)
    : IGrainBase, ICarriedSessionGrain, IIncomingGrainCallFilter, IDisposable
{
    private const int MaxBatchBytes = 64 << 10;

    // Well below Orleans' time limit for a call.
    private static readonly TimeSpan _longestWait = TimeSpan.FromSeconds(10);

    private Socket? _socket;

    public IGrainContext GrainContext { get; } = context;

    // Only silos may name a client's identities.
    public Task Invoke(IIncomingGrainCallContext context) => GridKeys.OnlyFromSilos(context);

    public async Task<bool> OpenAsync(long space, string client, string[] identities)
    {
        if (_socket is null && GrainContext.ActivationServices.GetService<IGridSilo>() is { } silo)
        {
            (string, string)[] proven = [.. identities.Chunk(2).Select(static pair => (pair[0], pair[1]))];
            _socket = await Task.Run(() => silo.ConnectAsync(space, IPEndPoint.Parse(client), proven));
        }

        return _socket is not null;
    }

    public async Task SendAsync(byte[] bytes)
    {
        try
        {
            if (bytes.Length == 0)
            {
                _socket?.Shutdown(SocketShutdown.Send);
            }
            else if (_socket is not null)
            {
                await _socket.SendAsync(bytes.AsMemory());
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The member has closed. The caller learns that from ReceiveAsync, after the last replies.
        }
    }

    public async Task<byte[]?> ReceiveAsync()
    {
        if (_socket is null)
        {
            return null;
        }

        using var patience = new CancellationTokenSource(_longestWait);
        try
        {
            // Waits without a buffer, because most connections are idle.
            await _socket.ReceiveAsync(Memory<byte>.Empty, patience.Token);
            byte[] bytes = new byte[Math.Clamp(_socket.Available, 1, MaxBatchBytes)];
            int count = await _socket.ReceiveAsync(bytes.AsMemory(), patience.Token);
            return count == 0 ? null : count == bytes.Length ? bytes : bytes[..count];
        }
        catch (OperationCanceledException)
        {
            return [];
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return null;
        }
    }

    public Task CloseAsync()
    {
        Dispose();
        this.DeactivateOnIdle();
        return Task.CompletedTask;
    }

    public void Dispose() => _socket?.Dispose();
}
