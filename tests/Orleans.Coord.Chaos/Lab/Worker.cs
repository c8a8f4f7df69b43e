using System.Diagnostics;
using System.Globalization;
using Orleans.Coord.Chaos.Checks;

namespace Orleans.Coord.Chaos.Lab;

/// <summary>The process of an application without Orleans, which has jobs and locks at each silo's port.</summary>
internal sealed class Worker(Options options, string servers, Action<Fact> hear)
{
    /// <summary>For how long it blocks its thread pool. A session on a port ends well within that time.</summary>
    public const int BlockSeconds = 35;

    private readonly Lock _logGate = new();
    private Process? _process;

    public void Start(bool fails = false)
    {
        string[] arguments =
            [options.Holders, $"worker={servers}", $"blockSeconds={BlockSeconds}", $"failStart={fails}"];
        Process process = new()
        {
            StartInfo = new("dotnet", arguments) { RedirectStandardOutput = true, RedirectStandardError = true },
        };
        process.OutputDataReceived += (_, line) => Keep(line.Data);
        process.ErrorDataReceived += (_, line) => Keep(line.Data);
        process.Start();
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        _process = process;
    }

    /// <summary>Starts a release whose start fails, and waits for its end.</summary>
    public void FailToStart()
    {
        Start(fails: true);
        AwaitEnd("its failed start");
    }

    public void Signal(string name)
    {
        if (_process is { HasExited: false } process)
        {
            Shell.Signal(name, process.Id);
        }
    }

    public void End(string signal)
    {
        Signal(signal);
        AwaitEnd(signal);
    }

    private void AwaitEnd(string cause)
    {
        if (_process?.WaitForExit(TimeSpan.FromMinutes(3)) == false)
        {
            throw new LivenessException($"the worker does not end after {cause}");
        }

        // This waits for its last lines.
        _process?.WaitForExit();
        Keep($"--- ended after {cause}");
    }

    private void Keep(string? line)
    {
        if (Fact.Parse(0, line) is { } fact)
        {
            hear(fact with { Silo = HoldHistory.SiloOf(fact.Name) });
            return;
        }

        lock (_logGate)
        {
            File.AppendAllText(
                Path.Combine(options.Logs, "worker.log"),
                string.Create(CultureInfo.InvariantCulture, $"{DateTime.UtcNow:HH:mm:ss.fff} {line}\n"));
        }
    }
}
