using System.CommandLine;
using System.CommandLine.Help;

namespace Orleans.Coord.SiloHost;

/// <summary>The silo's command line.</summary>
internal static class Program
{
    /// <summary>The time for a stop, which transfers leadership, closes clients' connections and syncs.</summary>
    public static readonly TimeSpan StopTime = TimeSpan.FromSeconds(20);

    private static Task<int> Main(string[] arguments)
    {
        var showSettings = new Command("settings", "Print all settings, as docs/SETTINGS.md has them");
        showSettings.SetAction(_ => Console.Out.Write(SettingsPage.Text()));
        var root = new RootCommand("Orleans.Coord: a coordination service that speaks ZooKeeper's protocol")
        {
            UpCommand.Create(), Clustered.InitDbCommand.Create(), showSettings, KeyCommand.Create(),
            Import.ImportCommand.Create(), Export.ExportCommand.Create(), Recovery.RecoverCommand.Create(),
            Backup.BackupCommand.Create(),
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
