namespace Orleans.Coord.SiloHost.Tests;

public class ProgramTests
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(30);

    [Fact]
    public void Every_command_for_silos_is_reached_by_its_name() =>
        Assert.All(Program.SiloCommands(), static command => Assert.True(Program.IsForSilo([command.Name, "--help"])));

    [Theory]
    [InlineData("import tree.json")]
    [InlineData("export /app")]
    [InlineData("--servers up ls")]
    public void The_rest_goes_to_the_commands_for_running_servers(string line) =>
        Assert.False(Program.IsForSilo(line.Split(' ')));

    // The parser handles SIGTERM only once the method has returned.
    [Fact]
    public async Task A_command_that_works_without_a_pause_can_be_stopped()
    {
        using var mayEnd = new ManualResetEventSlim();

        Task<int> command = Program.GuardAsync(() => Task.FromResult(mayEnd.Wait(_patience) ? 0 : 1));
        mayEnd.Set();

        Assert.Equal(0, await command);
    }
}
