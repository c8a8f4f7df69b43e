using System.CommandLine;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli;

/// <summary>The options, the session and the output of one run of a command.</summary>
internal sealed class CommandContext(
    ParseResult parsed, Link link, Terminal terminal, string folder, bool inShell, CancellationToken cancellation)
{
    /// <summary>Reads an environment variable.</summary>
    public Func<string, string?> Variables { get; init; } = Environment.GetEnvironmentVariable;

    /// <summary>An environment variable; null if it is not set or empty.</summary>
    public string? Variable(string name) => Variables(name) is { Length: > 0 } value ? value : null;

    /// <summary>The command line.</summary>
    public ParseResult Parsed => parsed;

    /// <summary>The session.</summary>
    public Link Link => link;

    /// <summary>Where output goes.</summary>
    public Terminal Terminal => terminal;

    /// <summary>Receives the command's result.</summary>
    public TextWriter Out => terminal.Out;

    /// <summary>Whether the session outlives the command.</summary>
    public bool InShell => inShell;

    /// <summary>Cancelled by Ctrl-C.</summary>
    public CancellationToken Cancellation => cancellation;

    /// <summary>Whether to print JSON.</summary>
    public bool Json { get; } = parsed.GetValue(GlobalOptions.Json);

    /// <summary>Whether to print only the result.</summary>
    public bool Quiet { get; } = parsed.GetValue(GlobalOptions.Quiet);

    /// <summary>Colours, where the terminal has them.</summary>
    public Paint Paint => terminal.Paint;

    /// <summary>An option's value.</summary>
    public T? Get<T>(Option<T> option) => parsed.GetValue(option);

    /// <summary>An argument's value.</summary>
    public T? Get<T>(Argument<T> argument) => parsed.GetValue(argument);

    /// <summary>A path. If it does not begin with a slash, it is relative to the shell's folder.</summary>
    /// <exception cref="CliException">It is empty, as a script's unset variable is.</exception>
    public string Path(Argument<string> argument) => parsed.GetValue(argument) is ""
        ? throw CliException.Usage($"The argument <{argument.Name}> is empty. Write / for the root.")
        : Znodes.Resolve(folder, parsed.GetValue(argument) ?? folder);

    /// <summary>Asks the servers, within the time limit.</summary>
    public Task<T> AskAsync<T>(Func<CoordClient, CancellationToken, Task<T>> ask) => link.AskAsync(ask, cancellation);

    /// <summary>Asks for a znode that may be missing.</summary>
    /// <exception cref="CliException">The znode is missing.</exception>
    public async Task<T> FindAsync<T>(string path, Func<CoordClient, CancellationToken, Task<T?>> ask)
        where T : class =>
        await AskAsync(ask) ?? throw new CliException($"There is no znode {path}.");

    /// <summary>Another ensemble, with the same credentials and time limit.</summary>
    public Link LinkTo(string servers) => new(link.Settings.With(servers));

    /// <summary>Prints a note on standard error, unless --quiet is set.</summary>
    public void Note(string text)
    {
        if (!Quiet)
        {
            terminal.Error.WriteLine(terminal.ErrorPaint.Dim(text));
        }
    }

    /// <summary>Prints a warning on standard error, even if --quiet is set.</summary>
    public void Warn(string text) => terminal.Error.WriteLine(terminal.ErrorPaint.Warn($"warning: {text}"));

    /// <summary>A progress line on standard error, if that is a terminal.</summary>
    /// <param name="what">The work, in a few words.</param>
    /// <param name="total">The number of items; 0 if it is unknown.</param>
    /// <param name="besideOutput">Whether results are printed meanwhile. On a terminal, they are the progress.</param>
    public ProgressLine Progress(string what, long total = 0, bool besideOutput = false)
    {
        bool isShown = !Quiet && terminal.ErrorIsTerminal && !(besideOutput && terminal.OutIsTerminal);
        return new(isShown ? terminal.RichError : null, what) { Total = total };
    }

    /// <summary>Asks before something that cannot be undone.</summary>
    /// <exception cref="CliException">The answer is no, or nobody can answer.</exception>
    public void Confirm(string question)
    {
        if (!terminal.InputIsTerminal)
        {
            throw CliException.Usage($"{question} There is no terminal to ask on. Use --yes to confirm.");
        }

        terminal.Error.Write($"{question} [y/N] ");
        if (terminal.ReadLine()?.Trim() is not ("y" or "Y" or "yes"))
        {
            throw new CliException("Nothing was done.");
        }
    }

    /// <summary>The same, unless the command line has the answer.</summary>
    public void ConfirmUnlessYes(string question)
    {
        if (!Get(SharedOptions.Yes))
        {
            Confirm(question);
        }
    }

    /// <summary>Writes one JSON value and a line end.</summary>
    public void WriteJson(JsonNode value) => Out.WriteLine(JsonText.Compose(value));

    /// <summary>Prints what a change has done: as JSON, or else as a line that --quiet leaves out.</summary>
    public void Report(JsonNode json, string line)
    {
        if (Json)
        {
            WriteJson(json);
        }
        else if (!Quiet)
        {
            Out.WriteLine(line);
        }
    }
}
