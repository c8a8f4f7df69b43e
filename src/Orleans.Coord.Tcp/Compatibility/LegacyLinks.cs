using System.Collections.Concurrent;
using System.IO.Pipelines;
using System.Net;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Tcp;

/// <summary>
/// Lets a member with an ensemble key talk to members that do not know TLS with a key, during a rolling upgrade. It
/// dials with TLS. If the other side hangs up on that, the next attempt uses the <see cref="LegacyHandshake"/>, once.
/// <see cref="RetiredAt"/> proves that all members know TLS. From then on the legacy cipher is neither dialled nor
/// accepted, and connections that still use it end.
/// </summary>
/// <param name="key">The ensemble's key.</param>
/// <param name="featureLevel">The group's feature level, as far as this member knows it. Any thread calls it.</param>
internal sealed class LegacyLinks(EnsembleKey key, Func<byte> featureLevel)
{
    /// <summary>The first feature level whose members all know TLS with a key.</summary>
    public const byte RetiredAt = Tree.FeatureLevels.MultiStat;

    private static readonly TimeSpan _handshakeTimeout = TimeSpan.FromSeconds(5);

    // Members or addresses that hung up on the last attempt with TLS.
    private readonly ConcurrentDictionary<object, bool> _hungUp = new();

    private bool IsRetired => featureLevel() >= RetiredAt;

    /// <summary>Notes that a member or an address has hung up on a TLS handshake, as an older release does.</summary>
    public void NoteHangUp(object peer)
    {
        if (!IsRetired)
        {
            _hungUp[peer] = true;
        }
    }

    /// <summary>Whether this attempt to connect shall use the legacy cipher. The one after it uses TLS again.</summary>
    public bool TakeTurn(object peer) => _hungUp.TryRemove(peer, out _) && !IsRetired;

    /// <inheritdoc cref="LegacyHandshake.DialAsync"/>
    public async Task<Stream> DialAsync(Stream inner, CancellationToken cancellationToken) =>
        UntilRetired(await LegacyHandshake.DialAsync(inner, key, cancellationToken));

    /// <inheritdoc cref="LegacyHandshake.AcceptAsync"/>
    public async Task<Stream> AcceptAsync(Stream inner, CancellationToken cancellationToken)
    {
        // This reads the opening first, which tells a member without a key from one of an older release.
        byte[] opening = await LegacyHandshake.ReadOpeningAsync(inner, cancellationToken);
        return IsRetired
            ? throw new InvalidDataException(
                $"it uses the cipher of an older release, but from feature level {RetiredAt} on members with a key use "
                + "TLS. Upgrade that member")
            : UntilRetired(await LegacyHandshake.AnswerAsync(inner, key, opening, cancellationToken));
    }

    /// <summary>Protects the connections that Orleans' port for silos accepts.</summary>
    /// <param name="port">The port.</param>
    /// <param name="useTls">Adds TLS, for the connections that begin with it.</param>
    /// <param name="logger">Learns why other connections are closed.</param>
    public void Accept(IConnectionBuilder port, Action<IConnectionBuilder> useTls, ILogger logger) => port.Use(next =>
    {
        ConnectionDelegate tls = Branch(port, useTls, next);
        return async connection =>
        {
            byte? first = await FirstByte.PeekAsync(connection.Transport.Input);
            if (first == PeerTls.FirstByte)
            {
                await tls(connection);
            }
            else if (first is not null)
            {
                await ServeAsync(connection, AcceptAsync, next, logger);
            }
        };
    });

    /// <summary>Protects the connections that Orleans opens to other silos.</summary>
    /// <param name="port">The outbound connections.</param>
    /// <param name="useTls">Adds TLS.</param>
    /// <param name="logger">Learns why a connection with the legacy cipher fails.</param>
    public void Dial(IConnectionBuilder port, Action<IConnectionBuilder> useTls, ILogger logger) => port.Use(next =>
    {
        // Orleans' TLS does not tell why it failed. So each attempt counts as a hang-up until it has got through.
        ConnectionDelegate tls = Branch(port, useTls, connection =>
        {
            _hungUp.TryRemove(connection.RemoteEndPoint!, out _);
            return next(connection);
        });
        return connection =>
        {
            EndPoint silo = connection.RemoteEndPoint!;
            if (TakeTurn(silo))
            {
                return ServeAsync(connection, DialAsync, next, logger);
            }

            NoteHangUp(silo);
            return tls(connection);
        };
    });

    private static ConnectionDelegate Branch(
        IConnectionBuilder port, Action<IConnectionBuilder> use, ConnectionDelegate next)
    {
        var branch = new ConnectionBuilder(port.ApplicationServices);
        use(branch);
        return branch.Use(_ => next).Build();
    }

    private static async Task ServeAsync(
        ConnectionContext connection, Func<Stream, CancellationToken, Task<Stream>> shakeHands,
        ConnectionDelegate next, ILogger logger)
    {
        using var plain = new PipeStream(connection.Transport);
        try
        {
            Stream stream;
            using (var timeout = new CancellationTokenSource(_handshakeTimeout))
            {
                stream = await shakeHands(plain, timeout.Token);
            }

            connection.Transport = new StreamPipe(PipeReader.Create(stream), new Output(PipeWriter.Create(stream)));
            await next(connection);
        }
        catch (InvalidDataException e)
        {
            PeerLog.SiloRefused(logger, connection.RemoteEndPoint, e.Message);
            connection.Abort();
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            connection.Abort();
        }
    }

    private SealedStream UntilRetired(Stream stream)
    {
        var records = (SealedStream)stream;
        records.IsRetired = () => IsRetired;
        return records;
    }

    private sealed record StreamPipe(PipeReader Input, PipeWriter Output) : IDuplexPipe;

    // After a failed write, Orleans completes the output, and only then closes the connection. A plain writer would try
    // its bytes again and throw. The connection would stay in use, and swallow every call.
    private sealed class Output(PipeWriter inner) : PipeWriter
    {
        public override Memory<byte> GetMemory(int sizeHint = 0) => inner.GetMemory(sizeHint);

        public override Span<byte> GetSpan(int sizeHint = 0) => inner.GetSpan(sizeHint);

        public override void Advance(int bytes) => inner.Advance(bytes);

        public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default) =>
            inner.FlushAsync(cancellationToken);

        public override void CancelPendingFlush() => inner.CancelPendingFlush();

        // Given an exception, the writer drops what it has not sent.
        public override void Complete(Exception? exception = null) =>
            inner.Complete(exception ?? new ConnectionAbortedException());
    }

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
