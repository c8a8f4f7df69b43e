using System.CommandLine;
using System.Runtime;
using System.Runtime.InteropServices;
using Microsoft.Extensions.Configuration;
using static Orleans.Coord.SiloHost.SettingOptions;

namespace Orleans.Coord.SiloHost;

/// <summary><c>./coord up</c>: runs a silo, or several of one ensemble.</summary>
internal static class UpCommand
{
    private const int LinuxSigUsr1 = 10;
    private const int LinuxSigUsr2 = 12;
    private const int LinuxSigXfsz = 25;

    private static readonly Option<int?> Port = new("--port")
    {
        HelpName = "PORT",
        Description = "Port for ZooKeeper clients; 0 means any free port (Coord:ClientPort, default 2181)",
    };

    private static readonly Option<string?> Data = new("--data")
    {
        HelpName = "FOLDER",
        Description = "Folder for the log and the snapshots (Coord:DataDirectory, default ./data)",
    };

    private static readonly Option<string?> Address = new("--address")
    {
        HelpName = "ADDRESS",
        Description = "Where to listen: localhost, * or an IP address (Coord:ClientAddress, default localhost). In a "
            + "cluster: this silo's own HOST or HOST:PORT (Coord:MemberAddress)",
    };

    private static readonly Option<string?> Cluster = new("--cluster")
    {
        HelpName = "HOST,HOST,HOST",
        Description = "Run one member of a cluster: the same list of machines on each of them (Coord:Cluster)",
    };

    private static readonly Option<string?> Join = new("--join")
    {
        HelpName = "HOST",
        Description = "Join the cluster of that member as an observer, with a fresh id (Coord:Cluster and Coord:Join)",
    };

    private static readonly Option<string?> Key = new("--key")
    {
        HelpName = "FILE",
        Description = "The members' key, which `coord key new FILE` creates (Coord:EnsembleKeyFile)",
    };

    private static readonly Option<string?> Allow = new("--allow")
    {
        HelpName = "NETWORKS|any|none",
        Description = "Where clients without a login may come from, besides this machine, such as 10.0.0.0/8 "
            + "(Coord:AllowAnonymous)",
    };

    private static readonly Option<bool> AcceptTailLoss = new("--accept-tail-loss")
    {
        Description = "Start even if the last batch of the log is damaged; this batch may have been acknowledged",
    };

    private static readonly Option<string?> Host = new("--host")
    {
        HelpName = "orleans|standalone",
        Description = "standalone leaves Orleans out, and with it grains and namespaces (Coord:Host, default orleans "
            + "without Coord:Members)",
    };

    private static readonly Option<int?> Nodes = new("--nodes")
    {
        HelpName = "N",
        Description = "Run 3, 5 or 7 silos of one ensemble on this machine; --port is the first one's client port",
    };

    /// <summary>The command.</summary>
    public static Command Create()
    {
        var up = new Command("up", "Run a silo until Ctrl-C")
        {
            Port, Data, Address, Cluster, Join, Key, Allow, Set, Config, Host, Nodes, AcceptTailLoss,
        };
        up.SetAction((parsed, cancelled) => Program.GuardAsync(() => RunAsync(parsed, cancelled)));
        return up;
    }

