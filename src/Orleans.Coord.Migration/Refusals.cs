namespace Orleans.Coord.Migration;

/// <summary>Turns what an operator can mend into a message and an exit code.</summary>
internal static class Refusals
{
    /// <summary>Runs a command. Returns its exit code, or 1 after it has printed why the command failed.</summary>
    public static int Guard(Func<int> command)
    {
        try
        {
            return command();
        }
        catch (Exception e) when ((e is StartupException ? e.Message : Failures.Explain(e)?.Message) is { } message)
        {
            Console.Error.WriteLine("coord: " + message);
            return 1;
        }
    }
}
