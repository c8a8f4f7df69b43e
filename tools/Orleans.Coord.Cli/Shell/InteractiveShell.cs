namespace Orleans.Coord.Cli;

/// <summary>Runs commands one after another, with one session and a current folder for relative paths.</summary>
internal sealed class InteractiveShell
{
    private static readonly string[] _own = ["cd", "clear", "exit", "help", "pwd", "quit"];

    private readonly CommandContext _context;
    private readonly CommandRunner _runner;
    private CancellationTokenSource? _running;

    /// <summary>A shell.</summary>
    public InteractiveShell(CommandContext context)
    {
        _context = context;
        _runner = new CommandRunner(context.Terminal, Environment.GetEnvironmentVariable) { Shared = context.Link };
    }

    /// <summary>Runs the shell until it ends.</summary>
    /// <returns>The exit code of the last command.</returns>
    public async Task<int> RunAsync()
    {
        await _context.Link.OpenAsync(_context.Cancellation);
        Console.CancelKeyPress += Interrupt;
        PathCompletion.Shell = (_context.Link, () => _runner.Folder);
        try
        {
            return _context.Terminal.InputIsTerminal && _context.Terminal.OutIsTerminal
                ? await RunInteractiveAsync()
                : await RunScriptAsync();
        }
        finally
        {
            PathCompletion.Shell = null;
            Console.CancelKeyPress -= Interrupt;
        }
    }

    private async Task<int> RunInteractiveAsync()
    {
        var history = new ShellHistory(ShellHistory.DefaultFile());
        var editor = new LineEditor(Complete, history.Lines);
        _context.Note("`help` lists the commands, Tab completes, Ctrl-D ends the shell");
        int code = ExitCode.Ok;
        while (await editor.ReadAsync($"{_context.Link.Settings.Servers[0]} {_runner.Folder}> ") is { } line)
        {
            if (line.Trim().Length > 0)
            {
                history.Add(line);
            }

            if (await RunLineAsync(line) is not { } ended)
            {
                return code;
            }

            code = ended;
        }

        return code;
    }

    // From a file or a pipe, it ends at the first command that fails, like `sh -e`.
    private async Task<int> RunScriptAsync()
    {
        using var text = new InputText(_context.Terminal.OpenInput(), "standard input");
        while (text.ReadLine() is { } line)
        {
            while (Words.GoesOn(line))
            {
                line = line[..^1] + (text.ReadLine() ?? throw text.Error("the last line ends with a backslash."));
            }

            switch (await RunLineAsync(line))
            {
                case null:
                    return ExitCode.Ok;
                case { } code and not ExitCode.Ok:
                    _context.Note($"stopped at line {text.LineNumber}; the commands before it have run");
                    return code;
            }
        }

        return ExitCode.Ok;
    }

    /// <summary>Runs a line; null if it ends the shell.</summary>
    private async Task<int?> RunLineAsync(string line)
    {
        List<string>? typed = Words.Split(line);
        // Lines that are copied from a terminal or from the manual begin with the program's name.
        typed = typed is ["coord" or "./coord", _, ..] ? typed[1..] : typed;
        if (typed is [not ['-', ..], ..])
        {
            typed[0] = typed[0].ToLowerInvariant();
        }

        switch (typed)
        {
            case null:
                _context.Terminal.Error.WriteLine("coord: a quote is not closed");
                return ExitCode.Usage;
            case []:
                return ExitCode.Ok;
            case ["exit" or "quit"]:
                return null;
            case ["clear"]:
                _context.Out.Write($"{TerminalWriter.Escape}H{TerminalWriter.Escape}2J");
                return ExitCode.Ok;
            case ["help"]:
                int helped = await _runner.RunAsync(["help"]);
                _context.Out.WriteLine(
                    "The shell also has cd PATH, pwd, clear and exit. Paths can be relative to the folder: get db.");
                return helped;
            case ["pwd"]:
                _context.Out.WriteLine(_runner.Folder);
                return ExitCode.Ok;
            case ["cd", .. { Count: <= 1 } path]:
                return await ChangeFolderAsync(path is [var only] ? only : "/");
            case var words:
                using (_running = CancellationTokenSource.CreateLinkedTokenSource(_context.Cancellation))
                {
                    int code = await _runner.RunAsync(words, _running.Token);
                    _running = null;
                    return code;
                }
        }
    }

    private async Task<int> ChangeFolderAsync(string path)
    {
        try
        {
            string folder = Znodes.Resolve(_runner.Folder, path);
            if (await _context.Link.StatOrBlankAsync(folder, _context.Cancellation) is null)
            {
                throw new CliException($"There is no znode {folder}.");
            }

            _runner.Folder = folder;
            return ExitCode.Ok;
        }
        catch (Exception e) when (Failures.Explain(e) is { } explained)
        {
            _context.Terminal.Error.WriteLine("coord: " + explained.Message);
            return explained.Code;
        }
    }

    private List<string> Complete(string line)
    {
        string word = Words.Last(line);
        bool isFirst = word.Length == line.TrimStart().Length;
        IEnumerable<string> own = isFirst ? _own.Where(w => w.StartsWith(word, StringComparison.Ordinal)) : [];
        // `cd` belongs to the shell, and takes a path like `ls`.
        string asked = line.StartsWith("cd ", StringComparison.Ordinal) ? "ls " + line[3..] : line;
        return [.. _runner.Complete(asked).Concat(own).Distinct().Order(StringComparer.Ordinal)];
    }

    private void Interrupt(object? sender, ConsoleCancelEventArgs e)
    {
        // Ctrl-C ends the command, not the shell.
        e.Cancel = true;
        _running?.Cancel();
    }
}
