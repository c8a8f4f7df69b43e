using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Runtime.Sockets;

namespace Orleans.Coord.Server.Tests;

public sealed class PollingThreadTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_polling_thread_runs_no_turn_during_a_round_or_after_a_full_one(bool isFull)
    {
        await using CoordServer server = await CoordServer.StartAsync(new() { InMemory = true });
        ReplicaPump pump = server.Silo.Replica.Pump;
        for (int round = 0; round < 20; round++)
        {
            Thread? polling = Thread.CurrentThread;
            ((IRoundObserver)pump).BeginRound();
            Task<bool> isTooEarly = pump.AskAsync(_ => Thread.CurrentThread == polling);
            polling = isFull ? polling : null;
            ((IRoundObserver)pump).EndRound(isFull);
            polling = null;
            Assert.False(await isTooEarly.Soon());
        }
    }
}
