using System.CommandLine;

namespace Orleans.Coord.Cli;

/// <summary>One command of the program.</summary>
internal abstract class CliCommand(string name, string summary)
{
    /// <summary>The word that the user types.</summary>
    public string Name => name;

    /// <summary>Other words for it.</summary>
    public virtual IReadOnlyList<string> Aliases => [];

    /// <summary>What it does, in one line.</summary>
    public string Summary => summary;

    /// <summary>Examples with an explanation each, for the end of its help.</summary>
    public virtual IReadOnlyList<(string Line, string Meaning)> Examples => [];

    /// <summary>Its subcommands. A command with subcommands does nothing itself.</summary>
    public virtual IReadOnlyList<CliCommand> Parts => [];

    /// <summary>Whether the shell offers it.</summary>
    public virtual bool InShell => true;

    /// <summary>Its arguments and options, in the order of the help.</summary>
    public virtual IReadOnlyList<Symbol> Parameters => [];

    /// <summary>Adds its aliases, arguments and options.</summary>
    public void Define(Command command)
    {
        Aliases.ToList().ForEach(command.Aliases.Add);
        Parameters.OfType<Argument>().ToList().ForEach(command.Arguments.Add);
        Parameters.OfType<Option>().ToList().ForEach(command.Options.Add);
    }

    /// <summary>Runs the command.</summary>
    /// <returns>The exit code.</returns>
    public virtual Task<int> RunAsync(CommandContext context) =>
        throw new InvalidOperationException($"{Name} has only subcommands");

    /// <summary>A path that a terminal can complete.</summary>
    protected static Argument<string> PathArgument(string name, string description, bool optional = false)
    {
        var argument = new Argument<string>(name)
        {
            Description = description,
            // Otherwise the help would ask the servers for an example.
            HelpName = name,
            Arity = optional ? ArgumentArity.ZeroOrOne : ArgumentArity.ExactlyOne,
        };
        argument.CompletionSources.Add(PathCompletion.Complete);
        return argument;
    }
}
