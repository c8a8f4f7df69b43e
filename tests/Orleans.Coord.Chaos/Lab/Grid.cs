using System.Diagnostics;
using System.Text.Json.Nodes;
using Orleans.Coord.Chaos.Load;
using Orleans.Coord.Client;

namespace Orleans.Coord.Chaos.Lab;

/// <summary>The namespaces of a cluster, as its operator sees and changes them.</summary>
internal sealed class Grid(Options options, Ensemble ensemble, Run run)
{
    private const int FirstPort = 3001;

    /// <summary>The newest catalog that was read: for each namespace, the silos of its members.</summary>
    public IReadOnlyDictionary<string, int[]> Homes { get; private set; } = new Dictionary<string, int[]>();

    /// <summary>Where clients reach a tree on one silo.</summary>
    public string AddressOf(string tree, Member member) =>
        tree == Run.DefaultTree ? member.ClientAddress : $"{member.Host}:{PortOf(tree)}";

    /// <summary>Where clients reach a tree on all silos.</summary>
    public string AddressesOf(string tree) =>
        string.Join(',', ensemble.WithData.Select(member => AddressOf(tree, member)));

    /// <exception cref="LivenessException">A cluster without faults does not make a namespace.</exception>
    public void CreateAll(TimeSpan patience)
    {
        // The history of changes grows to an eighth of this. In a soak, it must be full in the first half.
        string memory = options.IsSoak ? " --memory 8M" : "";
        foreach (string name in options.Namespaces)
        {
            // A busy machine may start the silos more slowly than the planner waits for them, and 0.2.0 does not wait.
            string? failure;
            long begun = Run.Now;
            do
            {
                failure = Command($"namespace create {name} --port {PortOf(name)}{memory} --wait 3m");
            }
            while (failure?.Contains("Too few silos", StringComparison.Ordinal) == true
                && Stopwatch.GetElapsedTime(begun) < patience);

            if (failure is not null)
            {
                throw new LivenessException(failure);
            }
        }
    }

    /// <summary>Runs the command <c>coord</c>, and returns why it failed; null if it did not.</summary>
    public string? Command(string line)
    {
        try
        {
            Shell.Run(
            [
                "dotnet", options.Silo, .. line.Split(' '), "--servers", ensemble.ConnectionString,
                "--key", SiloCommand.KeyFile(options), "--timeout", "20s",
            ]);
            return null;
        }
        catch (LabException e)
        {
            return $"`coord {line}` failed: {e.Message.Split('\n')[^1]}";
        }
    }

    /// <summary>Reads the catalog, and says which namespaces do not have exactly three members that vote.</summary>
    public async Task<IEnumerable<string>> LackingAsync()
    {
        if (options.Namespaces.Count == 0)
        {
            return [];
        }

        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(5));
        await using CoordClient client = run.Client();
        try
        {
            ZnodeData catalog = await client.GetAsync("/zookeeper/config/grid", limit.Token);
            Dictionary<string, JsonArray> members = JsonNode.Parse(catalog.Data.Span)!["namespaces"]!.AsArray()
                .ToDictionary(space => (string)space!["name"]!, space => space!["members"]!.AsArray());
            Homes = members.ToDictionary(
                space => space.Key, space => space.Value.Select(member => (int)member!["silo"]!).ToArray());
            return
            [
                .. from space in members
                   where space.Value.Count != 3 || space.Value.Any(member => (string?)member!["role"] != "Voter")
                   select $"{space.Key} has the members {space.Value.ToJsonString()}",
            ];
        }
        catch (Exception e) when (e is CoordException or OperationCanceledException)
        {
            return [$"the catalog cannot be read: {e.Message}"];
        }
    }

    private int PortOf(string name) => FirstPort + options.Namespaces.ToList().IndexOf(name);
}
