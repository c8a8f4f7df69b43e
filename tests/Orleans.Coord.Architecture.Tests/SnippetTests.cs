namespace Orleans.Coord.Architecture.Tests;

/// <summary>The examples of some pages are compiled: each stands in a source file, word for word.</summary>
public sealed class SnippetTests
{
    private const string Fence = "```";

    public static TheoryData<string> Pages =>
        [.. new DirectoryInfo(Path.Combine(Repository.Root, "docs", "recipes")).GetFiles("*.md").Select(f => f.Name)];

    [Theory]
    [MemberData(nameof(Pages))]
    public void Examples_of_a_recipes_page_are_compiled_in_a_sample(string page)
    {
        int examples = CheckExamples(
            $"docs/recipes/{page}",
            "samples/RecipeBook/FencedBook.cs",
            "samples/RecipeBook/RecipeBook.cs",
            "tests/Orleans.Coord.Clustering.Tests/RecipeExamples.cs");
        Assert.True(examples > 0 || page == "README.md", $"{page} has no example");
    }

    [Fact]
    public void Examples_of_the_page_on_Orleans_are_compiled() => Assert.True(CheckExamples(
        "docs/ORLEANS.md",
        "samples/OrleansClient/GrainBook.cs",
        "tests/Application.Tests/GuestTests.cs",
        "tests/Application.Tests/TestClusterTests.cs",
        "tests/Orleans.Coord.Clustering.Tests/DocumentedExample.cs",
        "tests/Orleans.Coord.Server.Tests/OwnSiloTests.cs") > 0);

    [Fact]
    public void Examples_of_the_page_for_dotnet_programs_are_run() => Assert.True(CheckExamples(
        "docs/DOTNET.md",
        "tests/Orleans.Coord.Server.Tests/Cookbook.cs",
        "tests/Orleans.Coord.Server.Tests/AspireTests.cs") > 8);

    [Fact]
    public void Examples_of_the_page_on_grain_storage_are_compiled() =>
        Assert.Equal(3, CheckExamples("docs/GRAIN-STORAGE.md", "tests/Moving.Application/DocumentedStore.cs"));

    // Returns how many there are.
    private static int CheckExamples(string page, params string[] sources)
    {
        string compiled = string.Join('\n', sources.Select(file => Normalize(Lines(file))));
        string[] lines = Lines(page);
        int examples = 0;
        for (int i = 0; i < lines.Length; i++)
        {
            if (lines[i] == Fence + "csharp")
            {
                int end = Array.IndexOf(lines, Fence, i);
                Assert.Contains(Normalize(lines[(i + 1)..end]), compiled, StringComparison.Ordinal);
                examples++;
            }
        }

        return examples;
    }

    private static string[] Lines(string file) => File.ReadAllLines(Path.Combine(Repository.Root, file));

    private static string Normalize(IEnumerable<string> lines) => string.Join('\n', lines.Select(line => line.Trim()));
}
