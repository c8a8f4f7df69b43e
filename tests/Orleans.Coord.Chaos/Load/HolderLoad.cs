using System.Diagnostics;
using System.Globalization;
using Orleans.Coord.Chaos.Checks;
using Orleans.Coord.Chaos.Lab;
using Orleans.Coord.Client;

namespace Orleans.Coord.Chaos.Load;

/// <summary>
/// Runs the holders on the silos' ports and all rivals, of the SDK and of kazoo, and has the witness judge them and the
/// holders inside the silos. See <c>tests/Orleans.Coord.Chaos.Application/Holders</c>.
/// </summary>
internal sealed class HolderLoad(Run run, Ensemble ensemble, Options options) : ILoad
{
    private readonly Lock _logGate = new();
    private int _programsHeard;

    public string Summary => ensemble.Holds.Summary;

    public Task PrepareAsync(CoordClient client) => Task.CompletedTask;

    public Task RunAsync(int actor)
    {
        ensemble.Worker.Start();
        return Task.WhenAll(
            FollowAsync(
                "dotnet", options.Holders, $"outside={ensemble.ConnectionString}",
                $"silos={(options.IsApplication ? options.Members : 0)}"),
            FollowAsync(options.StockHolders, ensemble.ConnectionString));
    }

    public IEnumerable<string> Lacking(long since) =>
        Volatile.Read(ref _programsHeard) < 2 ? ["the holders have not started"]
        : ensemble.Holds.Unheld(since) is { Length: > 0 } names ? [$"nobody holds {string.Join(", ", names)}"]
        : [];

    public Task FinishAsync(CoordClient client) => Task.CompletedTask;

    private async Task FollowAsync(string program, params string[] arguments)
    {
        using Process holders = Process.Start(new ProcessStartInfo(program, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;
        await using CancellationTokenRegistration stop = run.Stop.Register(holders.Kill);
        bool isHeard = false;
        while (await holders.StandardOutput.ReadLineAsync() is { } line && !run.Stop.IsCancellationRequested)
        {
            Fact? fact = Fact.Parse(0, line);
            if (fact is null || fact.Kind == Bystanders.LockLost)
            {
                Keep(line);
            }

            // These holders' sessions last 10 s, which a take-over through the database uses up. The application's
            // own session has its default of 30 s, and must keep its locks then too.
            if (fact is not null && !(options.ArePortsClosed && fact.Kind == Bystanders.LockLost))
            {
                ensemble.Hear(fact with { Silo = HoldHistory.SiloOf(fact.Name) });
            }

            // By then the program has announced all its names.
            if (!isHeard && fact?.Kind == HoldHistory.Holding && fact.Name.EndsWith(
                $"@{ensemble.WithData.Count}", StringComparison.Ordinal))
            {
                isHeard = true;
                Interlocked.Increment(ref _programsHeard);
            }
        }

        if (!run.Stop.IsCancellationRequested)
        {
            run.Report($"the holders of {program} have ended");
        }
    }

    private void Keep(string line)
    {
        lock (_logGate)
        {
            File.AppendAllText(
                Path.Combine(options.Logs, "holders.log"),
                string.Create(CultureInfo.InvariantCulture, $"{DateTime.UtcNow:HH:mm:ss.fff} {line}\n"));
        }
    }
}
