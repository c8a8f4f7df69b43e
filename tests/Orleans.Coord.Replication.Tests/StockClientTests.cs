using Orleans.Coord.Jute;
using Orleans.Coord.Tree;
using static Orleans.Coord.CoordErrorCode;

namespace Orleans.Coord.Replication.Tests;

/// <summary>What ZooKeeper's own clients need in order to notice that something is wrong.</summary>
public sealed class StockClientTests
{
    [Theory]
    [InlineData(OpCode.GetData)]
    [InlineData(OpCode.GetChildren2)]
    [InlineData(OpCode.FilteredList)]
    public void A_read_whose_watch_is_refused_ends_the_connection_unless_the_sdk_has_sent_it(OpCode op)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { Watches = new WatchLimits { MaxOfSession = 1 } });
        (TestClient stock, TestClient sdk) = (silo.Join(), silo.Join().AsSdk());
        foreach (TestClient client in (TestClient[])[stock, sdk])
        {
            client.AddGet("/", watch: true);
            client.Add(op, w => w.WriteRaw([0, 0, 0, 10, .. "/zookeeper"u8, 1, 0]));
            client.Send();
            Assert.Equal([Ok, ThrottledOp], [client.Next().Code, client.Next().Code]);
        }

        Assert.Equal((ClosingKind.Limit, null), (stock.ClosedFor, sdk.Closed));
    }

    [Fact]
    public void One_session_may_watch_a_quarter_of_a_million_znodes()
    {
        var silo = new TestSilo();
        CoordStateMachine machine = silo.Replica.Machine;
        var who = new CallerIdentities("127.0.0.1");
        var request = new JuteWriter();
        for (int i = 0; i < 250_000; i++)
        {
            request.Clear();
            WatchedPathRequest.Write(request, $"/cache/{i}", watch: true);
            Assert.Equal(NoNode, machine.Read(OpCode.Exists, request.Written, 1, who, request));
        }
    }

    [Fact]
    public void A_client_that_is_ahead_of_the_log_is_reported_once_a_minute()
    {
        var silo = new TestSilo();
        TestClient first = new TestClient(silo).Hello(lastZxid: 0x5000);
        Assert.Contains(
            $"zxid 0x5000, but this member is at 0x{silo.Replica.Machine.LastApplied:x}", first.Closed,
            StringComparison.Ordinal);
        Assert.Contains("restart the client", first.Closed, StringComparison.Ordinal);
        Assert.Equal(ClosingKind.Mismatch, first.ClosedFor);
        Assert.Equal(ClosingKind.Ordinary, new TestClient(silo).Hello(lastZxid: 0x5000).ClosedFor);
        silo.Pass(61_000, stepMs: 1000);
        Assert.Equal(ClosingKind.Mismatch, new TestClient(silo).Hello(lastZxid: 0x5000).ClosedFor);
    }

    [Theory]
    [InlineData(true, NoAuth)]
    [InlineData(false, Ok)]
    public void Exists_needs_the_right_to_read_unless_the_settings_say_otherwise(bool needsRead, CoordErrorCode code)
    {
        var silo = new TestSilo(
            TestSilo.DefaultOptions with { Authentication = new() { ExistsNeedsRead = needsRead } });
        TestClient client = silo.Join();
        client.Add(OpCode.SetAcl, w => SetAclRequest.Write(w, "/", [new(Permissions.Write, "world", "anyone")], -1));
        client.Add(OpCode.Exists, w => WatchedPathRequest.Write(w, "/", watch: true));
        client.Send();
        Assert.Equal([Ok, code], [client.Next().Code, client.Next().Code]);
        Assert.Equal(needsRead ? 0 : 1, silo.Replica.Machine.Watches.Count);
    }
}
