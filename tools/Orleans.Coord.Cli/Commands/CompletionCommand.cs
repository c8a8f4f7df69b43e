using System.CommandLine;

namespace Orleans.Coord.Cli;

/// <summary><c>coord completion</c>.</summary>
internal sealed class CompletionCommand()
    : CliCommand("completion", "Print a script that completes commands and paths in your shell")
{
    private readonly Argument<string> _shell = new Argument<string>("shell") { Description = "bash, zsh, fish or pwsh" }
        .AcceptOnlyFromAmong([.. CompletionScripts.All.Keys]);

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("source <(coord completion bash)", "in ~/.bashrc; `zsh` in ~/.zshrc"),
        ("coord completion fish | source", "in ~/.config/fish/config.fish"),
        ("coord completion pwsh | Out-String | Invoke-Expression", "in $PROFILE"),
    ];

    /// <inheritdoc/>
    public override bool InShell => false;

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_shell];

    /// <inheritdoc/>
    public override Task<int> RunAsync(CommandContext context)
    {
        context.Out.WriteLine(CompletionScripts.All[context.Get(_shell)!]);
        return Task.FromResult(ExitCode.Ok);
    }
}
