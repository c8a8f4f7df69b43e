using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;
using System.Text;

namespace Orleans.Coord.Cli;

/// <summary>A command's help with examples at the end. The program's own help lists the groups of commands.</summary>
internal sealed class HelpWithExamples(HelpAction usual, Func<Command[]> siloCommands) : SynchronousCommandLineAction
{
    /// <inheritdoc/>
    public override bool ClearsParseErrors => true;

    /// <inheritdoc/>
    public override int Invoke(ParseResult parseResult)
    {
        TextWriter writer = parseResult.InvocationConfiguration.Output;
        if (parseResult.CommandResult.Command is RootCommand)
        {
            WriteOverview(writer);
            return ExitCode.Ok;
        }

        using var own = new StringWriter();
        parseResult.InvocationConfiguration.Output = own;
        usual.Invoke(parseResult);
        parseResult.InvocationConfiguration.Output = writer;
        writer.WriteLine(WithoutCommonOptions(own.ToString()).TrimEnd());
        WriteExamples(writer, Find(CommandTable.WordsOf(parseResult.CommandResult)));
        WriteCommonOptions(writer);
        return ExitCode.Ok;
    }

    // The common options come last, so that a command's own options and its examples stand out.
    private static string WithoutCommonOptions(string help)
    {
        var kept = new StringBuilder();
        bool isCommon = false;
        foreach (string line in help.Split('\n'))
        {
            // A line that is indented further continues the line before it.
            isCommon = line.StartsWith("   ", StringComparison.Ordinal) ? isCommon : GlobalOptions.All.Any(option =>
                line.TrimStart().StartsWith(option.Aliases.Append(option.Name).First(), StringComparison.Ordinal));
            kept.Append(isCommon ? "" : line + "\n");
        }

        return kept.ToString();
    }

    private void WriteOverview(TextWriter writer)
    {
        writer.WriteLine("coord: runs Orleans.Coord, and shows and changes the tree of any silo or ZooKeeper");
        writer.WriteLine();
        writer.WriteLine("usage: coord COMMAND [OPTIONS]");
        if (siloCommands() is { Length: > 0 } forSilos)
        {
            writer.WriteLine();
            writer.WriteLine("Run:");
            Array.ForEach(forSilos, command => writer.WriteLine($"  {command.Name,-12} {command.Description}"));
        }

        foreach ((string heading, IReadOnlyList<CliCommand> commands) in CommandTable.Groups)
        {
            writer.WriteLine();
            writer.WriteLine(heading + ":");
            foreach (CliCommand command in commands)
            {
                writer.WriteLine($"  {command.Name,-12} {command.Summary}");
            }
        }

        WriteCommonOptions(writer);
        writer.WriteLine();
        writer.WriteLine("Exit codes: 0 done, 1 failed or nothing found, 2 usage, 3 no server answers, 4 no "
            + "permission,");
        writer.WriteLine("            5 exists or changed by somebody else, 130 interrupted");
        writer.WriteLine("`coord COMMAND --help` shows a command with examples.");
    }

    private static void WriteCommonOptions(TextWriter writer)
    {
        writer.WriteLine();
        writer.WriteLine("Common options:");
        foreach (Option option in GlobalOptions.All)
        {
            string name = option.Aliases.Count > 0 ? $"{option.Aliases.First()}, {option.Name}" : option.Name;
            writer.WriteLine($"  {name + (option.HelpName is { } value ? " " + value : ""),-32} {option.Description}");
        }
    }

    private static void WriteExamples(TextWriter writer, CliCommand? command)
    {
        if (command is not { Examples.Count: > 0 })
        {
            return;
        }

        int width = command.Examples.Max(static example => example.Line.Length);
        writer.WriteLine();
        writer.WriteLine("Examples:");
        foreach ((string line, string meaning) in command.Examples)
        {
            writer.WriteLine($"  {line.PadRight(width)}  {meaning}");
        }
    }

    private static CliCommand? Find(string[] words) =>
        (words.Length == 1 ? CommandTable.All : Find(words[..^1])?.Parts)?.FirstOrDefault(one => one.Name == words[^1]);
}
