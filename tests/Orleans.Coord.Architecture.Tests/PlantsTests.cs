using System.Reflection;
using System.Text.RegularExpressions;

namespace Orleans.Coord.Architecture.Tests;

/// <summary>The bugs that tests plant are in the simulator's copies of the core only, never in what ships.</summary>
public sealed partial class PlantsTests
{
    private const BindingFlags All = BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.Instance
        | BindingFlags.Static | BindingFlags.DeclaredOnly;

    public static TheoryData<string> Projects => ["Consensus", "Tree", "Replication", "Wal"];

    [Theory]
    [MemberData(nameof(Projects))]
    public void What_ships_is_built_without_planted_bugs(string project)
    {
        FieldInfo built = Load(project).GetType($"Orleans.Coord.{project}.Plants", true)!.GetField("Built")!;
        Assert.False((bool)built.GetRawConstantValue()!);
    }

    [Theory]
    [InlineData("Consensus")]
    [InlineData("Tree")]
    [InlineData("Replication")]
    public void No_compiled_method_asks_whether_a_bug_is_planted(string project)
    {
        Type[] types = Load(project).GetTypes();
        MethodInfo[] questions = [.. types.SelectMany(type => type.GetMethods(All)).Where(method =>
            method.Name == "Has" && method.GetParameters() is [{ ParameterType: { IsEnum: true } parameter }]
            && parameter.Name.EndsWith("Faults", StringComparison.Ordinal))];
        Assert.NotEmpty(questions);
        byte[][] tokens = [.. questions.Select(method => BitConverter.GetBytes(method.MetadataToken))];
        IEnumerable<MethodBase> methods = types.SelectMany(
            type => type.GetMethods(All).Concat<MethodBase>(type.GetConstructors(All)));
        Assert.DoesNotContain(methods, method =>
            method.GetMethodBody()?.GetILAsByteArray() is { } code
            && tokens.Any(token => code.AsSpan().IndexOf(token) >= 0));
    }

    [Fact]
    public void Each_planted_bug_is_left_out_by_the_compiler()
    {
        var places = new List<string>();
        var unguarded = new List<string>();
        foreach (string file in Repository.Sources().Where(f => f.StartsWith("src", StringComparison.Ordinal)))
        {
            string[] lines = File.ReadAllLines(Path.Combine(Repository.Root, file));
            for (int i = 1; i < lines.Length; i++)
            {
                if (Question().IsMatch(lines[i]))
                {
                    places.Add(file);
                    string both = lines[i - 1] + lines[i];
                    unguarded.AddRange(both.Contains("Plants.Built", StringComparison.Ordinal)
                        ? [] : [$"{file}:{i + 1}"]);
                }
            }
        }

        Assert.True(places.Count > 40);
        Assert.Empty(unguarded);
    }

    private static Assembly Load(string project) => Assembly.Load("Orleans.Coord." + project);

    [GeneratedRegex(@"^(?!\s*//).*\b(?:Raft|Tree|Replica|Wal)Faults\.(?!None\b|cs\b)\w+")]
    private static partial Regex Question();
}