    private static async Task<int> RunAsync(ParseResult parsed, CancellationToken cancelled)
    {
        IConfigurationRoot configuration = SettingsLoader.Load(parsed.GetValue(Config), Overrides(parsed));
        if (parsed.GetValue(Address) is { } address)
        {
            // In a cluster, the address for clients follows from the member's.
            bool namesMember = address is not ("*" or "0.0.0.0" or "::")
                && !string.IsNullOrWhiteSpace(configuration["Coord:Cluster"]);
            configuration[namesMember ? "Coord:MemberAddress" : "Coord:ClientAddress"] = address;
        }

        CoordSettings settings = SettingsLoader.Bind(configuration);
        if (settings.HasCluster && parsed.GetValue(Nodes) is not null)
        {
            throw new StartupException("--nodes runs a whole ensemble on this machine. Use it without a cluster.");
        }

        // A turn may wait for the database. On a polling thread, it would keep the database's answer from being read.
        if (!settings.IsInStore)
        {
            AnswerOnPollingThread();
        }

        HeapPages.Enlarge();
        // Compacting a large tree would stop the process for longer than an election time-out.
        GCSettings.LatencyMode = GCLatencyMode.SustainedLowLatency;
        // Not disposed, because a late signal may still use it.
        var stop = CancellationTokenSource.CreateLinkedTokenSource(cancelled);
        // A write beyond `ulimit -f` then fails with a reason. The signal would end the process without one.
        using PosixSignalRegistration? fileSize = Ignore(LinuxSigXfsz);
        // Jobs that rotate logs send these three signals, to all members at once.
        using PosixSignalRegistration? firstUser = Ignore(LinuxSigUsr1), secondUser = Ignore(LinuxSigUsr2);
        bool isService = parsed.GetValue(Nodes) is null
            && Console.IsInputRedirected && Console.IsOutputRedirected && Console.IsErrorRedirected;
        using var hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, context =>
        {
            if (isService)
            {
                context.Cancel = true;
                return;
            }

            // The terminal was closed. The process ends when this returns, unless it has stopped in order by then.
            _ = stop.CancelAsync();
            Thread.Sleep(Program.StopTime);
        });
        return parsed.GetValue(Nodes) is { } nodes
            ? await Ensemble.RunAsync(settings, nodes, ForEveryMember(parsed), [.. Sets(parsed)], stop.Token)
            : await SiloRunner.RunAsync(settings, configuration, stop.Token);
    }

    private static PosixSignalRegistration? Ignore(int signal) => OperatingSystem.IsLinux()
        ? PosixSignalRegistration.Create((PosixSignal)signal, static context => context.Cancel = true)
        : null;

    // For the sockets that .NET polls, such as those of Orleans. It saves a switch between threads for each read. .NET
    // reads the variable when the process opens its first socket.
    private static void AnswerOnPollingThread() =>
        Program.SetDefault("DOTNET_SYSTEM_NET_SOCKETS_INLINE_COMPLETIONS", "1");

    // Ports, addresses and data are each member's own. Everything else is passed on unchanged.
    private static string[] ForEveryMember(ParseResult parsed) =>
    [
        .. new[] { Config, Key, Allow }.SelectMany(
            option => parsed.GetValue(option) is { } value ? new[] { option.Name, value } : []),
    ];

    // An unset variable in a script must not start a silo alone.
    private static string NotEmpty(Option option, string value) => string.IsNullOrWhiteSpace(value)
        ? throw new StartupException($"{option.Name} is empty. Write {option.Name} {option.HelpName}.")
        : value;

    private static IEnumerable<KeyValuePair<string, string?>> Overrides(ParseResult parsed)
    {
        foreach (KeyValuePair<string, string?> pair in Sets(parsed))
        {
            yield return pair;
        }

        if (parsed.GetValue(Port) is { } port)
        {
            yield return new("Coord:ClientPort", port.ToString());
        }

        if (parsed.GetValue(Data) is { } data)
        {
            yield return new("Coord:DataDirectory", data);
        }

        if (parsed.GetValue(Cluster) is { } cluster)
        {
            yield return parsed.GetValue(Join) is null
                ? new("Coord:Cluster", NotEmpty(Cluster, cluster))
                : throw new StartupException(
                    "--cluster founds a cluster, and --join adds to one. Use only one of them.");
        }

        if (parsed.GetValue(Join) is { } member)
        {
            yield return new("Coord:Cluster", NotEmpty(Join, member));
            yield return new("Coord:Join", "true");
        }

        if (parsed.GetValue(Key) is { } key)
        {
            yield return new("Coord:EnsembleKeyFile", NotEmpty(Key, key));
        }

        if (parsed.GetValue(Allow) is { } allowed)
        {
            yield return new("Coord:AllowAnonymous", NotEmpty(Allow, allowed));
        }

        if (parsed.GetValue(Host) is { } host)
        {
            yield return new("Coord:Host", host);
        }

        if (parsed.GetValue(AcceptTailLoss))
        {
            yield return new("Coord:AcceptTailLoss", "true");
        }
    }
}
