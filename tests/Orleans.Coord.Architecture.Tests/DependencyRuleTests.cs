using System.Reflection;

namespace Orleans.Coord.Architecture.Tests;

/// <summary>The rings of docs/inside/architecture.md, read off the compiled assemblies.</summary>
public sealed class DependencyRuleTests
{
    private const string Prefix = "Orleans.Coord.";

    private static readonly Dictionary<string, string[]> Allowed = new()
    {
        ["Primitives"] = [],
        ["Net"] = [],
        ["Membership"] = [],
        ["Jute"] = ["Primitives"],
        ["Consensus"] = ["Primitives"],
        ["Tree"] = ["Primitives", "Jute"],
        ["Replication"] = ["Primitives", "Jute", "Consensus", "Tree"],
        ["Wal"] = ["Primitives", "Jute", "Consensus", "Tree", "Replication"],
        ["Diagnostics"] = ["Primitives", "Jute", "Client", "Recipes", "Client.Hosting"],
        ["Gateway"] = ["Primitives", "Jute", "Replication"],
        ["Tcp"] = ["Primitives", "Jute", "Replication"],
        ["Grains.Abstractions"] = ["Primitives"],
        ["Grains"] = ["Primitives", "Jute", "Consensus", "Tree", "Replication", "Grains.Abstractions", "Membership"],
        ["Client"] = ["Primitives", "Jute"],
        ["Runtime"] =
        [
            "Primitives", "Jute", "Consensus", "Tree", "Replication", "Wal", "Gateway", "Tcp", "Diagnostics", "Client",
        ],
        ["Server"] =
        [
            "Primitives", "Jute", "Consensus", "Tree", "Replication", "Wal", "Gateway", "Tcp", "Grains",
            "Grains.Abstractions", "Membership", "Runtime", "Client", "Client.Grains", "Client.Hosting", "Clustering",
        ],
        ["Postgres"] = ["Tcp", "Grains", "Grains.Abstractions", "Runtime", "Server"],
        ["Migration"] = ["Primitives", "Jute", "Consensus", "Tree", "Replication", "Wal", "Runtime", "Client", "Cli"],
        ["SiloHost"] =
        [
            "Primitives", "Jute", "Consensus", "Tree", "Replication", "Wal", "Gateway", "Tcp", "Grains",
            "Grains.Abstractions", "Runtime", "Server", "Postgres", "Migration", "Cli",
        ],
        ["Testing"] =
            ["Primitives", "Consensus", "Tree", "Replication", "Gateway", "Runtime", "Server", "Client", "Recipes"],
        ["Aspire.Hosting"] = ["Runtime", "Server", "Client", "Client.Hosting"],
        ["Aspire"] = ["Client", "Client.Hosting", "OpenTelemetry"],
        ["DistributedLock"] = ["Client", "Recipes"],
        ["RateLimiting"] = ["Primitives", "Client", "Recipes"],
        ["ServiceDiscovery"] = ["Client", "Recipes"],
        ["Clustering"] = ["Primitives", "Jute", "Client", "Client.Hosting", "Recipes", "Membership"],
        ["Client.Grains"] = ["Primitives", "Jute", "Client", "Grains.Abstractions", "Membership"],
        ["Recipes"] = ["Primitives", "Jute", "Client"],
        ["Client.Hosting"] = ["Primitives", "Jute", "Client", "Recipes"],
        ["OpenTelemetry"] = ["Client"],
        ["Cli"] =
        [
            "Primitives", "Jute", "Tree", "Replication", "Wal", "Gateway", "Diagnostics", "Client", "Recipes",
            "Client.Hosting",
        ],
    };

    private static readonly string[] Core = ["Primitives", "Jute", "Consensus", "Tree", "Replication"];

    public static TheoryData<string> Projects => [.. Allowed.Keys];

    public static TheoryData<string> CoreProjects => [.. Core];

    [Theory]
    [MemberData(nameof(Projects))]
    public void Arrows_point_inward(string project)
    {
        IEnumerable<string> inner = Load(project).GetReferencedAssemblies()
            .Select(a => a.Name!)
            .Where(n => n.StartsWith(Prefix, StringComparison.Ordinal))
            .Select(n => n[Prefix.Length..]);
        // Net depends on nothing of ours, and all that does I/O may use it.
        Assert.Empty(inner.Except(Core.Contains(project) ? Allowed[project] : [.. Allowed[project], "Net"]));
    }

    [Theory]
    [MemberData(nameof(CoreProjects))]
    public void The_core_references_the_base_library_only(string project)
    {
        IEnumerable<string> outer = Load(project).GetReferencedAssemblies()
            .Select(a => a.Name!)
            .Where(n => !n.StartsWith(Prefix, StringComparison.Ordinal))
            .Where(n => !n.StartsWith("System.", StringComparison.Ordinal));
        Assert.Empty(outer);
    }

    [Theory]
    [MemberData(nameof(CoreProjects))]
    public void The_core_needs_no_assembly_of_threads_files_sockets_or_processes(string project)
    {
        string[] banned =
        [
            "System.Threading.Thread", "System.Threading.ThreadPool", "System.Threading.Tasks.Parallel",
            "System.Net.Sockets", "System.IO.FileSystem", "System.Diagnostics.Process", "System.Console",
        ];
        Assert.Empty(Load(project).GetReferencedAssemblies().Select(a => a.Name!).Intersect(banned));
    }

    [Theory]
    [InlineData("Runtime")]
    [InlineData("Migration")]
    public void A_replica_and_its_data_need_no_Orleans(string project) => Assert.DoesNotContain(
        Load(project).GetReferencedAssemblies().Select(a => a.Name!),
        n => n.StartsWith("Orleans", StringComparison.Ordinal) && !n.StartsWith(Prefix, StringComparison.Ordinal));

    [Fact]
    public void Every_project_of_the_solution_has_its_place_in_the_table()
    {
        IEnumerable<string> sources = Directory
            .EnumerateFiles(Path.Combine(Repository.Root, "src"), "*.csproj", SearchOption.AllDirectories)
            .Select(f => Path.GetFileNameWithoutExtension(f)[Prefix.Length..]);
        Assert.Empty(sources.Except(Allowed.Keys));
    }

    private static Assembly Load(string project) => Assembly.Load(Prefix + project);
}
