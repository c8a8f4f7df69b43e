using System.Globalization;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Orleans.Coord;
using Orleans.Coord.Client.Hosting;

namespace Aspire.Hosting.ApplicationModel;

/// <summary>The servers of a resource, in the app host's process; they end with it.</summary>
internal sealed class CoordMembers : IHealthCheck, IAsyncDisposable
{
    private readonly string _tokenFile = Path.Combine(Path.GetTempPath(), $"coord-{Guid.NewGuid():N}");
    private CoordServer[] _servers = [];
    private CoordDataSource? _clients;

    /// <summary>What clients connect to.</summary>
    public string ConnectionString => string.Join(',', _servers.Select(static server => server.ConnectionString));

    /// <summary>Each server's dashboard, with its login.</summary>
    public IReadOnlyList<string> Dashboards { get; private set; } = [];

    /// <exception cref="CoordServerException">A server cannot start.</exception>
    public async Task StartAsync(CoordResource resource, ILogger logger, CancellationToken cancellationToken)
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        int[] adminPorts = FreePorts.Find(resource.Members);
        string? members = resource.Members > 1 ? NameMembers(resource) : null;
        Task<CoordServer>[] starting = [.. adminPorts.Select((adminPort, index) =>
        {
            var options = new CoordServerOptions
            {
                ReplicaId = index + 1,
                Members = members,
                Port = resource.Port == 0 ? 0 : resource.Port + index,
                DataDirectory = members is null || resource.DataDirectory is null
                    ? resource.DataDirectory
                    : Path.Combine(resource.DataDirectory, Text(index + 1)),
                LoggerFactory = new OneLogger(logger),
                Settings =
                {
                    ["AdminPort"] = Text(adminPort),
                    ["AdminTokenFile"] = _tokenFile,
                    ["Dashboard"] = "true",
                },
            };
            foreach ((string name, string value) in resource.Settings)
            {
                options.Settings[name] = value;
            }

            options.InMemory = options.DataDirectory is null && !options.Settings.ContainsKey("DataDirectory");
            return StartAsync(options, stop);
        })];
        try
        {
            _servers = await Task.WhenAll(starting).ConfigureAwait(false);
        }
        catch
        {
            // The servers that did start end with this object.
            _servers = [.. starting.Where(static start => start.IsCompletedSuccessfully).Select(static s => s.Result)];
            throw;
        }

        string token = (await File.ReadAllTextAsync(_tokenFile, cancellationToken).ConfigureAwait(false)).Trim();
        Dashboards = [.. adminPorts.Select(port => $"http://127.0.0.1:{Text(port)}/dashboard#login={token}")];
        _clients = CoordDataSource.Create(ConnectionString);
    }

    public Task<HealthCheckResult> CheckHealthAsync(
        HealthCheckContext context, CancellationToken cancellationToken = default) => _clients is null
        ? Task.FromResult(HealthCheckResult.Unhealthy("The servers have not started"))
        : new CoordHealthCheck(_clients).CheckHealthAsync(context, cancellationToken);

    public async ValueTask DisposeAsync()
    {
        if (_clients is not null)
        {
            await _clients.DisposeAsync().ConfigureAwait(false);
        }

        await Task.WhenAll(_servers.Select(static server => server.DisposeAsync().AsTask())).ConfigureAwait(false);
        File.Delete(_tokenFile);
    }

    // If one server cannot start, the others must not wait for it.
    private static async Task<CoordServer> StartAsync(CoordServerOptions options, CancellationTokenSource stop)
    {
        try
        {
            return await CoordServer.StartAsync(options, stop.Token).ConfigureAwait(false);
        }
        catch
        {
            await stop.CancelAsync().ConfigureAwait(false);
            throw;
        }
    }

    // Members with folders remember the addresses of the others, so they keep their ports.
    private static string NameMembers(CoordResource resource)
    {
        string? file = resource.DataDirectory is { } folder ? Path.Combine(folder, "members") : null;
        if (File.Exists(file))
        {
            return File.ReadAllText(file);
        }

        string members = string.Join(',', FreePorts.Find(resource.Members)
            .Select(static (port, index) => $"{Text(index + 1)}=127.0.0.1:{Text(port)}"));
        if (file is not null)
        {
            Directory.CreateDirectory(resource.DataDirectory!);
            File.WriteAllText(file, members);
        }

        return members;
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    /// <summary>Sends everything that the servers log to the resource's own log.</summary>
    private sealed class OneLogger(ILogger logger) : ILoggerFactory
    {
        public ILogger CreateLogger(string categoryName) => logger;

        public void AddProvider(ILoggerProvider provider)
        {
        }

        public void Dispose()
        {
        }
    }
}
