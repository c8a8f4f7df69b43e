using System.CommandLine;

namespace Orleans.Coord.SiloHost;

/// <summary><c>coord settings</c>: lists the settings, or translates ZooKeeper's.</summary>
internal static class SettingsCommand
{
    /// <summary>The command.</summary>
    public static Command Create()
    {
        var from = new Option<string?>("--from")
        {
            Description = "Print the appsettings.json for this zoo.cfg instead. Lines without a counterpart are named "
                + "on standard error",
            HelpName = "zoo.cfg",
        };
        var myid = new Option<long?>("--myid")
        {
            Description = "With --from: the server whose settings to print. By default the file myid says which",
            HelpName = "N",
        };
        var command = new Command("settings", "Print all settings, as the manual has them") { from, myid };
        command.SetAction(parsed => Run(parsed.GetValue(from), parsed.GetValue(myid), Console.Out, Console.Error));
        return command;
    }

    /// <summary>Runs the command, and returns its exit code.</summary>
    internal static int Run(string? from, long? myid, TextWriter output, TextWriter error)
    {
        if (from is null && myid is not null)
        {
            error.WriteLine("coord: --myid needs --from zoo.cfg.");
            return 1;
        }

        try
        {
            ZooCfg? translated = from is null ? null : new ZooCfg(from, myid);
            output.Write(translated?.ToJson() ?? SettingsPage.Text());
            foreach (string note in translated?.Notes ?? [])
            {
                error.WriteLine(note);
            }

            return 0;
        }
        catch (InputException e)
        {
            error.WriteLine("coord: " + e.Message);
            return 1;
        }
    }
}
