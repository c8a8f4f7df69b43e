namespace Orleans.Coord.Architecture.Tests;

/// <summary>The examples of some pages are compiled: each stands in a source file, word for word.</summary>
public sealed class SnippetTests
{
    private const string Fence = "```";

    private static readonly string[] _sources =
    [
        "samples/OrleansClient/GrainBook.cs",
        "samples/RecipeBook/FencedBook.cs",
        "samples/RecipeBook/RecipeBook.cs",
        "tests/Application.Tests/GuestTests.cs",
        "tests/Application.Tests/TestClusterTests.cs",
        "tests/Moving.Application/DocumentedStore.cs",
        "tests/Orleans.Coord.Clustering.Tests/DocumentedExample.cs",
        "tests/Orleans.Coord.Clustering.Tests/RecipeExamples.cs",
        "tests/Orleans.Coord.Server.Tests/AspireTests.cs",
        "tests/Orleans.Coord.Server.Tests/Cookbook.cs",
        "tests/Orleans.Coord.Server.Tests/OwnSiloTests.cs",
    ];

    // The suite `readme` runs the programs of the README and of the quick starts.
    [Theory]
    [InlineData("docs/app/fenced-transactions.md")]
    [InlineData("docs/app/jobs.md")]
    [InlineData("docs/app/locks.md")]
    [InlineData("docs/app/singletons.md")]
    [InlineData("docs/app/tests.md", "## Faults")]
    [InlineData("docs/orleans/disks.md", "", "## Backups")]
    [InlineData("docs/orleans/grain-storage.md")]
    [InlineData("docs/orleans/grains.md")]
    [InlineData("docs/orleans/providers.md")]
    [InlineData("docs/orleans/quickstart.md", "## Test it")]
    [InlineData("docs/orleans/singleton-grains.md")]
    [InlineData("docs/reference/client.md")]
    [InlineData("docs/reference/recipes.md")]
    public void The_examples_of_a_page_are_compiled(string page, string from = "", string until = "## None")
    {
        string compiled = string.Join('\n', _sources.Select(file => Normalize(Lines(file))));
        string[] lines = [.. Lines(page).SkipWhile(line => line != from).TakeWhile(line => line != until)];
        int[] examples = [.. Enumerable.Range(0, lines.Length).Where(i => lines[i] == Fence + "csharp")];

        Assert.NotEmpty(examples);
        Assert.All(examples, first => Assert.Contains(
            Normalize(lines[(first + 1)..Array.IndexOf(lines, Fence, first)]), compiled, StringComparison.Ordinal));
    }

    private static string[] Lines(string file) => File.ReadAllLines(Path.Combine(Repository.Root, file));

    private static string Normalize(IEnumerable<string> lines) => string.Join('\n', lines.Select(line => line.Trim()));
}
