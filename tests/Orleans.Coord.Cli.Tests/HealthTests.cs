namespace Orleans.Coord.Cli.Tests;

/// <summary>Commands name the real cause, also if the servers allow no four-letter word.</summary>
public sealed class HealthTests
{
    private readonly CommandLineProbe _coord = new();

    [Fact]
    public async Task A_full_tree_fails_the_status_and_nobody_blames_the_disk()
    {
        await using CoordTestServer server = await StartAsync("MaxTreeBytes", "16777216");
        Assert.Equal((ExitCode.Ok, ""), await RunAsync("status", "-q"));
        await using CoordClient client = await server.ConnectAsync(
            static options => options.ConnectTimeout = options.OperationTimeout = Eventually.Patience);
        await Assert.ThrowsAsync<CoordException>(async () =>
        {
            for (int i = 0; i < 100; i++)
            {
                await client.CreateAsync($"/{i}", new byte[1_000_000]);
            }
        });

        string dump = Path.GetTempFileName();
        try
        {
            await _coord.RunAsync("dump", "/0", "--timeout", "300s");
            await File.WriteAllTextAsync(dump, _coord.Out.ToString());
            string[][] lines = [["status", "-q"], ["doctor"], ["create", "/a"], ["load", dump, "/b"]];
            foreach (string[] line in lines)
            {
                (int code, string said) = await RunAsync(line);
                Assert.True(code == ExitCode.Failed, said);
                Assert.Contains("the tree fills its memory", said, StringComparison.Ordinal);
                Assert.DoesNotContain("nearly full", said, StringComparison.Ordinal);
            }
        }
        finally
        {
            File.Delete(dump);
        }
    }

    [Fact]
    public async Task A_low_disk_fails_the_status_and_is_the_cause_of_a_refusal()
    {
        await using CoordTestServer server = await StartAsync("DiskReserveBytes", "1099511627776");
        await Eventually.TrueAsync(async () => (await RunAsync("status", "-q")).Code == ExitCode.Failed, "a failure");
        Assert.Contains("the disk is nearly full", (await RunAsync("status", "-q")).Said, StringComparison.Ordinal);
        Assert.Contains("the disk is nearly full", (await RunAsync("create", "/a")).Said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_dead_voter_fails_the_status_of_each_living_member()
    {
        await using CoordTestCluster cluster = await CoordTestCluster.StartAsync(
            configure: static options => options.Settings["FourLetterWords"] = "none");
        await Eventually.TrueAsync(
            async () => (await RunAsync("status", "-s", cluster.ConnectionString)).Code == ExitCode.Ok, "health");
        await cluster.Members[2].StopAsync();
        foreach (CoordTestServer living in cluster.Members.Take(2))
        {
            await Eventually.TrueAsync(
                async () => await RunAsync("status", "-q", "-s", living.ConnectionString) is (ExitCode.Failed, var said)
                    && said.Contains("member 3, a voter, cannot be reached", StringComparison.Ordinal),
                "the dead voter to be named");
        }
    }

    [Fact]
    public async Task A_missing_chroot_is_named()
    {
        await using CoordTestServer server = await StartAsync("TickTimeMs", "2000");
        string servers = server.ConnectionString + "/app/prod";
        foreach (string[] line in (string[][])[["ls", "/"], ["get", "/a"], ["create", "/a"], ["doctor"]])
        {
            (int code, string said) = await RunAsync([.. line, "-s", servers]);
            Assert.Equal(ExitCode.Failed, code);
            Assert.Contains("The chroot /app/prod", said, StringComparison.Ordinal);
        }

        Assert.Equal(ExitCode.Ok, (await RunAsync("create", "-p", "/app/prod")).Code);
        Assert.Contains("no znode /a.", (await RunAsync("get", "/a", "-s", servers)).Said, StringComparison.Ordinal);
    }

    private async Task<CoordTestServer> StartAsync(string setting, string value)
    {
        CoordTestServer server = await CoordTestServer.StartAsync(options =>
        {
            options.Settings["FourLetterWords"] = "none";
            options.Settings[setting] = value;
        });
        _coord.Environment["COORD_SERVERS"] = server.ConnectionString;
        return server;
    }

    private async Task<(int Code, string Said)> RunAsync(params string[] line)
    {
        int code = await _coord.RunAsync([.. line, "--timeout", "300s"]);
        string said = _coord.Out.ToString() + _coord.Error;
        _coord.Out.GetStringBuilder().Clear();
        _coord.Error.GetStringBuilder().Clear();
        return (code, said);
    }
}
