using System.CommandLine.Parsing;

namespace Orleans.Coord.Cli;

/// <summary>All commands, in the order of the help. Each is one class, and is listed here once.</summary>
internal static class CommandTable
{
    /// <summary>The groups of commands, each with its heading.</summary>
    public static IReadOnlyList<(string Heading, IReadOnlyList<CliCommand> Commands)> Groups { get; } =
    [
        ("Look", [
            new ListCommand(), new TreeCommand(), new GetCommand(), new StatCommand(), new FindCommand(),
            new GrepCommand(), new DiffCommand(), new WatchCommand(), new HistoryCommand(),
        ]),
        ("Change", [
            new SetCommand(), new CreateCommand(), new RemoveCommand(), new EditCommand(), new CopyCommand(),
            new MoveCommand(), new AclCommand(), new DumpCommand(), new LoadCommand(),
        ]),
        ("Operate", [
            new StatusCommand(), new TopCommand(), new SessionsCommand(), new LocksCommand(), new JobsCommand(),
            new SingletonsCommand(), new MemberCommand(), new DoctorCommand(), new BenchCommand(),
            new DashboardCommand(), new SnapshotCommand(), new CertCommand(), new SupportCommand(),
            new NamespaceCommand(), new DrainCommand(),
        ]),
        ("Terminal", [
            new ShellCommand(), new CompletionCommand(),
        ]),
    ];

    /// <summary>All commands.</summary>
    public static IEnumerable<CliCommand> All => Groups.SelectMany(static group => group.Commands);

    /// <summary>The words that name a command, such as <c>member</c> and <c>add</c>; none for the program.</summary>
    public static string[] WordsOf(CommandResult command) =>
        command.Parent is CommandResult parent ? [.. WordsOf(parent), command.Command.Name] : [];
}
