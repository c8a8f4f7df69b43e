using System.Runtime.CompilerServices;
using Microsoft.Extensions.Logging;
using Orleans.Concurrency;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Jute;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace Orleans.Coord.Grains.Sessions;

/// <summary>
/// Carries one connection's frames between Orleans and the silo's replica. A call does its work before it waits. So
/// calls may overlap: while one waits for room, another one confirms what the client has read.
/// </summary>
[Reentrant]
[PreferLocalPlacement]
[GrainDirectory(EchoDirectory.Name)]
[CollectionAgeLimit(Minutes = 2)]
internal sealed partial class SessionGrain : IGrainBase, ISessionGrain, IDisposable
{
    // Shows the reader that the stream is alive. Orleans drops a stream that nobody has read for half a minute.
    private static readonly TimeSpan _keepAlive = TimeSpan.FromSeconds(10);

    private readonly GrainPlaces _places;
    private readonly bool _hasPlace;
    private readonly int _maxFrameBytes;
    private readonly OutputLog _output;
    private readonly ReplicaConnection _connection;
    private long _taken;

    public SessionGrain(IGrainContext context, LocalReplicas replicas, ILoggerFactory loggers)
    {
        GrainContext = context;
        _places = replicas.Sessions;
        _hasPlace = _places.TryEnter();
        _maxFrameBytes = replicas.MaxFrameBytes;
        _output = new OutputLog(replicas.Unread, () =>
        {
            Evicted(loggers.CreateLogger("Orleans.Coord.Silo"), replicas.MaxUnreadBytes);
            _connection!.Abort();
        });
        _connection = new ReplicaConnection(replicas.Own, _output);
    }

    public IGrainContext GrainContext { get; }

    public Task SendAsync(long number, long received, byte[] frames)
    {
        RequirePlace();
        if (_output.Forget(received))
        {
            _connection.Drained();
        }

        if (number <= _taken)
        {
            return Task.CompletedTask;
        }

        if (number != _taken + 1 || _connection.IsClosed)
        {
            throw new ReplicaRefusedException(_connection.IsClosed
                ? "The connection is closed."
                : $"Batch {number} does not follow batch {_taken}, so this silo does not have the connection. Open "
                    + "another one.");
        }

        // Anybody who reaches an Orleans gateway can send null.
        FrameScan scan = FrameDecoder.Scan(frames, FrameDecoder.MinRequestBytes, _maxFrameBytes);
        if (scan.Frames == 0 || scan.Bytes != frames.Length)
        {
            throw new ReplicaRefusedException(
                $"A batch of {frames?.Length ?? 0} bytes is not whole frames of {FrameDecoder.MinRequestBytes} to "
                + $"{_maxFrameBytes - 1} bytes.");
        }

        ReadOnlyMemory<byte> requests = number == 1 ? Connect(frames) : frames;
        _taken = number;
        return requests.IsEmpty ? Task.CompletedTask : _connection.PostAsync(requests);
    }

    public async IAsyncEnumerable<SessionOutput> ReceiveAsync(
        long after, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        RequirePlace();
        while (true)
        {
            (SessionOutput[] outputs, bool ended, Task changed) = _output.ReadAfter(after)
                ?? throw new ReplicaRefusedException($"This silo does not have output {after}. Open another one.");
            foreach (SessionOutput next in outputs)
            {
                after = next.Number;
                yield return next;
            }

            if (ended)
            {
                yield break;
            }

            if (outputs.Length == 0)
            {
                await Task.WhenAny(changed, Task.Delay(_keepAlive, cancellationToken));
                cancellationToken.ThrowIfCancellationRequested();
                if (!changed.IsCompleted)
                {
                    yield return new SessionOutput(after, []);
                }
            }
        }
    }

    public Task CloseAsync()
    {
        this.DeactivateOnIdle();
        return Task.CompletedTask;
    }

    public Task OnDeactivateAsync(DeactivationReason reason, CancellationToken token)
    {
        _connection.Disconnect();
        _output.Drop();
        return Task.CompletedTask;
    }

    /// <summary>Orleans does this at the end of every grain, even if it never became active.</summary>
    public void Dispose() => _places.Leave();

    private void RequirePlace()
    {
        if (!_hasPlace)
        {
            this.DeactivateOnIdle();
            throw new ReplicaRefusedException(
                $"This silo has {CoordLimits.MaxGrains} sessions of Orleans clients already. Ask another silo.");
        }
    }

    // Returns the frames that follow the connect request.
    private ReadOnlyMemory<byte> Connect(byte[] frames)
    {
        int length = new JuteReader(frames).ReadInt();
        ConnectRequest request = ConnectRequest.TryRead(frames.AsSpan(FrameDecoder.PrefixBytes, length))
            ?? throw new ReplicaRefusedException("The first frame is not a connect request.");
        _connection.Connect(request);
        return frames.AsMemory(FrameDecoder.PrefixBytes + length);
    }

    [LoggerMessage(
        417, LogLevel.Warning,
        "Disconnected a session over Orleans. It left replies unread, and all such sessions together left more than "
        + "{Limit} bytes. Check whether a client hangs, or raise Coord:MaxUnsentBytes")]
    private static partial void Evicted(ILogger logger, long limit);
}
