using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Parsing;

namespace Orleans.Coord.Cli;

/// <summary>
/// Reads command lines and runs them: one for a process, many for a shell, which keeps its session and its folder.
/// </summary>
internal sealed class CommandRunner
{
    // After Ctrl-C, a command has this long to end its session properly.
    private static readonly TimeSpan _stopTime = TimeSpan.FromSeconds(3);

    // Data may begin with an @, which would otherwise name a file with further arguments.
    private static readonly ParserConfiguration _parser = new() { ResponseFileTokenReplacer = null };

    private readonly Terminal _terminal;
    private readonly Func<string, string?> _environment;
    private readonly Func<Command[]> _siloCommands;
    private readonly RootCommand _root;

    /// <summary>A runner.</summary>
    /// <param name="terminal">Where output goes.</param>
    /// <param name="environment">Reads a variable.</param>
    /// <param name="siloCommands">The program's other commands. This class only lists and completes them.</param>
    public CommandRunner(Terminal terminal, Func<string, string?> environment, Func<Command[]>? siloCommands = null)
    {
        _siloCommands = siloCommands ?? (static () => []);
        _terminal = terminal;
        _environment = environment;
        _root = Build();
    }

    /// <summary>The session that all commands share; null if each opens its own.</summary>
    public Link? Shared { get; init; }

    /// <summary>Serves <c>--database</c>; null if this program cannot.</summary>
    public OpenDatabase? OpenDatabase { get; init; }

    /// <summary>The folder that relative paths start from.</summary>
    public string Folder { get; set; } = "/";

    /// <summary>Runs one command line.</summary>
    /// <returns>The exit code.</returns>
    public async Task<int> RunAsync(IReadOnlyList<string> arguments, CancellationToken cancellation = default)
    {
        if (arguments is [CompletionScripts.Word, var line])
        {
            AddSiloCommands();
            if (FileCompletion.IsWanted(_root, line, _parser))
            {
                return CompletionScripts.WantsFile;
            }

            foreach (string candidate in Complete(line))
            {
                _terminal.Out.WriteLine(candidate);
            }

            return ExitCode.Ok;
        }

        ParseResult parsed = _root.Parse(Rewrite([.. arguments]), _parser);
        // A command's help needs no arguments. But there is no help for a command that does not exist.
        bool isHelp = parsed.Action is HelpAction or HelpWithExamples
            && (parsed.CommandResult.Command is not RootCommand || parsed.UnmatchedTokens.Count == 0);
        if (!isHelp && FaultsOf(parsed) is { Count: > 0 } faults)
        {
            faults.ForEach(Complain);

            string command = string.Join(' ', ["coord", .. CommandTable.WordsOf(parsed.CommandResult)]);
            _terminal.Error.WriteLine(_terminal.ErrorPaint.Dim($"`{command} --help` shows its options."));
            return ExitCode.Usage;
        }

        // A shell continues when Ctrl-C ends a command, so it handles Ctrl-C itself.
        bool isShell = Shared is not null || parsed.CommandResult.Command.Name == "shell";
        var configuration = new InvocationConfiguration
        {
            Output = _terminal.Out,
            Error = _terminal.Error,
            EnableDefaultExceptionHandler = false,
            ProcessTerminationTimeout = isShell ? null : _stopTime,
        };
        return await parsed.InvokeAsync(configuration, cancellation);
    }

    /// <summary>
    /// What could come at the end of a line, as whole last words. Includes options only if one has begun.
    /// </summary>
    public IEnumerable<string> Complete(string line)
    {
        string word = Words.Last(line);
        ParseResult parsed = _root.Parse(line, _parser);
        if (word.Length > 0 && !parsed.Tokens.Any(token => token.Value == word))
        {
            // The parser throws for a word that it has split or unquoted, such as --servers=a.
            return [];
        }

        return parsed.GetCompletions(line.Length)
            .Select(static item => item.InsertText ?? item.Label)
            .Where(text => text.StartsWith(word, StringComparison.Ordinal))
            .Where(text => text.StartsWith('-') == word.StartsWith('-'))
            .Distinct();
    }

    // `help` and `help COMMAND` are what people try first.
    private static string[] Rewrite(string[] arguments) => arguments switch
    {
        [] or ["help"] => ["--help"],
        ["help", .. var command] => [.. command, "--help"],
        _ => arguments,
    };

