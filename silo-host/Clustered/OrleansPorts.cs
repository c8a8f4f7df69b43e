using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Coord.Grains;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// Limits the connections at the ports for other silos and for Orleans clients, because Orleans has no limit. Without
/// one, silent connections used up the process's descriptors, and the process ended. New connections replace those
/// that have not identified themselves yet, and clients leave room for silos. Clients that do not read their answers
/// are disconnected, and so are those whose calls Orleans cannot decode safely.
/// </summary>
/// <param name="most">The most connections at both ports together.</param>
/// <param name="replicas">Knows how much is under way for Orleans clients.</param>
/// <param name="room">Knows whether the heap has room for further calls.</param>
/// <param name="logger">Learns why a client was disconnected.</param>
internal sealed partial class OrleansPorts(int most, LocalReplicas replicas, HeapRoom room, ILogger logger)
{
    private const int KeptForSilos = 256;
    private const int MaxGreetingBytes = 2048;

    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _lastWords = TimeSpan.FromMilliseconds(100);

    private readonly Strangers<ConnectionContext> _strangers = new(CoordLimits.MaxOrleansStrangers);

    // Orleans lets each connection keep an unfinished message of 110 MiB, for any time.
    private readonly SharedMemory<CallIntake> _unfinished = new(
        replicas.MaxUnreadBytes == 0 ? 0 : 2 * Math.Max(replicas.MaxUnreadBytes, replicas.MaxFrameBytes));

    private readonly ClientNames _names = new(static () => Environment.TickCount64);
    private int _count;
    private int _clients;
    private int _notReading;

    /// <summary>
    /// Whether this is the cluster's only silo. It then refuses every connection at the port for other silos. Orleans
    /// trusts whoever connects there, and one message can end the process.
    /// </summary>
    public bool IsAlone { get; init; }

    /// <summary>Adds the limit. Must come before TLS, which waits for the first bytes too.</summary>
    public void Limit(SiloConnectionOptions options)
    {
        options.ConfigureSiloInboundConnection(Guard);
        options.ConfigureGatewayInboundConnection(Guard);
        options.ConfigureGatewayInboundConnection(builder => builder.Use(next => connection =>
        {
            var output = new PacedWriter(connection.Transport.Output, written => WatchAsync(connection, written));
            connection.Transport = new DuplexPipe(
                new PacedReader(connection.Transport.Input, output, () => replicas.HasManyCalls), output);
            return next(connection);
        }));
    }

    /// <summary>Limits what TLS handshakes cost. Must come right before TLS.</summary>
    public static void PaceHandshakes(SiloConnectionOptions options)
    {
        // Each port has turns of its own, so that strangers at the port for clients do not delay silos.
        options.ConfigureSiloInboundConnection(builder => Pace(builder, new HandshakeTurns()));
        options.ConfigureGatewayInboundConnection(builder => Pace(builder, new HandshakeTurns()));
    }

    /// <summary>Notes which connections belong to silos and clients. Must come after TLS and the key.</summary>
    public void Recognise(SiloConnectionOptions options)
    {
        options.ConfigureSiloInboundConnection(
            builder => builder.Use(next => connection => ServeSiloAsync(connection, next)));
        options.ConfigureGatewayInboundConnection(builder =>
        {
            var types = new Lazy<CallTypes>(
                () => ActivatorUtilities.CreateInstance<CallTypes>(builder.ApplicationServices));
            var gateways = new NamedGateways(
                builder.ApplicationServices.GetRequiredService<ILocalSiloDetails>().GatewayAddress.Endpoint,
                () => SiloDialer.SiloPorts(builder.ApplicationServices));
            builder.Use(next => connection => ServeClientAsync(connection, types, gateways, next));
        });
    }

    private static void Pace(IConnectionBuilder port, HandshakeTurns turns) => port.Use(next => async connection =>
    {
        var pace = new HandshakePace(turns, connection.RemoteEndPoint);
        var input = new HandshakeReader(connection.Transport.Input, pace, connection.ConnectionClosed)
        {
            Answers = connection.Transport.Output as PacedWriter,
        };
        connection.Transport = new DuplexPipe(input, connection.Transport.Output);
        connection.Features.Set(input);
        try
        {
            await next(connection);
        }
        finally
        {
            input.EndHandshake();
        }
    });

    private void Guard(IConnectionBuilder builder) => builder.Use(next => async connection =>
    {
        try
        {
            bool isFull = Interlocked.Increment(ref _count) > most;
            if (_strangers.Add(connection, connection.RemoteEndPoint, isFull) is { } evicted)
            {
                string limit = isFull ? "the process's limit of open files" : "MaxOrleansStrangers";
                replicas.Refusals.Add($"it has not identified itself, and others want to connect ({limit})");
                evicted.Abort();
            }

            await next(connection);
        }
        finally
        {
            // After a failed handshake, the socket would stay open until the stranger has read all output.
            if (_strangers.Contains(connection))
            {
                await Task.Delay(_lastWords);
                connection.Abort();
            }

            _strangers.Remove(connection);
            Interlocked.Decrement(ref _count);
        }
    });

