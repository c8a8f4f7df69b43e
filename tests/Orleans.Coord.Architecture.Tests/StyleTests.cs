namespace Orleans.Coord.Architecture.Tests;

/// <summary>House style that a compiler does not check.</summary>
public sealed class StyleTests
{
    private const int MaxColumns = 120;

    [Fact]
    public void No_line_is_wider_than_the_cap() =>
        Assert.Empty(Repository.Sources().SelectMany(f => File.ReadLines(Full(f))
            .Select((line, i) => (File: $"{f}:{i + 1}", line.Length))
            .Where(l => l.Length > MaxColumns)
            .Select(l => l.File)));

    [Fact]
    public void No_file_promises_work_for_later()
    {
        string[] promises = ["TO" + "DO", "FIX" + "ME", "HA" + "CK", "NotImplemented" + "Exception"];
        Assert.DoesNotContain(Repository.Sources(), f => promises.Any(File.ReadAllText(Full(f)).Contains));
    }

    [Fact]
    public void Every_table_of_ids_in_a_replica_has_a_secret_hash()
    {
        string[] projects = ["src/Orleans.Coord.Tree/", "src/Orleans.Coord.Replication/"];
        string[] types = [" Dictionary<long,", " HashSet<long>"];
        string[] tables =
        [
            .. Repository.Sources().Where(f => projects.Any(f.Contains)).SelectMany(f => File.ReadLines(Full(f)))
                .Where(line => types.Any(line.Contains) && line.Contains(" = ", StringComparison.Ordinal)),
        ];
        Assert.NotEmpty(tables);
        Assert.All(tables, line => Assert.Contains("IdComparer", line, StringComparison.Ordinal));
    }

    [Fact]
    public void Every_core_project_turns_the_banned_symbols_on()
    {
        string[] core = ["Primitives", "Jute", "Consensus", "Tree", "Replication"];
        Assert.All(core, name =>
        {
            string file = Path.Combine(Repository.Root, "src", "Orleans.Coord." + name, $"Orleans.Coord.{name}.csproj");
            Assert.Contains("<IsCoordCore>true</IsCoordCore>", File.ReadAllText(file), StringComparison.Ordinal);
        });
    }

    [Fact]
    public void Only_one_class_for_silos_and_one_for_clients_use_what_Orleans_11_removes()
    {
        string[] options = ["Silo" + "ConnectionOptions", "Client" + "ConnectionOptions"];
        Assert.Equal(
            ["OrleansClientConnections.cs", "OrleansConnections.cs"],
            Repository.Sources().Where(f => options.Any(File.ReadAllText(Full(f)).Contains))
                .Select(Path.GetFileName).Order(StringComparer.Ordinal));
    }

    private static string Full(string file) => Path.Combine(Repository.Root, file);
}
