using System.Text;

namespace Orleans.Coord.Cli.Tests;

/// <summary>A queue that is moved, copied or loaded keeps its order.</summary>
public sealed class MovedQueueTests : IAsyncLifetime
{
    private readonly CommandLineProbe _coord = new();
    private CoordTestServer _server = null!;
    private CoordClient _client = null!;

    public async ValueTask InitializeAsync()
    {
        _server = await CoordTestServer.StartAsync();
        _client = await _server.ConnectAsync();
        _coord.Environment["COORD_SERVERS"] = _server.ConnectionString;
    }

    public async ValueTask DisposeAsync()
    {
        await _client.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Theory]
    [InlineData("mv")]
    [InlineData("cp")]
    [InlineData("load")]
    public async Task A_new_entry_gets_the_next_number(string command)
    {
        const int Taken = 2500;
        await FillAsync(Taken);
        Assert.Equal(ExitCode.Ok, await RunAsync("dump", "/old"));
        _coord.Input = Encoding.UTF8.GetBytes(_coord.Out.ToString());
        Assert.Equal(ExitCode.Ok, await RunAsync(command switch
        {
            "mv" => ["mv", "/old", "/new"],
            "cp" => ["cp", "-r", "/old", "/new"],
            _ => ["load", "-", "/new"],
        }));

        await _client.CreateAsync("/new/entries/e-", mode: CreateMode.PersistentSequential);
        Assert.Equal(
            [$"e-{Taken:D10}", $"e-{Taken + 1:D10}"], (await _client.GetChildrenAsync("/new/entries")).Names.Order());
    }

    [Fact]
    public async Task A_move_whose_counter_does_not_fit_into_its_transaction_writes_nothing()
    {
        await FillAsync(8000);
        Assert.Equal(ExitCode.Failed, await RunAsync("mv", "/old", "/new"));
        Assert.Contains("coord cp -r /old /new", _coord.Error.ToString(), StringComparison.Ordinal);
        Assert.Null(await _client.ExistsAsync("/new"));
    }

    [Fact]
    public async Task A_copy_knows_numbers_that_no_server_gave_out_but_a_load_must_be_told()
    {
        await _client.EnsurePathAsync("/old/0171234567");
        Assert.Equal(ExitCode.Ok, await RunAsync("dump", "/old"));
        _coord.Input = Encoding.UTF8.GetBytes(_coord.Out.ToString());
        Assert.Equal(ExitCode.Ok, await RunAsync("cp", "-r", "/old", "/copy"));

        Assert.Equal(ExitCode.Failed, await RunAsync("load", "-", "/parent/new"));
        Assert.Contains("--no-counters", _coord.Error.ToString(), StringComparison.Ordinal);
        Assert.Null(await _client.ExistsAsync("/parent"));
        Assert.Equal(ExitCode.Ok, await RunAsync("load", "-", "/parent/new", "--no-counters"));
        Assert.NotNull(await _client.ExistsAsync("/parent/new/0171234567"));
    }

    private async Task FillAsync(int taken)
    {
        await _client.EnsurePathAsync("/old/entries");
        CoordTransaction history = _client.CreateTransaction();
        for (int entry = 0; entry < taken; entry++)
        {
            history.Create("/old/entries/e").Delete("/old/entries/e");
        }

        await history.Create("/old/entries/e-", mode: CreateMode.PersistentSequential).CommitAsync();
    }

    private Task<int> RunAsync(params string[] line) => _coord.RunAsync([.. line, "--timeout", "180s"]);
}
