using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client.Hosting.Tests;

/// <summary>Tests with real hosts, whose work a witness sees.</summary>
public abstract class WithHosts : WithOneServer
{
    private protected Witness Seen { get; } = new();

    private protected TestLog Log { get; } = new();

    private protected CoordSingletons Singletons => new(Source);

    private protected async Task<TestHost> StartAsync(
        string name, Action<IServiceCollection> add, string? standby = null, Action<CoordClientOptions>? client = null)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection([new("Coord:Standby", standby)]);
        builder.Services.AddSingleton<ILoggerFactory>(Log).AddSingleton(new Place(name, Seen)).AddCoordClient(options =>
        {
            PatientClient.Configure(options);
            options.ConnectionString = Server.ConnectionString;
            client?.Invoke(options);
        });
        add(builder.Services);
        builder.Services.AddHealthChecks();
        var host = new TestHost(builder.Build());
        try
        {
            await host.Host.StartAsync();
            return host;
        }
        catch
        {
            await ((IAsyncDisposable)host.Host).DisposeAsync();
            throw;
        }
    }

    /// <summary>A host's name at the witness.</summary>
    internal sealed record Place(string Name, Witness Witness);

    /// <summary>
    /// Knows where each piece of work runs. It notices two runs at once, and a token that does not rise.
    /// </summary>
    internal sealed class Witness
    {
        private readonly Dictionary<string, long> _tokens = [];

        // With this lock, each run that SharesAsync has seen is in Begun too.
        private readonly Lock _gate = new();

        public ConcurrentDictionary<string, string> Working { get; } = new();

        public ConcurrentQueue<(string What, string Host)> Begun { get; } = new();

        public ConcurrentQueue<string> Faults { get; } = new();

        public ConcurrentDictionary<string, CoordSingletonRun> Runs { get; } = new();

        /// <summary>Gets the work's name and its host's.</summary>
        public Func<string, string, CancellationToken, Task> Work { get; set; } = Forever;

        public static Task Forever(string what, string host, CancellationToken lost) =>
            Task.Delay(Timeout.Infinite, lost);

        public async Task RunAsync(string what, string host, long token, CancellationToken lost)
        {
            Func<string, string, CancellationToken, Task> work = Work;
            lock (_gate)
            {
                if (!Working.TryAdd(what, host) || token <= _tokens.GetValueOrDefault(what))
                {
                    Faults.Enqueue(what);
                }

                _tokens[what] = token;
                Begun.Enqueue((what, host));
            }

            try
            {
                await work(what, host, lost);
            }
            finally
            {
                Working.TryRemove(what, out _);
            }
        }

        /// <summary>Waits for shares such as <c>ann 2, bob 3</c>.</summary>
        public Task SharesAsync(string shares) =>
            Eventually.TrueAsync(() => shares == Shares(), $"the shares are '{shares}'");

        private string Shares()
        {
            lock (_gate)
            {
                return string.Join(
                    ", ",
                    Working.Values.CountBy(static host => host).Select(static one => $"{one.Key} {one.Value}").Order());
            }
        }
    }

    internal sealed class Poller(Place place) : ICoordSingleton
    {
        public Task RunAsync(CoordSingletonRun run, CancellationToken cancellationToken)
        {
            place.Witness.Runs[run.Key ?? run.Name] = run;
            return place.Witness.RunAsync(run.Key ?? run.Name, place.Name, run.FencingToken, cancellationToken);
        }
    }

    internal sealed class Feed(CoordDataSource source, Place place) : LeaderBackgroundService(source, "/feed")
    {
        protected override Task LeadAsync(CoordHandle leadership, CancellationToken lost) =>
            place.Witness.RunAsync("feed", place.Name, leadership.FencingToken, lost);
    }

    internal sealed record TestHost(IHost Host) : IAsyncDisposable
    {
        public T Get<T>()
            where T : notnull => Host.Services.GetRequiredService<T>();

        public void SetStandby(string value)
        {
            Get<IConfiguration>()["Coord:Standby"] = value;
            ((IConfigurationRoot)Get<IConfiguration>()).Reload();
        }

        /// <summary>What the checks that are not healthy say.</summary>
        public async Task<string> ProblemsAsync() => string.Join(' ',
            from entry in (await Get<HealthCheckService>().CheckHealthAsync()).Entries.Values
            where entry.Status != HealthStatus.Healthy
            select $"{entry.Status}: {entry.Description}");

        public async ValueTask DisposeAsync()
        {
            await Host.StopAsync();
            await ((IAsyncDisposable)Host).DisposeAsync();
        }
    }
}
