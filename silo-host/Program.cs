using System.CommandLine;
using System.CommandLine.Help;
using Orleans.Coord.Cli;
using Orleans.Coord.Migration.Backup;
using Orleans.Coord.Migration.Export;
using Orleans.Coord.Migration.Import;
using Orleans.Coord.Migration.Recovery;

namespace Orleans.Coord.SiloHost;

/// <summary>
/// The program <c>coord</c>. It has the commands that run a silo or make its data, and passes all others to
/// <see cref="CommandRunner"/>, which talks to running servers.
/// </summary>
internal static class Program
{
    /// <summary>The time for a stop, which transfers leadership, closes clients' connections and syncs.</summary>
    public static readonly TimeSpan StopTime = TimeSpan.FromSeconds(20);

    /// <summary>Gives .NET a setting that it reads only from the environment. The operator's value stays.</summary>
    public static void SetDefault(string variable, string value) =>
        Environment.SetEnvironmentVariable(variable, Environment.GetEnvironmentVariable(variable) ?? value);

    /// <summary>Runs a command on another thread, and prints why it cannot start.</summary>
    public static async Task<int> GuardAsync(Func<Task<int>> command)
    {
        // The parser handles signals only after this method has returned. Until then, SIGTERM ends the process at once.
        await Task.Yield();
        try
        {
            return await command();
        }
        catch (StartupException e)
        {
            Terminal.PrintError("coord: " + e.Message);
            return 1;
        }
        finally
        {
            await Terminal.FlushAsync();
        }
    }

    /// <summary>
    /// Whether a command line is for one of <see cref="SiloCommands"/>. It is told by name, so that the other commands
    /// start without loading the server.
    /// </summary>
    internal static bool IsForSilo(string[] arguments) => arguments switch
    {
        ["up" or "init-db" or "settings" or "key" or "recover" or "backup", ..] => true,
        // With a file or a path, these two are other names of `load` and `dump`.
        ["import" or "export", var next, ..] => next == "-h" || next.StartsWith("--", StringComparison.Ordinal),
        ["import" or "export"] => true,
        _ => false,
    };

    /// <summary>The commands that run a silo or make its data.</summary>
    internal static Command[] SiloCommands() =>
    [
        UpCommand.Create(), InitDb.InitDbCommand.Create(), SettingsCommand.Create(), KeyCommand.Create(),
        ImportCommand.Create(), ExportCommand.Create(), RecoverCommand.Create(), BackupCommand.Create(),
    ];

    private static Task<int> Main(string[] arguments)
    {
        // .NET's pool keeps 32 buffers of each size for each core, and no limit counts them. This must come first.
        SetDefault("DOTNET_SYSTEM_BUFFERS_SHAREDARRAYPOOL_MAXPARTITIONCOUNT", "2");
        ConsoleText.UseUtf8();
        HomeFolder.Ensure();
        arguments = arguments switch
        {
            // `dotnet run --project silo-host` and old service files mean "up". Whoever types `coord` wants help.
            [] when !File.Exists(Path.Combine(AppContext.BaseDirectory, "DotnetToolSettings.xml")) => ["up"],
            ["help", .. var command] => [.. command, "--help"],
            _ => arguments,
        };
        return IsForSilo(arguments)
            ? RunForSiloAsync(arguments)
            : new CommandRunner(Cli.Terminal.OfProcess(), Environment.GetEnvironmentVariable, SiloCommands)
            {
                // A lambda, so that the driver is loaded only when it is needed.
                OpenDatabase = static (database, application) => DatabaseRoute.OpenAsync(database, application),
            }.RunAsync(arguments);
    }

    private static Task<int> RunForSiloAsync(string[] arguments)
    {
        var root = new RootCommand();
        Array.ForEach(SiloCommands(), root.Subcommands.Add);
        foreach (HelpOption help in root.Options.OfType<HelpOption>())
        {
            help.Action = new HelpOfCoord((HelpAction)help.Action!);
        }

        return root.Parse(arguments).InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = StopTime });
    }
}
