using System.CommandLine;
using System.Text.Json.Nodes;
using Orleans.Coord.Client.Hosting;
using static Orleans.Coord.Cli.WorkText;

namespace Orleans.Coord.Cli;

/// <summary><c>coord singletons</c>.</summary>
internal sealed class SingletonsCommand()
    : CliCommand("singletons", "Show where singletons and leader services run; pause or resume a singleton")
{
    private readonly Argument<string> _path =
        PathArgument("root", "The root of the application's connection string (default /)", optional: true);

    private readonly Option<string?> _pause = NameOption("--pause", "Stop a singleton until it is resumed");
    private readonly Option<string?> _resume = NameOption("--resume", "End a singleton's pause");
    private readonly Option<string?> _keys = NameOption("--keys", "Show all keys of a singleton");

    private readonly Option<string?> _key =
        new("--singleton-key") { Description = "The key that is meant, for a singleton by key", HelpName = "KEY" };

    private readonly Option<string?> _service = new("--service")
    {
        Description = "The ServiceId that is meant, if several have a singleton grain of that name",
        HelpName = "ID",
    };

    private readonly Option<bool> _processes =
        new("--processes") { Description = "Show the processes, with their standby and their leader services" };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord singletons", "all singletons; the exit code is 1 if one fails or has no host"),
        ("coord singletons --keys poller", "where each key runs, and its last error"),
        ("coord singletons --pause importer", "until --resume, also across deployments"),
        ("coord singletons --pause poller --singleton-key acme", "one key"),
        ("coord singletons --processes", "who is on standby, and who leads"),
        ("coord singletons --json", "with exact times and whole errors"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_path, _pause, _resume, _keys, _key, _service, _processes];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        var tree = new LinkTree(context);
        var board = new SingletonBoard(tree);
        string root = context.Path(_path);
        Option<string?>[] chosen = Array.FindAll([_pause, _resume, _keys], option => context.Get(option) is not null);
        string? key = context.Get(_key);
        if (chosen.Length + (context.Get(_processes) ? 1 : 0) > 1
            || (key is not null && (chosen is [] || chosen[0] == _keys)))
        {
            throw CliException.Usage(
                "Use one of --pause and --resume, with or without --singleton-key. Or use --keys, or --processes.");
        }

        if (context.Get(_processes))
        {
            return ShowProcesses(context, await new ProcessBoard(tree).ListAsync(root));
        }

        (List<SingletonKind> classes, List<string> unread) = await board.ListAsync(root);
        unread.ForEach(text => context.Note(Plain(text)));
        if (context.Get(_service) is { } service)
        {
            classes.RemoveAll(kind => kind.Paths.Root != Znodes.Under(root, SingletonPaths.Of(service).Root));
        }

        if (chosen is not [var choice])
        {
            return await ShowAsync(context, board, classes, showsKeys: false);
        }

        SingletonKind kind = Find(classes, context.Get(choice)!);
        return choice == _keys
            ? await ShowAsync(context, board, [kind], showsKeys: true)
            : await OrderAsync(context, board, kind, key, pauses: choice == _pause);
    }

    private static Option<string?> NameOption(string option, string description) =>
        new(option) { Description = description, HelpName = "NAME" };

    private static SingletonKind Find(List<SingletonKind> classes, string name)
    {
        // A class that has replaced a grain leaves the grain's znodes behind, without hosts.
        List<SingletonKind> named = classes.FindAll(kind => kind.Name == name);
        List<SingletonKind> living = named.FindAll(static kind => kind.Hosts + kind.FixedKeys.Values.Sum() > 0);
        return (living is [] ? named : living) switch
        {
            [var only] => only,
            [] => throw new CliException(Plain($"There is no singleton '{name}'. `coord singletons` lists them.")),
            var several => throw CliException.Usage(Plain(
                $"There is a singleton '{name}' in {string.Join(" and in ", several.Select(kind => kind.Paths.Root))}. "
                + "Choose one with --service.")),
        };
    }

    private static async Task<int> OrderAsync(
        CommandContext context, SingletonBoard board, SingletonKind kind, string? key, bool pauses)
    {
        string stored = key ?? SingletonPaths.OnlyKey;
        if (!kind.FixedKeys.ContainsKey(stored) && (key is null || !(await board.KeysOfAsync(kind)).Contains(key)))
        {
            throw new CliException(Plain(
                (key is null ? $"Name a key of {kind.Name} with --singleton-key" : $"{kind.Name} has no key '{key}'")
                + $". `coord singletons --keys {kind.Name}` lists them."));
        }

        (bool isDone, string text) = await board.OrderAsync(kind, stored, pauses, Operator);
        context.Report(
            new JsonObject { ["path"] = kind.Paths.StatusOf(kind.Name, stored), ["changed"] = isDone }, Plain(text));
        return ExitCode.Ok;
    }

    // Thousands of keys would hide the other singletons, so a class with keys has one row. Programs get all keys.
    private static async Task<int> ShowAsync(
        CommandContext context, SingletonBoard board, List<SingletonKind> classes, bool showsKeys)
    {
        List<(SingletonKind Kind, List<CoordSingletonStatus> Keys)> all = [];
        foreach (SingletonKind kind in classes)
        {
            all.Add((kind, await board.ReadAsync(kind)));
        }

        if (context.Json)
        {
            context.WriteJson(all.SelectMany(static one => one.Keys, static (one, key) => (one.Kind, Key: key))
                .ToJson(static one => SingletonBoard.ToJson(one.Kind, one.Key)));
        }
        else if (all is [])
        {
            context.Note("there are no singletons");
        }
        else
        {
            WriteRows(context, [.. all.Where(one => showsKeys || !one.Kind.IsKeyed).SelectMany(one => one.Keys)]);
            WriteClasses(context, all.FindAll(one => !showsKeys && one.Kind.IsKeyed));
        }

        return Finish(context, all.Select(static one => CoordSingletonStatus.ProblemOf(one.Keys)).OfType<string>());
    }

    private static void WriteRows(CommandContext context, CoordSingletonStatus[] singletons)
    {
        var table = new TextTable("SINGLETON", "STATE", "RUNNER", "SINCE", ">HOSTS", "LAST ERROR");
        foreach (CoordSingletonStatus one in singletons)
        {
            table.Add(
                new(Plain(one.Title), context.Paint.Name),
                State(context.Paint, one),
                Short(one.Runner ?? "-"),
                Time(one.RunningSince),
                Hosts(context.Paint, one.Hosts),
                one.LastError is { } error ? $"{Time(one.LastErrorAt)} {Short(error)}" : "");
        }

        if (singletons is not [])
        {
            table.Write(context.Out, context.Paint, withHeadings: !context.Quiet);
        }
    }

    private static void WriteClasses(
        CommandContext context, List<(SingletonKind Kind, List<CoordSingletonStatus> Keys)> classes)
    {
        var table = new TextTable("SINGLETON BY KEY", ">KEYS", ">RUNNING", ">FAILING", ">PAUSED", ">HOSTS");
        foreach ((SingletonKind kind, List<CoordSingletonStatus> keys) in classes)
        {
            table.Add(
                new(Plain(kind.Name), context.Paint.Name),
                $"{keys.Count}",
                $"{keys.Count(static key => key.Runner is not null)}",
                $"{keys.Count(static key => key is { IsFailing: true, IsPaused: false })}",
                $"{keys.Count(static key => key.IsPaused)}",
                Hosts(context.Paint, kind.Hosts));
        }

        if (classes is not [])
        {
            table.Write(context.Out, context.Paint, withHeadings: !context.Quiet);
        }
    }

    private static Cell State(Paint paint, CoordSingletonStatus one) => one switch
    {
        { PausedBy: { } by } => new Cell(Short($"paused by {by}"), paint.Warn),
        { Hosts: 0, Runner: null } => new Cell("no host", paint.Bad),
        { IsFailing: true } => new Cell("failing", paint.Bad),
        { Runner: null } => new Cell("starting", paint.Warn),
        _ => new Cell("running", paint.Good),
    };

    private static int ShowProcesses(CommandContext context, List<ProcessReport> processes)
    {
        var table = new TextTable("PROCESS", "STATE", ">JOBS", ">SINGLETONS", "LEADS");
        foreach (ProcessReport one in processes)
        {
            table.Add(
                new(Plain(one.Record.Name), context.Paint.Name),
                one.Record.Standby ? new Cell("standby", context.Paint.Warn)
                    : one.Problems.Any() ? new Cell("in trouble", context.Paint.Bad)
                    : new Cell("active", context.Paint.Good),
                $"{one.Record.Jobs.Count}",
                $"{one.Record.Singletons.Count}",
                Plain(string.Join(", ", from leader in one.Record.Leaders where leader.Leads select leader.Service)));
        }

        if (context.Json)
        {
            context.WriteJson(processes.ToJson(static one => one.ToJson()));
        }
        else if (processes is [])
        {
            context.Note("no process has jobs, singletons or leader services");
        }
        else
        {
            table.Write(context.Out, context.Paint, withHeadings: !context.Quiet);
        }

        return Finish(context, processes.SelectMany(static one => one.Problems).Distinct());
    }

    private static int Finish(CommandContext context, IEnumerable<string> problems)
    {
        int code = ExitCode.Ok;
        foreach (string problem in problems)
        {
            context.Note(Plain(problem));
            code = ExitCode.Failed;
        }

        return code;
    }
}