    // The parser reads an unknown option as a path or as data, so `create /a --ephemral` would succeed.
    private static List<string> FaultsOf(ParseResult parsed)
    {
        bool isLiteral = parsed.Tokens.Any(static token => token.Type == TokenType.DoubleDash);
        string? option = isLiteral ? null : parsed.CommandResult.Children.OfType<ArgumentResult>()
            .SelectMany(static argument => argument.Tokens.Select(static token => token.Value))
            .Concat(parsed.UnmatchedTokens)
            .FirstOrDefault(static word => word.Length > 1 && word[0] == '-' && !char.IsAsciiDigit(word[1]));
        if (option is not null)
        {
            return [$"There is no option {option.Split('=')[0]} here. If this is text, write -- before it."];
        }

        return parsed.CommandResult.Command.Subcommands.Count > 0 && parsed.UnmatchedTokens is [var word, ..]
            ? [$"There is no command '{word}'.{Instead(word)}"]
            : [.. parsed.Errors.Select(static error => error.Message).Distinct()];
    }

    // Commands of zkCli.sh and other tools.
    private static string Instead(string word) => word.ToUpperInvariant() switch
    {
        "DELETE" or "DELETEALL" or "DEL" => " `coord rm` deletes a znode, with -r also everything below it.",
        "GETACL" or "SETACL" => " `coord acl` shows and sets access control lists.",
        "ADDAUTH" => " Pass credentials with --auth or COORD_AUTH.",
        _ => "",
    };

    private RootCommand Build()
    {
        var root = new RootCommand("Shows and changes the tree of any Orleans.Coord silo or ZooKeeper");
        foreach (Option option in GlobalOptions.All)
        {
            root.Options.Add(option);
        }

        foreach (CliCommand command in CommandTable.All.Where(c => Shared is null || c.InShell))
        {
            root.Subcommands.Add(Make(command));
        }

        foreach (HelpOption help in root.Options.OfType<HelpOption>())
        {
            help.Action = new HelpWithExamples((HelpAction)help.Action!, _siloCommands);
            // Windows' forms, /h and /?, are paths here.
            help.Aliases.Clear();
            help.Aliases.Add("-h");
        }

        return root;
    }

    private void AddSiloCommands()
    {
        foreach (Command command in _siloCommands())
        {
            // `import` and `export` are also other names of `load` and `dump`.
            foreach (Command own in _root.Subcommands)
            {
                own.Aliases.Remove(command.Name);
            }

            _root.Subcommands.Add(command);
        }
    }

    private Command Make(CliCommand command)
    {
        var made = new Command(command.Name, command.Summary);
        command.Define(made);
        foreach (CliCommand part in command.Parts)
        {
            made.Subcommands.Add(Make(part));
        }

        if (command.Parts.Count == 0)
        {
            made.SetAction((parsed, cancellation) => RunAsync(command, parsed, cancellation));
        }

        return made;
    }

    private async Task<int> RunAsync(CliCommand command, ParseResult parsed, CancellationToken cancellation)
    {
        Link? own = null;
        IDatabaseRoute? route = null;
        try
        {
            ConnectionSettings settings = Shared?.Settings ?? ConnectionSettings.From(parsed, _environment);
            if (Shared is null)
            {
                route = await DatabaseOption.OpenAsync(parsed, _environment, OpenDatabase).WaitAsync(cancellation);
            }

            settings = await NamespaceOption.ApplyAsync(
                parsed, route is null ? settings : settings.Through(route), cancellation);
            // A line of a shell may name another namespace than that of the shell's session.
            Link link = ReferenceEquals(settings, Shared?.Settings) ? Shared! : own = new Link(settings);
            var context = new CommandContext(parsed, link, _terminal, Folder, link == Shared, cancellation)
            {
                Variables = _environment,
            };
            int code = await command.RunAsync(context);
            if (link.IsReadOnly)
            {
                context.Note("There is no quorum. The result comes from a single server, and may be out of date.");
            }

            return code;
        }
        catch (OperationCanceledException) when (cancellation.IsCancellationRequested)
        {
            return ExitCode.Interrupted;
        }
        catch (Exception e) when (Failures.Explain(e) is { } explained)
        {
            Complain(explained.Code == ExitCode.Failed && (own ?? Shared) is { IsOpen: true } link
                ? await Causes.AddAsync(explained.Message, link, cancellation)
                : explained.Message);
            return explained.Code;
        }
        finally
        {
            if (own is not null)
            {
                await own.DisposeAsync();
            }

            if (route is not null)
            {
                await route.DisposeAsync();
            }
        }
    }

    private void Complain(string message) =>
        _terminal.Error.WriteLine($"{_terminal.ErrorPaint.Bad("coord:")} {message}");
}
