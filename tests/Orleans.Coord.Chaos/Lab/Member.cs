using System.Diagnostics;
using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Orleans.Coord.Chaos.Checks;

namespace Orleans.Coord.Chaos.Lab;

/// <summary>One silo of the ensemble: a process on a host and a disk of its own.</summary>
internal sealed class Member(int id, Options options, Network network, MemberDisk disk)
{
    /// <summary>The port of the probes and the metrics, in a cluster.</summary>
    public const int AdminPort = 8080;

    private static readonly TimeSpan _stopTimeout = TimeSpan.FromMinutes(3);
    private static readonly string[] _lastWords = ["I have been told I am dead", "The others have declared it dead"];
    private static readonly HttpClient _http =
        new(new SocketsHttpHandler { UseProxy = false }) { Timeout = TimeSpan.FromSeconds(3) };

    private readonly Lock _gate = new();
    private readonly Lock _logGate = new();
    private Process? _process;
    private bool _isToldToEnd;
    private volatile bool _isDeclaredDead;

    /// <summary>The application says that something was acknowledged to it.</summary>
    public event Action<Fact>? Stated;

    public int Id { get; } = id;

    /// <summary>Its id in the cluster, if it has lost a disk and so got a new one.</summary>
    public int? NewId { get; set; }

    /// <summary>Its id in the cluster, by which commands and the catalog know it.</summary>
    public int SiloId => NewId ?? Id;

    /// <summary>How wrong its wall clock is, from its next start on.</summary>
    public TimeSpan ClockAhead { get; set; }

    public MemberDisk Disk { get; } = disk;

    public string DataFolder => Path.Combine(Disk.Folder, "data");

    /// <summary>False for a further silo of an application, which has neither a replica nor our ports.</summary>
    public bool HasData => Id <= options.Members - options.Further;

    public string Host => network.ClientAddress(Id).Host;

    /// <summary>Where clients reach it.</summary>
    public string ClientAddress => $"{Host}:{network.ClientAddress(Id).Port}";

    /// <summary>The file with all that it has printed.</summary>
    public string Log => Path.Combine(options.Logs, $"silo{Id}.log");

    public bool IsRunning => _process is { HasExited: false };

    /// <summary>The silo's process. If that is process 1 of a namespace, we have started its parent.</summary>
    public int? ProcessId
    {
        get
        {
            while (_process is { HasExited: false } process)
            {
                if ((options.HasCall ? ChildOf(process) : process.Id) is { } pid)
                {
                    return pid;
                }

                Thread.Sleep(5);
            }

            return null;
        }
    }

    public int Starts { get; private set; }

    /// <summary>How often it has ended although nobody told it to.</summary>
    public int OwnEnds { get; private set; }

    /// <summary>What its process did wrong; null while all is well.</summary>
    public string? Complaint { get; private set; }

    /// <summary>Starts it, unless it runs.</summary>
    /// <param name="fails">Whether it is a release of the application whose start fails.</param>
    public void Start(bool fails = false)
    {
        lock (_gate)
        {
            if (IsRunning)
            {
                return;
            }

            if (_process is { } ended && !_isToldToEnd)
            {
                // This also waits for its last lines.
                ended.WaitForExit();
                OwnEnds++;
                Keep($"--- ended by itself with code {ended.ExitCode}");

                // Orleans ends an application's silo that it has declared dead. Our own silos join again instead.
                Complaint ??= options is { IsApplication: true, HasCall: false } && _isDeclaredDead
                    ? null
                    : $"member {Id} ended by itself with code {ended.ExitCode}";
            }

            Process process = new() { StartInfo = SiloCommand.Of(this, options, network) };
            if (fails)
            {
                process.StartInfo.ArgumentList.Add("failStart=true");
            }

            process.OutputDataReceived += (_, line) => Keep(line.Data);
            process.ErrorDataReceived += (_, line) => Keep(line.Data);
            _isDeclaredDead = false;
            Keep("--- start");
            process.Start();
            process.BeginOutputReadLine();
            process.BeginErrorReadLine();
            (_process, _isToldToEnd) = (process, fails);
            Starts++;
        }
    }

    /// <summary>Starts a release of the application whose start fails, and waits for its end.</summary>
    public void FailToStart()
    {
        Start(fails: true);
        AwaitEnd(_process, "a failed start");
    }

    /// <summary>Does what a service manager does: starts it again if it has ended by itself.</summary>
    public void Supervise()
    {
        lock (_gate)
        {
            if (_process is not null && !_isToldToEnd)
            {
                Start();
            }
        }
    }

