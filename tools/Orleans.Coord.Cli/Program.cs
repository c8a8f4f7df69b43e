namespace Orleans.Coord.Cli;

/// <summary>
/// The commands against running servers, by themselves. <c>./coord</c> runs this while the whole program is not built,
/// because it builds in a fraction of the time. What ships is silo-host.
/// </summary>
internal static class Program
{
    private static Task<int> Main(string[] arguments)
    {
        ConsoleText.UseUtf8();
        HomeFolder.Ensure();
        return new CommandRunner(Terminal.OfProcess(), Environment.GetEnvironmentVariable).RunAsync(arguments);
    }
}
