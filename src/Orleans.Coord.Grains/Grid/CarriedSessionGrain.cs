using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.IO.Pipelines;
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Coord.Grains.Owner;
using Orleans.Coord.Grains.Placement;
using Orleans.GrainDirectory;
using Orleans.Placement;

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
    /// <param name="space">The namespace's id. For a log in grain storage, its owner's epoch.</param>
    /// <param name="client">The client's address and port.</param>
    /// <param name="identities">What its connection proves: a scheme, its id, the next scheme, and so on.</param>
    [Alias("Open")]
    [ResponseTimeout("00:00:03")]
    Task<bool> OpenAsync(long space, string client, string[] identities);

    /// <summary>Passes on the client's bytes. None mean that it has closed its half of the connection.</summary>
    [Alias("Send")]
    [ResponseTimeout("00:00:30")]
    Task SendAsync([Immutable] byte[] bytes);

    /// <summary>The member's next bytes; empty if none came for a while, null once it has closed.</summary>
    [Alias("Receive")]
    [ResponseTimeout("00:00:30")]
    Task<byte[]?> ReceiveAsync();

    /// <summary>Ends the connection. The session lives until it expires.</summary>
    [Alias("Close")]
    [OneWay]
    Task CloseAsync();
}

/// <summary>
/// Holds two pipes to the member's gateway. So a carried client meets the same limits, and gets the same answers, as
/// one that connects there itself.
/// </summary>
[Reentrant]
[PinnedPlacement]
[GrainDirectory(EchoDirectory.Name)]
[CollectionAgeLimit(Minutes = 2)]
[SuppressMessage("Usage", "CA2213", Justification = "The token source has no timer, and its callbacks run later.")]
[GrainType("carriedsession")]
[Immovable]
internal sealed class CarriedSessionGrain(IGrainContext context)
    : IGrainBase, ICarriedSessionGrain, IIncomingGrainCallFilter, IDisposable
{
    private const int MaxBatchBytes = 64 << 10;

    // Well below the call's time limit. That limit is our own, because the application may have set a short one.
    private static readonly TimeSpan _longestWait = TimeSpan.FromSeconds(10);

    private static readonly PipeOptions _options = new(
        pauseWriterThreshold: MaxBatchBytes, resumeWriterThreshold: MaxBatchBytes / 2,
        useSynchronizationContext: false);

    private readonly Pipe _requests = new(_options);
    private readonly Pipe _replies = new(_options);
    private readonly CancellationTokenSource _broken = new();
    private bool _isOpen;
    private bool _takesRequests;

    public IGrainContext GrainContext { get; } = context;

    // Only silos may name a client's identities.
    public Task Invoke(IIncomingGrainCallContext context) => GridKeys.OnlyFromSilos(context);

    public Task<bool> OpenAsync(long space, string client, string[] identities)
    {
        if (!_isOpen)
        {
            IServiceProvider silo = GrainContext.ActivationServices;
            var carried = new CarriedClient(
                IPEndPoint.Parse(client), [.. identities.Chunk(2).Select(static pair => (pair[0], pair[1]))],
                _requests.Reader.AsStream(), _replies.Writer.AsStream(), _broken.Token);
            OffGrain.Run(() => _takesRequests = _isOpen = silo.GetService<IGridSilo>()?.TryServe(space, carried)
                ?? silo.GetService<IOwnerSilo>()?.TryServe(space, carried) ?? false);
        }

        return Task.FromResult(_isOpen);
    }

    // If the member has closed, the caller learns that from ReceiveAsync, after the last replies.
    public Task SendAsync(byte[] bytes)
    {
        if (!_takesRequests)
        {
            return Task.CompletedTask;
        }

        _takesRequests = bytes.Length > 0;
        return _takesRequests ? _requests.Writer.WriteAsync(bytes).AsTask() : _requests.Writer.CompleteAsync().AsTask();
    }

    public async Task<byte[]?> ReceiveAsync()
    {
        if (!_isOpen)
        {
            return null;
        }

        using var limit = new CancellationTokenSource(_longestWait);
        try
        {
            ReadResult read = await _replies.Reader.ReadAsync(limit.Token).AsTask();
            byte[] bytes = read.Buffer.ToArray();
            _replies.Reader.AdvanceTo(read.Buffer.End);
            return bytes.Length == 0 && read.IsCompleted ? null : bytes;
        }
        catch (OperationCanceledException)
        {
            return [];
        }
    }

    public Task CloseAsync()
    {
        Dispose();
        this.DeactivateOnIdle();
        return Task.CompletedTask;
    }

    // The gateway then ends both pipes, and with them the calls that wait.
    public void Dispose() => _ = _broken.CancelAsync();
}
