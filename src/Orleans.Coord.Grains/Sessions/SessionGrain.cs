using System.Diagnostics;
using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Concurrency;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Grains.Owner;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Grains.Znodes;
using Orleans.Coord.Jute;
using Orleans.GrainDirectory;
using Orleans.Placement;

namespace Orleans.Coord.Grains.Sessions;

/// <summary>
/// Carries one connection between Orleans and a replica on this silo. A call does its work before it waits. So calls
/// may overlap: while one waits for room, another one confirms what the client has read.
/// </summary>
[Reentrant]
[PreferLocalPlacement]
[GrainDirectory(EchoDirectory.Name)]
[CollectionAgeLimit(Minutes = 2)]
[GrainType("coord.session")]
[Immovable]
internal sealed class SessionGrain
    : IGrainBase, ISessionGrain, ISocketSessionGrain, ICountedGrain, IIncomingGrainCallFilter, IDisposable
{
    private const ConfigureAwaitOptions QuietlyInTurn =
        ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext;

    // On a slow link, a larger output might outlast the time limit of a batch's call.
    private const int MostCarriedBytes = 64 << 10;

    // Shows the reader that the stream is alive. Orleans drops a stream that nobody has read for half a minute.
    private static readonly TimeSpan _keepAlive = TimeSpan.FromSeconds(10);

    // While answers carry all outputs, the stream sends signs of life, or the reader's poll would time out.
    private static readonly TimeSpan _longestSilence = TimeSpan.FromSeconds(2);

    // The caller sends nothing more while an answer waits, not even a ping. A later output goes through the stream.
    private static readonly TimeSpan _longestCarry = TimeSpan.FromMilliseconds(10);

    private static readonly Task<SessionOutput> _nothing = Task.FromResult(new SessionOutput(0, []));

    private readonly LocalReplicas _replicas;
    private readonly OutputLog _output = new();
    private readonly CallerSessions _callers;
    private ReplicaConnection? _connection;
    private SocketConnection? _socket;
    private Guid? _secret;
    private long _taken;
    private long _confirmed;

    // The number of the output that the answer to the last batch may carry, and that answer's wait for it.
    private long _carried;
    private Task _carrying = Task.CompletedTask;

    public SessionGrain(IGrainContext context, LocalReplicas replicas, CallerSessions callers)
    {
        GrainContext = context;
        _replicas = replicas;
        Place = new GrainPlace(replicas.Sessions);
        _callers = callers;
    }

    public IGrainContext GrainContext { get; }

    public GrainPlace Place { get; }

    public Task Invoke(IIncomingGrainCallContext context) =>
        context.Request.GetInterfaceType() == typeof(ISocketSessionGrain)
            ? GridKeys.OnlyFromSilos(context)
            : context.Invoke();

    public Task OpenAsync(CarriedSocket socket)
    {
        RequireOwner();
        var connection = new SocketConnection(_output);
        IServiceProvider silo = GrainContext.ActivationServices;
        bool isOpen = false;
        OffGrain.Run(() => isOpen = _connection is null && _socket is null && connection.TryOpen(
            socket,
            client => silo.GetService<IGridSilo>()?.TryServe(socket.Space, client)
                ?? silo.GetService<IOwnerSilo>()?.TryServe(client) ?? false));
        (_socket, _taken) = isOpen ? (connection, 1) : throw NotHere();
        // The gateway limits sockets. A flood of them must not keep the silos' own sessions out.
        Place.Waive();
        return Task.CompletedTask;
    }

    public Task<SessionOutput> SendAsync(long number, long received, byte[] frames, bool wantsOutput)
    {
        RequirePlace();
        RequireOwner();
        _connection ??= _socket is null ? Open() : null;
        _confirmed = Math.Max(_confirmed, received);
        _output.Forget(_confirmed);
        _connection?.CountOutput();
        _socket?.CountOutput();
        if (number <= _taken)
        {
            if (number == 0)
            {
                return _nothing;
            }

            // A socket's batch is repeated if it has waited long for room. The next one must wait too.
            return _socket is null ? CarryAsync() : AnswerAfterAsync(_socket.Room);
        }

        if (_connection is { IsClosed: true })
        {
            // The stream ends after the last replies, which may say why. An error here could overtake them.
            return _nothing;
        }

        if (number != _taken + 1)
        {
            throw new ReplicaRefusedException(
                $"Batch {number} does not follow batch {_taken}, so this silo does not have the connection. Open "
                + "another one.");
        }

        if (_socket is not null)
        {
            _taken = number;
            _socket.Post(frames);
            return AnswerAfterAsync(_socket.Room);
        }

        // Anybody who reaches an Orleans gateway can send null.
        FrameScan scan = FrameDecoder.Scan(frames, FrameDecoder.MinRequestBytes, _replicas.MaxFrameBytes);
        if (scan.Frames == 0 || scan.Bytes != frames.Length)
        {
            throw new ReplicaRefusedException(
                $"A batch of {frames?.Length ?? 0} bytes is not whole frames of {FrameDecoder.MinRequestBytes} to "
                + $"{_replicas.MaxFrameBytes - 1} bytes.");
        }

        // An output that the caller lacks is on its way in the stream, and the answer must not overtake it.
        bool hasAll = _output.After(received)?.Newest == received;
        ReadOnlyMemory<byte> requests = number == 1 ? Connect(frames) : frames;
        _taken = number;
        if (!requests.IsEmpty)
        {
            _connection!.Post(requests, scan.Frames);
        }

        // Room may come only when the caller confirms outputs, so an answer that waits for it holds none back.
        Task room = _connection!.WaitForRoomAsync();
        if (!(wantsOutput && hasAll && room.IsCompleted))
        {
            return AnswerAfterAsync(room);
        }

        _carried = received + 1;
        _carrying = WaitForOutputAsync(_carried);
        return CarryAsync();
    }

    public Task CloseAsync()
    {
        RequireOwner();
        this.DeactivateOnIdle();
        return Task.CompletedTask;
    }

    public Task OnDeactivateAsync(DeactivationReason reason, CancellationToken token)
    {
        _connection?.Abort();
        _socket?.Abort();
        _output.Drop();
        return Task.CompletedTask;
    }

    /// <summary>Orleans does this at the end of every grain, even if it never became active.</summary>
    public void Dispose() => Place.Dispose();

    public async IAsyncEnumerable<SessionOutput> ReceiveAsync(
        long after, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        RequirePlace();
        RequireOwner();
        for (long spokeAt = Stopwatch.GetTimestamp(); ;)
        {
            // The caller may have got outputs with answers, and confirmed them, before the stream has come to them.
            after = Math.Max(after, _confirmed);
            (long newest, bool ended, Task changed) = _output.After(after)
                ?? throw new ReplicaRefusedException($"This silo does not have output {after}. Open another one.");
            if (after < newest)
            {
                bool isCarried = IsCarried(++after);
                if (!isCarried || Stopwatch.GetElapsedTime(spokeAt) > _longestSilence)
                {
                    spokeAt = Stopwatch.GetTimestamp();
                    yield return isCarried ? new SessionOutput(after, []) : _output.Read(after);
                }

                continue;
            }

            if (ended)
            {
                if (IsCarried(after))
                {
                    // The last output may say why the connection has ended, so the caller must wait for it.
                    yield return new SessionOutput(after, []);
                }

                yield break;
            }

            await changed.WaitAsync(_keepAlive, cancellationToken).ConfigureAwait(QuietlyInTurn);
            cancellationToken.ThrowIfCancellationRequested();
            if (!changed.IsCompleted)
            {
                yield return new SessionOutput(after, []);
            }
        }
    }

    private static async Task<SessionOutput> AnswerAfterAsync(Task room)
    {
        await room;
        return await _nothing;
    }

    private async Task WaitForOutputAsync(long number)
    {
        if (_output.After(number - 1) is (long newest, false, Task changed) && newest < number)
        {
            await changed.WaitAsync(_longestCarry).ConfigureAwait(QuietlyInTurn);
        }

        if (!IsCarried(_carried))
        {
            // The output is late or large, so the stream sends it.
            _carried = 0;
        }
    }

    // The output is read anew for each call, because no budget would count one that a finished task keeps.
    private async Task<SessionOutput> CarryAsync()
    {
        await _carrying;
        return IsCarried(_carried) ? _output.Read(_carried) : await _nothing;
    }

    private bool IsCarried(long number) =>
        number == _carried && _output.Read(number).Frames.Length is > 0 and <= MostCarriedBytes;

    private void RequirePlace()
    {
        if (Place.Client is null)
        {
            _replicas.Refusals.Add($"this silo has too many sessions ({nameof(CoordLimits.MaxGrains)})");
            throw new ReplicaRefusedException(
                $"This silo already has {_replicas.Sessions.Limit} sessions over Orleans. Close the sessions that "
                + "you no longer need, or ask another silo.");
        }
    }

    private void RequireOwner()
    {
        var shown = RequestContext.Get(CallerCredentials.SecretKey) as Guid?;
        _secret ??= _taken == 0 ? shown : null;
        if (shown != _secret)
        {
            _replicas.Refusals.Add("it called the connection of another client");
            throw new ReplicaRefusedException("This connection belongs to another client. Open one with a new key.");
        }
    }

    private ReplicaConnection Open()
    {
        LocalReplicas tree;
        try
        {
            tree = NamespaceCallers.Of(GrainContext, MemberHomes.NameOf(GrainContext.GrainId), _callers).Replicas;
        }
        catch (ZnodeException e)
        {
            throw new ReplicaRefusedException(e.Message);
        }

        LocalReplica replica = tree.Own;
        return replica.Frontend is CarriedFrontend
            ? throw NotHere()
            : new ReplicaConnection(replica, tree.BudgetsOf(replica), _output, tree.Refusals);
    }

    private static SiloUnavailableException NotHere() => new("No replica of this tree serves on the grain's silo now.");

    // Returns the frames that follow the connect request.
    private ReadOnlyMemory<byte> Connect(byte[] frames)
    {
        int length = new JuteReader(frames).ReadInt();
        ConnectRequest request = ConnectRequest.TryRead(frames.AsSpan(FrameDecoder.PrefixBytes, length))
            ?? throw new ReplicaRefusedException("The first frame is not a connect request.");
        _connection!.Origin = Place.Client!;
        _connection.IsOfSilo = Place.IsOfSilo;
        IServiceProvider silo = GrainContext.ActivationServices;
        // With a store there is no disconnect grace, because a take-over lasts longer.
        if (RequestContext.Get(GatewayConnections.ContextKey) is string names && silo.GetService<IOwnerSilo>() is null)
        {
            GatewayConnections clients = silo.GetRequiredService<GatewayConnections>();
            CancellationToken closed = default;
            if (names.Split(' ').Any(name => clients.Open.TryGetValue(name, out closed)))
            {
                _connection.EndWith(closed);
            }
        }

        _connection.Connect(request);
        return frames.AsMemory(FrameDecoder.PrefixBytes + length);
    }
}
