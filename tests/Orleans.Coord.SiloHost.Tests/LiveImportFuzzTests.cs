namespace Orleans.Coord.SiloHost.Tests;

/// <summary>Whatever a server answers, a live import reads it or ends with a reason.</summary>
public sealed class LiveImportFuzzTests
{
    private const int Rounds = 260;

    // The answers of two passes.
    private const int Frames = 13;

    // The SDK reads the welcome and the header of each answer, and has tests of its own for them.
    private const int HeaderBytes = 16;

    [Fact]
    public async Task A_damaged_answer_is_read_or_refused_with_a_reason()
    {
        using var server = new FakeZooKeeper(leaves: 2);
        var random = new SplitMix64(13);
        Assert.True(await ImportsAsync(server, static (_, frame) => frame));
        int refused = 0;
        for (int round = 0; round < Rounds; round++)
        {
            int damaged = 1 + (round % Frames);
            bool imports = await ImportsAsync(
                server, (number, frame) => number == damaged ? Damage(random, frame) : frame);
            refused += imports ? 0 : 1;
        }

        Assert.InRange(refused, Rounds / 10, Rounds * 9 / 10);
    }

    [Fact]
    public async Task An_answer_that_is_cut_is_never_imported()
    {
        using var server = new FakeZooKeeper(leaves: 2);
        // After the welcome and the sync.
        for (int cut = 2; cut < 9; cut++)
        {
            Assert.False(await ImportsAsync(server, (number, frame) => number == cut ? frame[..^1] : frame));
        }
    }

    [Fact]
    public async Task A_damaged_multi_read_is_read_or_refused_with_a_reason()
    {
        const int Tries = 60;
        const int LeastBatchBytes = 4000;
        using var server = new FakeZooKeeper(leaves: 64);
        var random = new SplitMix64(13);
        int refused = 0;
        for (int round = 0; round < Tries; round++)
        {
            bool imports = await ImportsAsync(
                server, (_, frame) => frame.Length > LeastBatchBytes ? Damage(random, frame) : frame);
            refused += imports ? 0 : 1;
        }

        Assert.InRange(refused, 1, Tries - 1);
    }

    private static byte[] Damage(SplitMix64 random, byte[] frame) =>
        frame.Length > HeaderBytes ? [.. frame[..HeaderBytes], .. Corpus.Damage(random, frame[HeaderBytes..])] : frame;

    private static async Task<bool> ImportsAsync(FakeZooKeeper server, Func<int, byte[], byte[]> change)
    {
        server.Change = change;
        try
        {
            await server.ImportAsync(static live =>
            {
                live.Pass();
                live.Pass();
            });
            return true;
        }
        catch (Exception e) when (e is StartupException or IOException)
        {
            return false;
        }
    }
}