    private async Task ServeSiloAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        if (!await GreetsAsync(connection))
        {
            return;
        }

        if (IsAlone)
        {
            replicas.Refusals.Add();
            NoOtherSilos(logger, connection.RemoteEndPoint);
            connection.Abort();
        }
        else
        {
            await next(connection);
        }
    }

    private async Task ServeClientAsync(
        ConnectionContext connection, Lazy<CallTypes> types, NamedGateways gateways, ConnectionDelegate next)
    {
        if (!await GreetsAsync(connection))
        {
            return;
        }

        var intake = new CallIntake(_unfinished, room, why => Refuse(connection, why))
        {
            Refusals = replicas.Refusals,
            Stopping = replicas.Shares.Stopping,
        };
        using CancellationTokenRegistration closed = connection.ConnectionClosed.Register(intake.End);
        try
        {
            if (Interlocked.Increment(ref _clients) <= most - Math.Min(most / 4, KeptForSilos))
            {
                using var input = new JudgedReader(
                    connection.Transport.Input, types.Value, gateways, why => Refuse(connection, why))
                {
                    Intake = intake,
                    Names = _names,
                };
                connection.Transport = new DuplexPipe(input, connection.Transport.Output);
                await next(connection);
            }
            else
            {
                replicas.Refusals.Add();
                TooManyClients(logger, connection.RemoteEndPoint);
                connection.Abort();
            }
        }
        finally
        {
            intake.End();
            intake.Decoded();
            Interlocked.Decrement(ref _clients);
        }
    }

    private void Refuse(ConnectionContext connection, string why)
    {
        replicas.Refusals.Add();
        BadCall(logger, connection.RemoteEndPoint, why);
        connection.Abort();
    }

    // Waits for Orleans' greeting, and leaves it for Orleans. It comes after its length in four bytes.
    private async Task<bool> GreetsAsync(ConnectionContext connection)
    {
        connection.Features.Get<HandshakeReader>()?.EndHandshake();
        PipeReader input = connection.Transport.Input;
        using var patience = new CancellationTokenSource(_patience);
        bool isTooLong = false;
        try
        {
            for (bool mayGreet = true; mayGreet;)
            {
                ReadResult read = await input.ReadAsync(patience.Token);
                if (HasGreeting(read.Buffer))
                {
                    input.AdvanceTo(read.Buffer.Start);
                    return _strangers.Remove(connection);
                }

                isTooLong = read.Buffer.Length >= MaxGreetingBytes;
                mayGreet = !read.IsCompleted && !isTooLong;
                input.AdvanceTo(read.Buffer.Start, read.Buffer.End);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // It is too slow, or gone.
        }

        // Health probes only connect and close, so they are not logged.
        if (isTooLong || patience.IsCancellationRequested)
        {
            replicas.Refusals.Add("it did not send Orleans' greeting");
        }

        connection.Abort();
        return false;
    }

    private static bool HasGreeting(ReadOnlySequence<byte> bytes)
    {
        var reader = new SequenceReader<byte>(bytes);
        return reader.TryReadLittleEndian(out int length) && length <= reader.Remaining;
    }

    // Ends the connection if a flush of the client's answers waits for too long.
    private async Task WatchAsync(ConnectionContext connection, Task written)
    {
        int notReading = Interlocked.Increment(ref _notReading);
        for (int seconds = 1; !await IsDoneAsync(written); seconds++)
        {
            if (seconds >= LongestSeconds(notReading))
            {
                replicas.Refusals.Add();
                NotReading(logger, connection.RemoteEndPoint, seconds);
                connection.Abort();
                break;
            }
        }

        Interlocked.Decrement(ref _notReading);
    }

    private int LongestSeconds(int notReading) =>
        notReading > CoordLimits.MaxOrleansClientsNotReading || replicas.HasManyUnsentAnswers ? 5 : 30;

    private static async Task<bool> IsDoneAsync(Task written)
    {
        await written.WaitAsync(TimeSpan.FromSeconds(1)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return written.IsCompleted;
    }

    [LoggerMessage(
        416, LogLevel.Warning,
        "Disconnected the Orleans client {Client}, because it has read none of its answers for {Seconds} s. "
        + "Check whether that program hangs")]
    private static partial void NotReading(ILogger logger, EndPoint? client, int seconds);

    [LoggerMessage(
        419, LogLevel.Warning,
        "Refused the Orleans client {Client}, because this process has too few open files left for it. Raise its limit "
        + "(ulimit -n), or lower Coord:MaxConnections")]
    private static partial void TooManyClients(ILogger logger, EndPoint? client);

    [LoggerMessage(
        423, LogLevel.Warning,
        "Disconnected the Orleans client {Client}, because {Reason}. Check that program's calls and its RequestContext "
        + "against docs/SECURITY.md")]
    private static partial void BadCall(ILogger logger, EndPoint? client, string reason);

    [LoggerMessage(
        456, LogLevel.Warning,
        "Refused {Stranger} at the port for other silos, because this silo is alone. To let other silos join, set "
        + "Coord:Voters")]
    private static partial void NoOtherSilos(ILogger logger, EndPoint? stranger);
}
