using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Gateway;
using Orleans.Coord.Runtime.Figures;
using Orleans.Coord.SiloHost.Telemetry;

namespace Orleans.Coord.SiloHost.Tests.Running;

/// <summary>What a collector gets from a silo, by one setting.</summary>
public sealed class OtlpTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_collector_gets_metrics_traces_and_the_log(bool isGrpc)
    {
        await using Collector collector = await Collector.StartAsync(isGrpc);
        OtlpTarget target = OtlpTarget.Of(new CoordSettings { OtlpEndpoint = collector.Address })! with
        {
            IsGrpc = isGrpc,
        };
        using (ILoggerFactory loggers = SiloRunner.CreateLoggers(new ConfigurationBuilder().Build(), target))
        {
            SiloLog.Starts(loggers.CreateLogger("Orleans.Coord.Silo"), "one silo", "/sent");
        }

        await using (CoordServer server = await CoordServer.StartAsync(new() { InMemory = true }))
        await using (await OtlpExport.StartAsync(target, server.Silo.Gateway))
        {
            await server.Silo.Replica.AskAsync(static _ => true);
            // Spans have a test of their own; here one shows that they are sent.
            using var source = new System.Diagnostics.ActivitySource(CoordMeter.Name);
            source.StartActivity("coord.apply")?.Dispose();
        }

        Assert.Contains("/sent", collector.Got("logs"), StringComparison.Ordinal);
        Assert.Contains("coord.apply", collector.Got("traces"), StringComparison.Ordinal);
        string metrics = collector.Got("metrics");
        Assert.All(
            ["orleans-coord", "znode_count", "coord_has_leader", "orleans.coord.turn.duration"],
            name => Assert.Contains(name, metrics, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("http://collector:4317", true)]
    [InlineData("http://collector:4318", false)]
    public void The_port_says_how_the_collector_is_spoken_to(string address, bool isGrpc) =>
        Assert.Equal(isGrpc, OtlpTarget.Of(new CoordSettings { OtlpEndpoint = address })!.IsGrpc);

    [Theory]
    [InlineData("collector:4317")]
    [InlineData("ftp://collector")]
    public void An_address_that_is_none_is_refused_at_the_start(string address) =>
        Assert.Throws<StartupException>(() => OtlpTarget.Of(new CoordSettings { OtlpEndpoint = address }));

    // Takes what is posted. The names in it are readable without knowing the format.
    private sealed class Collector(WebApplication server) : IAsyncDisposable
    {
        private readonly ConcurrentQueue<(string Path, string Body)> _got = new();

        public string Address => server.Urls.First();

        public static async Task<Collector> StartAsync(bool isGrpc)
        {
            WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
            builder.Logging.ClearProviders();
            builder.WebHost.ConfigureKestrel(kestrel => kestrel.Listen(
                IPAddress.Loopback, 0,
                listen => listen.Protocols = isGrpc ? HttpProtocols.Http2 : HttpProtocols.Http1));
            var collector = new Collector(builder.Build());
            collector.Serve(isGrpc);
            return await collector.StartedAsync();
        }

        // The end of the path over HTTP, a part of the service's name over gRPC.
        public string Got(string signal) => string.Concat(_got
            .Where(one => one.Path.Contains(signal.TrimEnd('s'), StringComparison.Ordinal))
            .Select(static one => one.Body));

        public ValueTask DisposeAsync() => server.DisposeAsync();

        private async Task<Collector> StartedAsync()
        {
            await server.StartAsync();
            return this;
        }

        private void Serve(bool isGrpc) => server.Run(async context =>
        {
            using var body = new StreamReader(context.Request.Body, Encoding.Latin1);
            _got.Enqueue((context.Request.Path.Value!, await body.ReadToEndAsync()));
            if (isGrpc)
            {
                // An empty message, which says that all was taken.
                context.Response.ContentType = "application/grpc";
                await context.Response.Body.WriteAsync(new byte[5]);
                context.Response.AppendTrailer("grpc-status", "0");
            }
        });
    }
}