    /// <summary>Sends a signal to the process, if there is one.</summary>
    public void Signal(string name)
    {
        lock (_gate)
        {
            if (ProcessId is { } pid)
            {
                _isToldToEnd |= name is "KILL" or "TERM";
                Shell.Signal(name, pid);
            }
        }
    }

    /// <summary>Ends it with a signal and waits for the end.</summary>
    public void End(string signal)
    {
        Process? process;
        lock (_gate)
        {
            process = _process;
            Signal(signal);
        }

        AwaitEnd(process, signal);
    }

    /// <summary>Holds up each of its writes and syncs. Unlike a frozen file system, this ends with the lab.</summary>
    /// <param name="delayMs">For how long each one waits.</param>
    /// <param name="lasting">Completes when the disk is to work again.</param>
    /// <returns>False if there was no process to hold up until the end.</returns>
    public async Task<bool> DelayDiskAsync(int delayMs, Task lasting)
    {
        const string Calls = "pwrite64,fdatasync,fsync";
        using Process? tracer = ProcessId is not { } pid ? null : Process.Start(
            "strace",
            $"-f -qqq -o /dev/null -p {pid} -e trace={Calls} -e inject={Calls}:delay_enter={delayMs}ms");
        await lasting;
        if (tracer is not { HasExited: false })
        {
            return false;
        }

        tracer.Kill();
        await tracer.WaitForExitAsync();
        return true;
    }

    /// <summary>leader, follower or observer; null while it serves nobody.</summary>
    public string? Mode() => (options.Shape == Shape.Store ? GetAsync("/mode").Result.Text : Ask("srvr")).Split('\n')
        .FirstOrDefault(line => line.StartsWith("Mode: ", StringComparison.Ordinal))?["Mode: ".Length..];

    /// <summary>Asks its admin port.</summary>
    public async Task<(bool IsOk, string Text)> GetAsync(string path)
    {
        try
        {
            using HttpResponseMessage answer = await _http.GetAsync(new Uri($"http://{Host}:{AdminPort}{path}"));
            return (answer.IsSuccessStatusCode, await answer.Content.ReadAsStringAsync());
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException or IOException)
        {
            return (false, e.Message);
        }
    }

    /// <summary>What it says of itself, and how full its disk is.</summary>
    public string Describe() =>
        $"member {Id}: {(IsRunning ? "runs" : "ended")}, {Disk.FreeBytes >> 20} MiB free\n{Ask("mntr")}";

    /// <summary>Adds a line to its log, unless it is a fact.</summary>
    public void Keep(string? line)
    {
        if (Fact.Parse(Id, line) is { } fact)
        {
            Stated?.Invoke(fact);
            return;
        }

        if (line is not null && _lastWords.Any(words => line.Contains(words, StringComparison.Ordinal)))
        {
            _isDeclaredDead = true;
            Stated?.Invoke(new Fact(Id, Bystanders.DeclaredDead, 0, Stopwatch.GetTimestamp(), "-", 0));
        }

        lock (_logGate)
        {
            File.AppendAllText(
                Log, string.Create(CultureInfo.InvariantCulture, $"{DateTime.UtcNow:HH:mm:ss.fff} {line}\n"));
        }
    }

    // Null before the parent has forked, and while it ends.
    private static int? ChildOf(Process parent)
    {
        try
        {
            string children = File.ReadAllText($"/proc/{parent.Id}/task/{parent.Id}/children");
            return int.TryParse(children, CultureInfo.InvariantCulture, out int child) ? child : null;
        }
        catch (IOException)
        {
            return null;
        }
    }

    private void AwaitEnd(Process? process, string cause)
    {
        if (process?.WaitForExit(_stopTimeout) == false)
        {
            Complaint ??= $"member {Id} did not end within {_stopTimeout.TotalSeconds} s of {cause}";
            process.Kill();
        }

        // This also waits for its last lines.
        process?.WaitForExit();
        Keep($"--- ended after {cause} with code {process?.ExitCode}");
    }

    private string Ask(string word)
    {
        try
        {
            using var connection = new TcpClient { SendTimeout = 2000, ReceiveTimeout = 2000 };
            (string host, int port) = network.ClientAddress(Id);
            if (!connection.ConnectAsync(host, port).Wait(2000))
            {
                return "no connection within 2 s";
            }

            connection.GetStream().Write(Encoding.ASCII.GetBytes(word));
            using var reader = new StreamReader(connection.GetStream());
            return reader.ReadToEnd();
        }
        catch (Exception e) when (e is IOException or SocketException or AggregateException)
        {
            return e.Message;
        }
    }
}
