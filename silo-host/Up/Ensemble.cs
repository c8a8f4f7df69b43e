using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Runtime.InteropServices;
using System.Text;

namespace Orleans.Coord.SiloHost;

/// <summary>
/// Runs a whole ensemble on this machine, to try it and to see what failures look like. Each member is a process with
/// its own data directory. A member that dies is started again.
/// </summary>
internal sealed class Ensemble
{
    private const string ErrorMark = "coord: ";

    private static readonly TimeSpan _restartDelay = TimeSpan.FromSeconds(1);

    private readonly int _count;
    private readonly int _firstPort;
    private readonly CoordSettings _checked;
    private readonly string _data;
    private readonly string[] _options;
    private readonly KeyValuePair<string, string?>[] _settings;
    private readonly string[] _members;
    private readonly TaskCompletionSource[] _ready;
    private readonly string?[] _errors;

    private Ensemble(
        int count, CoordSettings settings, string data, string[] options, KeyValuePair<string, string?>[] given)
    {
        _checked = settings;
        _settings = given;
        _count = count;
        _firstPort = settings.ClientPort;
        _data = data;
        _options = options;
        // Silos whose log is in a store find each other there.
        _members = settings.IsInStore ? []
            : [.. PeerPorts(settings, count, data).Select(static port => HostPort.Format("127.0.0.1", port))];
        _errors = new string?[count];
        _ready = [.. Enumerable.Range(0, count).Select(
            _ => new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously))];
    }

    /// <summary>Runs the members until cancelled.</summary>
    /// <param name="settings">Checked settings, with the first ports and the folder in which each member gets a
    /// folder.</param>
    /// <param name="count">3, 5 or 7.</param>
    /// <param name="options">Options for every member.</param>
    /// <param name="given">Settings from the command line for every member.</param>
    /// <param name="cancelled">Ends all of them.</param>
    /// <exception cref="StartupException">The number or the ports cannot be used, or a member refuses to
    /// start.</exception>
    public static async Task<int> RunAsync(
        CoordSettings settings, int count, string[] options, KeyValuePair<string, string?>[] given,
        CancellationToken cancelled)
    {
        if (count is not (3 or 5 or 7))
        {
            throw new StartupException(
                $"--nodes is {count}; it must be 3, 5 or 7, so that a majority survives failures.");
        }

        if (settings.ClientPort == 0 || settings.ClientPort + count > 65_536)
        {
            throw new StartupException(
                $"--port is {settings.ClientPort}; the members take this port and the {count - 1} that follow.");
        }

        RefuseOwnGroup(settings);
        foreach ((string name, int first) in OtherPorts(settings))
        {
            if (first + count > 65_536)
            {
                throw new StartupException(
                    $"Setting Coord:{name} is {first}; the members take this port and the {count - 1} that follow.");
            }
        }

        RefuseBusyPorts(settings, count);
        string data = Path.GetFullPath(settings.DataDirectory);
        if (!Wal.DataDirectory.Exists(Path.Combine(data, "1")) && Wal.ZooKeeperData.Refusal(data) is { } refusal)
        {
            throw new StartupException(refusal);
        }

        RefuseOtherCount(data, count);
        string host = settings.Host.Length > 0 ? settings.Host : Hosts.Orleans;
        Terminal.Print($"coord: {count} silos of one ensemble, {host} host; data in {data}/1 to {data}/{count}");
        var ensemble = new Ensemble(count, settings, data, [.. options, .. KeyOptions(settings, data)], given);
        return await ensemble.RunAsync(cancelled);
    }

    // Each member is told its id and the other members, so the operator's own settings for that would be lost.
    private static void RefuseOwnGroup(CoordSettings settings)
    {
        string[] own = [nameof(CoordSettings.ReplicaId), nameof(CoordSettings.Members), nameof(CoordSettings.Join)];
        if (Setting.All.FirstOrDefault(s => own.Contains(s.Path) && s.IsChanged(settings)) is { } chosen)
        {
            throw new StartupException(
                $"--nodes configures the group itself, and cannot use the setting Coord:{chosen.Path}. Remove the "
                + "setting, or start each silo separately without --nodes.");
        }
    }

    // The old members would refuse the new ones, which could then form a second, empty group.
    private static void RefuseOtherCount(string data, int count)
    {
        try
        {
            if (Wal.FirstVoters.Read(Path.Combine(data, "1"), new Wal.NativeDisk()) is { Count: > 1 } first
                && first.Count != count)
            {
                throw new StartupException(
                    $"--nodes is {count}, but the ensemble in {data} began with {first.Count} members. Use --nodes "
                    + $"{first.Count}, or another --data.");
            }
        }
        catch (IOException)
        {
            // That member reports what is wrong with its directory.
        }
    }

    // The member would say so too, but its line would be lost among the warnings of the others.
    private static void RefuseBusyPorts(CoordSettings settings, int count)
    {
        IPAddress address = IPAddress.TryParse(settings.ClientAddress, out IPAddress? own) ? own : IPAddress.Loopback;
        int first = settings.ClientPort;
        int busy = Enumerable.Range(first, count).FirstOrDefault(port => !FreePorts.IsFree(port, address));
        if (busy != 0)
        {
            throw new StartupException(
                $"The members need the ports {first} to {first + count - 1}, but {new IPEndPoint(address, busy)} is "
                + "in use or not available. Stop the program that uses it, or choose another --port.");
        }
    }

    private async Task<int> RunAsync(CancellationToken cancelled)
    {
        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancelled);
        Task<int>[] members = [.. Enumerable.Range(1, _count).Select(id => KeepRunningAsync(id, ending))];
        Task allReady = Task.WhenAll(_ready.Select(r => r.Task));
        Task first = await Task.WhenAny([allReady, .. members]);
        if (first == allReady)
        {
            Terminal.Print("ready " + string.Join(',', Enumerable.Range(0, _count).Select(
                i => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{_firstPort + i}"))));
        }

        int[] codes = await Task.WhenAll(members);
        return codes.Max();
    }

    // A member that was ready once is started again when it dies. One that never was ends the others too.
    private async Task<int> KeepRunningAsync(int id, CancellationTokenSource ending)
    {
        while (true)
        {
            int code = await RunMemberAsync(id, ending.Token);
            if (ending.IsCancellationRequested)
            {
                return _ready[id - 1].Task.IsCompleted ? 0 : code;
            }

            if (!_ready[id - 1].Task.IsCompleted)
            {
                await ending.CancelAsync();
                // This is printed last. The others warn about the loss while they stop, which would hide the reason.
                throw new StartupException(
                    $"Silo {id} ended with code {code} before it was ready, so the others were stopped. "
                    + (_errors[id - 1] ?? $"See the lines that begin with [{id}]."));
            }

            Terminal.Print($"coord: silo {id} ended with code {code}; starting it again");
            await Task.Delay(_restartDelay, ending.Token).ContinueWith(_ => { }, TaskScheduler.Default);
        }
    }

    private async Task<int> RunMemberAsync(int id, CancellationToken cancelled)
    {
        using Process process = new() { StartInfo = StartInfo(id), EnableRaisingEvents = true };
        process.OutputDataReceived += (_, line) => Pass(id, line.Data);
        process.ErrorDataReceived += (_, line) => Pass(id, line.Data);
        try
        {
            process.Start();
        }
        catch (System.ComponentModel.Win32Exception e)
        {
            Pass(id, ErrorMark + e.Message);
            return 1;
        }

        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        await using (cancelled.Register(() => Terminate(process)))
        {
            await process.WaitForExitAsync(CancellationToken.None);
        }

        return process.ExitCode;
    }

    // What `dotnet` needs to run this program; nothing if the program is a binary of its own.
    private static string[] Program() =>
        Path.GetFileNameWithoutExtension(Environment.ProcessPath) == "dotnet"
            ? [Path.Combine(AppContext.BaseDirectory, typeof(Ensemble).Assembly.GetName().Name + ".dll")]
            : [];

    private ProcessStartInfo StartInfo(int id)
    {
        string port = (_firstPort + id - 1).ToString(CultureInfo.InvariantCulture);
        string number = id.ToString(CultureInfo.InvariantCulture);
        string[] group = _members.Length == 0 ? []
            : ["Coord:Cluster=" + string.Join(',', _members), "Coord:MemberAddress=" + _members[id - 1]];
        string[] settings =
        [
            .. group, .. PortsOf(_checked, id), "Coord:ClientAddress=" + _checked.ClientAddress,
            "Coord:Host=" + _checked.Host,
        ];
        string[] arguments =
        [
            .. Program(), "up", "--port", port, "--data", Path.Combine(_data, number), .. _options,
            .. settings.SelectMany(setting => new[] { "--set", setting }),
        ];
        var start = new ProcessStartInfo(Environment.ProcessPath!, arguments)
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            StandardOutputEncoding = Encoding.UTF8,
            StandardErrorEncoding = Encoding.UTF8,
        };
        foreach ((string key, string? value) in _settings)
        {
            // Everybody on the machine can read a command line, and a setting may be a password.
            start.Environment[key.Replace(":", "__", StringComparison.Ordinal)] = value;
        }

        return start;
    }

    /// <summary>
    /// One member's ports. The first member has the configured ones, and the others the following ones.
    /// </summary>
    internal static IEnumerable<string> PortsOf(CoordSettings settings, int id) =>
        OtherPorts(settings).Select(port => string.Create(
            CultureInfo.InvariantCulture, $"Coord:{port.Name}={port.First + id - 1}"));

    private static (string Name, int First)[] OtherPorts(CoordSettings settings) =>
    [
        .. new[]
        {
            (nameof(settings.SiloPort), settings.SiloPort),
            (nameof(settings.GrainClientPort), settings.GrainClientPort),
            (nameof(settings.LinkPort), settings.LinkPort),
            (nameof(settings.AdminPort), settings.AdminPort),
            ("ClientTls:Port", settings.ClientTls.Port),
        }.Where(static port => port.Item2 > 0),
    ];

    private void Pass(int id, string? line)
    {
        if (line is null)
        {
            return;
        }

        if (line.StartsWith("ready ", StringComparison.Ordinal))
        {
            _ready[id - 1].TrySetResult();
        }
        else
        {
            Terminal.Print($"[{id}] {line}");
        }

        if (line.StartsWith(ErrorMark, StringComparison.Ordinal))
        {
            _errors[id - 1] = line[ErrorMark.Length..];
        }
    }

    // SIGTERM, so that the member transfers leadership and closes its files. .NET has no portable way to send it.
    private static void Terminate(Process process)
    {
        const int SigTerm = 15;
        if (OperatingSystem.IsWindows())
        {
            // Windows has no such signal, but Ctrl-C reaches all processes of a console. In other cases the member is
            // killed, which loses nothing that it has acknowledged.
            _ = Task.Delay(TimeSpan.FromSeconds(10)).ContinueWith(_ => process.Kill(), TaskScheduler.Default);
        }
        else if (!process.HasExited)
        {
            _ = SendSignal(process.Id, SigTerm);
        }
    }

    [DllImport("libc", EntryPoint = "kill")]
    private static extern int SendSignal(int process, int signal);

    // The members authenticate each other with a key that is created here, unless the settings say otherwise.
    private static string[] KeyOptions(CoordSettings settings, string data) =>
        PeerSecurity.IsChosen(settings) ? [] : ["--key", OwnKey.In(data)];

    // The ports of the last run, if they are still free, because Orleans clients and the configuration have them.
    private static int[] PeerPorts(CoordSettings settings, int count, string data)
    {
        string file = Path.Combine(data, "peer-ports");
        int[] ports = File.Exists(file)
            ? [.. File.ReadLines(file).Select(line => int.TryParse(line, out int port) ? port : 0)]
            : [];
        if (settings.LinkPort != 0)
        {
            ports = [.. Enumerable.Range(settings.LinkPort, count)];
        }
        else if (ports.Length != count || !Array.TrueForAll(ports, port => FreePorts.IsFree(port)))
        {
            ports = [.. Enumerable.Range(ClusterList.DefaultPort, count).Select(FreePorts.Prefer)];
        }

        Directory.CreateDirectory(data);
        File.WriteAllLines(file, ports.Select(port => port.ToString(CultureInfo.InvariantCulture)));
        return ports;
    }
}
