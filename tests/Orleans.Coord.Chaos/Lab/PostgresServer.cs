using System.Diagnostics;

namespace Orleans.Coord.Chaos.Lab;

/// <summary>A PostgreSQL with Orleans' tables, and at times a standby on the same host.</summary>
/// <param name="host">The number of the host.</param>
/// <param name="options">The run.</param>
/// <param name="network">The hosts.</param>
internal sealed class PostgresServer(int host, Options options, Network network) : IStoreServer
{
    private const int Port = 5432;
    private const int StandbyPort = 5433;
    private const int PoolerPort = 6432;

    private readonly Lock _gate = new();
    private Process? _primary;
    private Process? _standby;
    private Process? _pooler;

    public int Host => host;

    public string Kind => options.Store;

    /// <summary>Where the silos connect.</summary>
    public int ClientPort => options.HasPooler ? PoolerPort : Port;

    /// <summary>That of the manual, with a pool that the database can fill for all silos at once.</summary>
    public string ConnectionString =>
        $"Host={Address};Port={ClientPort};Username=coord;Database=postgres;Maximum Pool Size=15"
        + (Kind == "call" ? "" : ";Application Name=coord;No Reset On Close=true;Connection Lifetime=5");

    private string Programs => options.PostgresPrograms;

    private string Address => network.ClientAddress(host).Host;

    public string Folder => Path.Combine(options.Folder, "postgres");

    // PostgreSQL refuses to run as root. Its shared memory ends with its namespace.
    private string[] Launcher =>
    [
        "ip", "netns", "exec", NamespaceNetwork.Name(host),
        "unshare", "--user", "--map-user=nobody", "--map-group=nogroup", "--ipc",
    ];

    public void Start()
    {
        lock (_gate)
        {
            if (_primary is { HasExited: false })
            {
                Signal("CONT");
            }
            else if (Directory.Exists(Folder))
            {
                _primary = Launch(Folder, Port);
            }
            else
            {
                Shell.Run([.. Launcher, $"{Programs}/initdb", "--auth=trust", "--no-sync", "--username=coord", Folder]);
                File.WriteAllLines(
                    Path.Combine(Folder, "pg_hba.conf"), ["host all all all trust", "host replication all all trust"]);
                _primary = Launch(Folder, Port);
                if (options.PostgresTables is { } script)
                {
                    Client("psql", Port, "--set=ON_ERROR_STOP=1", $"--file={script}", "postgres");
                }
            }

            _pooler ??= options.HasPooler ? LaunchPooler() : null;
        }
    }

    public void Signal(string name)
    {
        lock (_gate)
        {
            if (_primary is { HasExited: false })
            {
                // The first process comes first, so that it makes no further ones meanwhile.
                Shell.Signal(name, _primary.Id);
                Shell.Run(["sh", "-c", $"kill -{name} $(ps -o pid= --ppid {_primary.Id}) || true"]);
            }
        }
    }

    public void Kill()
    {
        lock (_gate)
        {
            Signal("CONT");
            End(_standby);
            End(_primary);
        }
    }

    /// <summary>Ends all connections, and leads new ones to a new standby. They stay there afterwards.</summary>
    public void LeadToStandby()
    {
        lock (_gate)
        {
            string copy = $"{Folder}-standby";
            End(_standby);
            Shell.Run(["rm", "-rf", copy]);
            Client("pg_basebackup", Port, "--no-sync", "--checkpoint=fast", "--write-recovery-conf", $"-D{copy}");
            _standby = Launch(copy, StandbyPort);
            Redirect($"add rule ip failover in tcp dport {Port} tcp flags syn redirect to {StandbyPort}");
            Client(
                "psql", Port, "postgres",
                "--command=SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'coord'");
        }
    }

    /// <summary>New connections reach the primary again.</summary>
    public void LeadToPrimary() => Redirect("flush chain ip failover in");

    // This is PostgreSQL's immediate stop, after which it recovers as from a crash.
    private static void End(Process? server)
    {
        if (server is { HasExited: false })
        {
            Shell.Signal("QUIT", server.Id);
            server.WaitForExit();
        }
    }

    // It outlives the faults of its server, and ends with this program's namespace.
    private Process LaunchPooler()
    {
        string settings = Path.Combine(options.Folder, "pgbouncer.ini");
        File.WriteAllLines(
            settings,
            [
                "[databases]", $"postgres = host={Address} port={Port} user=coord", "[pgbouncer]",
                $"listen_addr = {Address}", $"listen_port = {PoolerPort}", "unix_socket_dir =", "auth_type = any",
                "pool_mode = transaction", "max_client_conn = 500", "server_login_retry = 1",
                $"logfile = {Path.Combine(options.Logs, "pgbouncer.log")}",
            ]);
        string[] words = [.. Launcher, "pgbouncer", "--quiet", settings];
        return Process.Start(words[0], words[1..]);
    }

    private Process Launch(string folder, int port)
    {
        string[] words =
        [
            .. Launcher, $"{Programs}/postgres", $"-D{folder}", $"-p{port}", $"-h{Address}",
            "--unix-socket-directories=", "--dynamic-shared-memory-type=mmap", "--logging-collector=on",
            $"--log-directory={options.Logs}", $"--log-filename=postgres{port}.log",
        ];

        // Its only words there say where its log is.
        Process server = Process.Start(new ProcessStartInfo(words[0], words[1..]) { RedirectStandardError = true })!;
        while (!server.HasExited)
        {
            try
            {
                Client("pg_isready", port);
                return server;
            }
            catch (LabException)
            {
                Thread.Sleep(200);
            }
        }

        throw new LabException($"PostgreSQL in {folder} has ended with code {server.ExitCode}.");
    }

    // On the server's own host, which no cut and no redirection affects.
    private void Client(string program, int port, params string[] words) => Shell.Run(
        [.. Launcher, $"{Programs}/{program}", $"--host={Address}", $"--port={port}", "--username=coord", .. words]);

    private void Redirect(string change) => Shell.Run(
    [
        "ip", "netns", "exec", NamespaceNetwork.Name(host), "nft",
        $"add table ip failover; add chain ip failover in {{ type nat hook prerouting priority -100; }}; {change}",
    ]);
}
