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
        catch (Exception e) when (e is StartupException or IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine("coord: " + e.Message);
            return 1;
        }
        catch (Exception e) when (Failures.Explain(e) is { } explained)
        {
            Console.Error.WriteLine("coord: " + explained.Message);
            return 1;
        }
    }
}
