using System.Runtime.CompilerServices;

namespace Orleans.Coord.Recipes.Tests;

/// <summary>
/// A test against the servers that COORD_TEST_SERVER (host:port,host:port) names; skipped when it is not set. Such ones
/// are in the namespace WithServer, by which the runners find them.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
public class ServerFactAttribute : FactAttribute
{
    public const string Variable = "COORD_TEST_SERVER";

    public ServerFactAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line)
    {
        if (string.IsNullOrEmpty(Environment.GetEnvironmentVariable(Variable)))
        {
            Skip = $"{Variable} is not set";
        }
    }
}

/// <summary>As <see cref="ServerFactAttribute"/>, with data.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class ServerTheoryAttribute : TheoryAttribute
{
    public ServerTheoryAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line) => Skip = new ServerFactAttribute().Skip;
}
