using Orleans.Coord.Migration.Import;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>A live import misses nothing, and its later passes are short.</summary>
public sealed class LiveImportTests
{
    private const int Leaves = 650;

    [Theory]
    [InlineData(100, 1, Leaves / 10)]
    [InlineData(5000, Leaves, Leaves + 2)]
    public async Task Small_leaves_share_requests_and_large_ones_are_not_read_again(int bytes, int least, int most)
    {
        using var server = new FakeZooKeeper(Leaves) { DataBytes = bytes };
        await server.ImportAsync(live =>
        {
            live.Pass();
            server.Requests = 0;
            Assert.Equal(0, live.Pass());
            Assert.InRange(server.Requests, least, most);
        });
    }

    [Theory]
    [InlineData(CoordErrorCode.Ok)]
    [InlineData(CoordErrorCode.MarshallingError)]
    public async Task A_pass_finds_each_change_even_if_multi_reads_fail(CoordErrorCode code)
    {
        using var server = new FakeZooKeeper(Leaves) { MultiReadCode = code };
        await server.ImportAsync(live =>
        {
            live.Pass();
            server.Written.UnionWith(["/0", "/63", "/101", "/649"]);
            server.Failing["/100"] = CoordErrorCode.NoNode;
            Assert.Equal(5, live.Pass());
            Assert.Equal(0, live.Pass());
        });
    }

    [Theory]
    [InlineData(CoordErrorCode.Ok, false, true)]
    [InlineData(CoordErrorCode.Unimplemented, false, false)]
    [InlineData(CoordErrorCode.Ok, true, false)]
    public async Task A_server_without_the_multi_read_is_recognised(CoordErrorCode code, bool hangsUp, bool knows)
    {
        using var server = new FakeZooKeeper(leaves: 0) { MultiReadCode = code };
        server.Change = (number, frame) => hangsUp && number > 0 ? throw new IOException() : frame;
        await server.ServeAsync(address =>
        {
            using ZooKeeperConnection connection = LiveZooKeeper.Connect(address, []);
            Assert.Equal(knows, LiveZooKeeper.KnowsMultiRead(connection));
        });
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_znode_that_hides_even_its_stat_stops_the_import(bool wasReadable)
    {
        using var server = new FakeZooKeeper(Leaves);
        await server.ImportAsync(live =>
        {
            if (wasReadable)
            {
                live.Pass();
            }

            server.Failing["/7"] = CoordErrorCode.NoAuth;
            Assert.Contains("1 znodes, for instance /7.", Assert.Throws<StartupException>(() => live.Pass()).Message);
        });
    }

    [Fact]
    public void A_source_that_has_lost_writes_stops_the_import()
    {
        using LiveMirror mirror = LiveMirror.Open(null);
        mirror.PassBegins(9);
        mirror.PassEnds(12);
        mirror.PassBegins(9);
        Assert.Contains("from zxid 0x9 to 0x8", Assert.Throws<StartupException>(() => mirror.PassBegins(8)).Message);
    }

    [Theory]
    [InlineData(false, 0, 0)]
    [InlineData(true, 0, 1)]
    [InlineData(false, 1, 3)]
    public async Task A_second_run_reads_again_what_is_damaged_or_from_another_source(
        bool isDamaged, long time, long readAgain)
    {
        using var folder = new DataFolder();
        using var server = new FakeZooKeeper(leaves: 2) { DataBytes = 1000 };
        string spool = folder.FileOf("spool");
        await server.ImportAsync(static live => live.Pass(), spool);
        byte[] bytes = await File.ReadAllBytesAsync(spool);
        // This byte is in the last znode's data.
        bytes[^500] ^= (byte)(isDamaged ? 1 : 0);
        await File.WriteAllBytesAsync(spool, bytes);
        server.Time = time;
        await server.ImportAsync(live => Assert.Equal(readAgain, live.Pass()), spool);
    }
}
