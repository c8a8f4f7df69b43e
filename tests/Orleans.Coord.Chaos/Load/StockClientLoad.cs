using System.Diagnostics;
using Orleans.Coord.Chaos.Checks;
using Orleans.Coord.Client;

namespace Orleans.Coord.Chaos.Load;

/// <summary>Another project's client writes and reads one znode, whose history must be linearizable.</summary>
/// <param name="run">The tree.</param>
/// <param name="program">Gets the servers and the znode, prints facts, and ends when its input does.</param>
/// <param name="servers">The tree's own ports.</param>
internal sealed class StockClientLoad(Run run, string program, string servers) : ILoad
{
    private const string Path = "/chaos/stock";

    private readonly VersionedRegister _register = new(Path);
    private long _lastWriteBegun;

    public string Summary => $"{_register.Count} operations of a stock client";

    public Task PrepareAsync(CoordClient client) => client.TryCreateAsync(Path, "first"u8.ToArray());

    public async Task RunAsync(int actor)
    {
        using Process client = Process.Start(new ProcessStartInfo(program, [servers, Path])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
        })!;
        await using CancellationTokenRegistration stop = run.Stop.Register(client.StandardInput.Close);
        while (await client.StandardOutput.ReadLineAsync() is { } line)
        {
            Add(Fact.Parse(0, line) ?? throw new FormatException($"The stock client said: {line}"));
        }

        await client.WaitForExitAsync();
        if (client.ExitCode != 0)
        {
            run.Report($"the stock client ended with code {client.ExitCode}");
        }
    }

    public IEnumerable<string> Lacking(long since) =>
        Volatile.Read(ref _lastWriteBegun) > since ? [] : [$"the stock client cannot write to {run.Tree}"];

    public Task FinishAsync(CoordClient client)
    {
        _register.Check().ToList().ForEach(run.Report);
        return Task.CompletedTask;
    }

    private void Add(Fact fact)
    {
        switch (fact.Kind)
        {
            case "wrote":
                _register.Wrote(fact.Name, (int)fact.Value, fact.Begun, fact.Ended);
                Volatile.Write(ref _lastWriteBegun, fact.Begun);
                break;
            case "read":
                _register.Read(fact.Name, (int)fact.Value, fact.Begun, fact.Ended);
                break;
            default:
                _register.MayHaveWritten(fact.Name, fact.Begun);
                break;
        }
    }
}
