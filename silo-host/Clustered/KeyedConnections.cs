using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Coord.Grains;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// Protects Orleans' connections between silos with the ensemble's key, in the same way as the links between replicas.
/// Orleans reads nothing from a side that does not have the key.
/// </summary>
/// <param name="key">The ensemble's key.</param>
/// <param name="refusals">Counts the connections that fail.</param>
/// <param name="logger">Learns why they fail.</param>
internal sealed partial class KeyedConnections(EnsembleKey key, GrainRefusals refusals, ILogger logger)
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(5);

    /// <summary>Adds the key to both directions. Takes the place of TLS.</summary>
    public void Protect(SiloConnectionOptions options)
    {
        options.ConfigureSiloInboundConnection(
            builder => builder.Use(next => connection => ServeAsync(connection, KeyExchange.AcceptAsync, next)));
        options.ConfigureSiloOutboundConnection(
            builder => builder.Use(next => connection => ServeAsync(connection, KeyExchange.DialAsync, next)));
    }

    private async Task ServeAsync(
        ConnectionContext connection, Func<Stream, EnsembleKey, CancellationToken, Task<Stream>> exchange,
        ConnectionDelegate next)
    {
        using var plain = new PipeStream(connection.Transport);
        try
        {
            Stream stream;
            using (var patience = new CancellationTokenSource(_patience))
            {
                stream = await exchange(plain, key, patience.Token);
            }

            connection.Transport = new DuplexPipe(PipeReader.Create(stream), PipeWriter.Create(stream));
            await next(connection);
        }
        catch (InvalidDataException e)
        {
            refusals.Add();
            WithoutKey(logger, connection.RemoteEndPoint, e.Message);
            connection.Abort();
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            // It is too slow, or gone. Health probes only connect and close, so they are not logged.
            connection.Abort();
        }
    }

    [LoggerMessage(
        457, LogLevel.Warning,
        "Closed Orleans' connection with {Stranger}, because {Reason}. If that is a silo of this cluster, give it the "
        + "same Coord:EnsembleKeyFile as the others")]
    private static partial void WithoutKey(ILogger logger, EndPoint? stranger, string reason);

    // The pipe belongs to Orleans, so this stream does not close it.
    private sealed class PipeStream(IDuplexPipe pipe) : AsyncStream
    {
        private readonly Stream _input = pipe.Input.AsStream(leaveOpen: true);
        private readonly Stream _output = pipe.Output.AsStream(leaveOpen: true);

        public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) =>
            _input.ReadAsync(buffer, cancellationToken);

        public override ValueTask WriteAsync(
            ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
            _output.WriteAsync(buffer, cancellationToken);
    }
}
