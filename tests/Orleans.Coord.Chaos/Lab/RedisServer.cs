using System.Diagnostics;

namespace Orleans.Coord.Chaos.Lab;

/// <summary>A Redis on a host of its own, which syncs each write before it answers.</summary>
/// <param name="host">The number of the host.</param>
/// <param name="options">The run.</param>
/// <param name="network">The hosts.</param>
internal sealed class RedisServer(int host, Options options, Network network) : IStoreServer
{
    private const int Port = 6379;

    private readonly Lock _gate = new();
    private Process? _process;

    public int Host => host;

    public string Kind => "redis";

    /// <summary>The connection string of a client that waits for the server instead of failing its start.</summary>
    public string ConnectionString => $"{network.ClientAddress(host).Host}:{Port},abortConnect=false";

    public string Folder => Path.Combine(options.Folder, $"redis{host}");

    public void Start()
    {
        lock (_gate)
        {
            if (_process is { HasExited: false })
            {
                Signal("CONT");
                return;
            }

            Directory.CreateDirectory(Folder);
            _process = Process.Start(
                "ip",
                [
                    "netns", "exec", NamespaceNetwork.Name(host), "redis-server", "--port", $"{Port}",
                    "--bind", network.ClientAddress(host).Host, "--protected-mode", "no", "--dir", Folder,
                    "--save", "", "--appendonly", "yes", "--appendfsync", "always",
                    "--logfile", Path.Combine(options.Logs, $"redis{host}.log"),
                ]);
        }
    }

    public void Signal(string name)
    {
        lock (_gate)
        {
            if (_process is { HasExited: false })
            {
                Shell.Signal(name, _process.Id);
            }
        }
    }

    public void Kill()
    {
        lock (_gate)
        {
            _process?.Kill();
            _process?.WaitForExit();
        }
    }
}
