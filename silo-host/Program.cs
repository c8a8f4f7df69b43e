using System.CommandLine;
using System.CommandLine.Help;
using Orleans.Coord.Migration.Backup;
using Orleans.Coord.Migration.Export;
using Orleans.Coord.Migration.Import;
using Orleans.Coord.Migration.Recovery;

namespace Orleans.Coord.SiloHost;

/// <summary>The silo's command line.</summary>
internal static class Program
{
    /// <summary>The time for a stop, which transfers leadership, closes clients' connections and syncs.</summary>
    public static readonly TimeSpan StopTime = TimeSpan.FromSeconds(20);

    /// <summary>Gives .NET a setting that it reads only from the environment. The operator's value stays.</summary>
    public static void SetDefault(string variable, string value) =>
        Environment.SetEnvironmentVariable(variable, Environment.GetEnvironmentVariable(variable) ?? value);

    private static Task<int> Main(string[] arguments)
    {
        // .NET's pool keeps 32 buffers of each size for each core, and no limit counts them. This must come first.
        SetDefault("DOTNET_SYSTEM_BUFFERS_SHAREDARRAYPOOL_MAXPARTITIONCOUNT", "2");
        var showSettings = new Command("settings", "Print all settings, as docs/SETTINGS.md has them");
        showSettings.SetAction(_ => Console.Out.Write(SettingsPage.Text()));
        var root = new RootCommand("Orleans.Coord: a coordination service that speaks ZooKeeper's protocol")
        {
            UpCommand.Create(), Postgres.InitDbCommand.Create(), showSettings, KeyCommand.Create(),
            ImportCommand.Create(), ExportCommand.Create(), RecoverCommand.Create(), BackupCommand.Create(),
        };
        foreach (HelpOption help in root.Options.OfType<HelpOption>())
        {
            help.Action = new HelpOfCoord((HelpAction)help.Action!);
        }

        // `dotnet run --project silo-host` without a command means "up".
        ParseResult parsed = root.Parse(arguments.Length == 0 ? ["up"] : arguments);
        return parsed.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = StopTime });
    }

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
}
