using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

public sealed class RequestRateTests
{
    private readonly TestSilo _silo = new();

    [Theory]
    [InlineData(1, false)]
    [InlineData(7, true)]
    [InlineData(100, false)]
    [InlineData(3000, true)]
    public void A_flood_gets_one_second_at_once_and_then_the_rate(int rate, bool writes)
    {
        TestClient client = _silo.Join();
        Limit(rate);
        _silo.Pass(3000);
        Flood(client, 10 * rate, writes);
        Assert.Equal(rate, Answers(client));
        _silo.Pass(2000);
        Assert.Equal(2 * rate, Answers(client));
        Assert.Null(client.Closed);
    }

    [Fact]
    public void Pings_pass_and_keep_a_slowed_session_alive()
    {
        TestClient client = _silo.Join(timeoutMs: 4000);
        Limit(1);
        Flood(client, 100, writes: true);
        for (int second = 0; second < 20; second++)
        {
            _silo.Pass(1000);
            Assert.Equal(second == 0 ? 2 : 1, Answers(client));
            client.Add(OpCode.Ping, xid: -2);
            client.Send();
            Assert.Equal(-2, client.Next().Xid);
        }

        Assert.Null(client.Closed);
    }

    [Fact]
    public void A_quiet_client_does_not_wait_for_the_end_of_a_flood()
    {
        (TestClient loud, TestClient quiet) = (_silo.Join(), _silo.Join());
        Limit(20);
        Flood(loud, 1000, writes: false);
        Flood(quiet, 1, writes: true);
        Assert.Equal(0, Answers(quiet));
        _silo.Pass(200);
        Assert.Equal(1, Answers(quiet));
    }

    [Fact]
    public void A_slowed_member_waits_for_ticks_and_serves_all_once_the_rate_is_lifted()
    {
        TestClient client = _silo.Join();
        Limit(10);
        Flood(client, 100, writes: false);
        // Its host repeats the rate all the time, which must not fill the bucket.
        Limit(10);
        Assert.Equal(10, Answers(client));
        Assert.False(_silo.Replica.WantsTurn);
        Assert.Equal(1, _silo.Replica.TicksUntilDue(most: 25));
        Limit(0);
        Assert.Equal(90, Answers(client));
    }

    private static void Flood(TestClient client, int count, bool writes)
    {
        for (int i = 0; i < count; i++)
        {
            _ = writes ? client.AddSet("/", "x") : client.AddGet("/");
        }

        client.Send();
    }

    private static int Answers(TestClient client)
    {
        int count = 0;
        for (; client.HasFrame; count++)
        {
            Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
        }

        return count;
    }

    private void Limit(int rate) => _silo.Turn(replica => replica.LimitRequests(rate));
}
