using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Orleans.Coord.Gateway;

/// <summary>
/// The admin port: Kestrel before the <see cref="AdminRoutes"/>. It has no generic host, which would listen for signals
/// and trace each probe in the application that a silo may be part of.
/// </summary>
internal sealed class AdminServer : IHttpApplication<HttpContext>, IAsyncDisposable
{
    // The longest headers fit. Kestrel's default would keep a megabyte of each caller's pipeline.
    private const int ReadAheadBytes = 128 << 10;

    // Kestrel reads an unwanted body to its end. Megabytes of tiny chunks would keep the thread pool busy.
    private const int ChunkedBytes = 1024;

    private readonly RequestDelegate _answer;
    private readonly KestrelServer _server;
    private ListenOptions _listener = null!;

    /// <param name="endPoint">Where to listen.</param>
    /// <param name="wire">Prepares each connection.</param>
    /// <param name="answer">Answers the requests.</param>
    /// <param name="loggers">For Kestrel's errors.</param>
    public AdminServer(IPEndPoint endPoint, AdminWire wire, RequestDelegate answer, ILoggerFactory loggers)
    {
        _answer = answer;
        var options =
            new KestrelServerOptions { AddServerHeader = false, Limits = { MaxRequestBodySize = ChunkedBytes } };
        options.Listen(endPoint, listen =>
        {
            _listener = listen;
            listen.Protocols = HttpProtocols.Http1;
            listen.Use(next => connection => wire.ServeAsync(connection, next));
        });
        var transport = new SocketTransportFactory(
            Options.Create(new SocketTransportOptions { MaxReadBufferSize = ReadAheadBytes }), loggers);
        _server = new KestrelServer(Options.Create(options), transport, loggers);
    }

    /// <summary>Where it listens. It has the real port once started.</summary>
    public IPEndPoint EndPoint => (IPEndPoint)_listener.EndPoint;

    /// <summary>Starts to serve.</summary>
    /// <exception cref="BindException">The port is not available; the message tells the operator
    /// why.</exception>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        try
        {
            FreePorts.RequireUnshared(EndPoint);
            await _server.StartAsync(this, cancellationToken);
        }
        catch (Exception exception) when (exception is IOException or SocketException)
        {
            throw new BindException("clients", EndPoint, exception);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        using var now = new CancellationTokenSource(TimeSpan.Zero);
        await _server.StopAsync(now.Token);
        _server.Dispose();
    }

    /// <inheritdoc/>
    public HttpContext CreateContext(IFeatureCollection contextFeatures) => new DefaultHttpContext(contextFeatures);

    /// <inheritdoc/>
    public void DisposeContext(HttpContext context, Exception? exception)
    {
        // There is nothing to dispose.
    }

    /// <inheritdoc/>
    public async Task ProcessRequestAsync(HttpContext context)
    {
        // A pipeline of requests must not keep a thread of the pool. New clients need those threads too.
        await Task.Yield();
        if (context.RequestAborted.IsCancellationRequested)
        {
            context.Abort();
            return;
        }

        // A body of a known length is cheap to skip. Its sender can then read why it was refused.
        if (context.Request.ContentLength is not null)
        {
            context.AllowBody(CoordLimits.MaxAdminBodyBytes);
        }

        await _answer(context);
    }
}
