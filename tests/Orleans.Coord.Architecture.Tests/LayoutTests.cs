using System.Xml.Linq;

namespace Orleans.Coord.Architecture.Tests;

/// <summary>Each source file belongs to one project.</summary>
public sealed class LayoutTests
{
    private static readonly string[] _generated = ["bin", "obj", "artifacts", "node_modules"];

    [Fact]
    public void Every_source_file_lies_in_the_folder_of_a_project()
    {
        string[] projects = [.. Files("*.csproj").Select(f => Path.GetDirectoryName(f)! + Path.DirectorySeparatorChar)];
        Assert.Empty(Files("*.cs").Where(f => !projects.Any(p => f.StartsWith(p, StringComparison.Ordinal))).ToArray());
    }

    // The SDK compiles the files of a project's folder by itself. So any such item names a file from elsewhere.
    [Fact]
    public void No_project_compiles_the_files_of_another()
    {
        string[] links =
        [
            .. from file in Files("*.csproj").Concat(Files("*.props")).Concat(Files("*.targets"))
               from item in XDocument.Load(Path.Combine(Repository.Root, file)).Descendants("Compile")
               where item.Attribute("Include") is not null
               select $"{file}: {item.Attribute("Include")!.Value}",
        ];
        Assert.Empty(links);
    }

    private static IEnumerable<string> Files(string pattern) =>
        Directory.EnumerateFiles(Repository.Root, pattern, SearchOption.AllDirectories)
            .Select(f => Path.GetRelativePath(Repository.Root, f))
            .Where(f => !f.Split(Path.DirectorySeparatorChar).Any(_generated.Contains));
}
