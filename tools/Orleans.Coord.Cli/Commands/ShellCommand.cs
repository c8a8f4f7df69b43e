namespace Orleans.Coord.Cli;

/// <summary><c>coord shell</c>.</summary>
internal sealed class ShellCommand() : CliCommand("shell", "Run commands in one session, with completion and history")
{
    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord shell", "Tab completes commands and paths; cd, pwd, exit"),
        ("coord shell < commands.txt", "runs a file's commands, until one fails"),
    ];

    /// <inheritdoc/>
    public override bool InShell => false;

    /// <inheritdoc/>
    public override Task<int> RunAsync(CommandContext context) => new InteractiveShell(context).RunAsync();
}
