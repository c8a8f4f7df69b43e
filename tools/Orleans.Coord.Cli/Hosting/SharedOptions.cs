using System.CommandLine;

namespace Orleans.Coord.Cli;

/// <summary>The options that mean the same in several commands.</summary>
internal static class SharedOptions
{
    /// <summary>Answers the question of <see cref="CommandContext.ConfirmUnlessYes"/>.</summary>
    public static readonly Option<bool> Yes = new("--yes", "-y") { Description = "Do not ask" };

    /// <summary>Narrows a watch from a subtree to its root.</summary>
    public static readonly Option<bool> Znode = new("--znode")
    {
        Description = "Only the znode and the list of its children",
    };

    /// <summary>Makes a pattern match any letter case.</summary>
    public static readonly Option<bool> IgnoreCase = new("--ignore-case", "-i") { Description = "Ignore case" };
}
