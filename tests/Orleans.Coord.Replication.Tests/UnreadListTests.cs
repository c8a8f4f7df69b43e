using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

public sealed class UnreadListTests
{
    [Fact]
    public void A_list_that_takes_long_cannot_fill_the_tree_with_deleted_children()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 100_000, MaxTreeBytes = 1 << 21 });
        (TestClient writer, TestClient slow) = (silo.Join(), silo.Join());
        for (int i = 0; i < 4000; i++)
        {
            writer.AddCreate($"/{i}", new string('x', i < 30 ? 30_000 : 0));
            writer.Send();
            writer.Next();
        }

        silo.AutoSync = false;
        slow.Add(OpCode.FilteredList, static w =>
        {
            w.WriteString("/");
            w.WriteRaw([0, 0]);
        });
        slow.Send();
        silo.RawTurn(static _ => { });
        for (int i = 0; i < 30; i++)
        {
            writer.AddDelete($"/{i}");
        }

        writer.Send();
        silo.Sync();
        Assert.Contains("its list of children took long", slow.Closed, StringComparison.Ordinal);
        Assert.Null(silo.Replica.Machine.ShedDeparted(0, nowMs: 0));
    }

    [Fact]
    public void A_list_gets_no_watch_if_others_have_taken_the_room_meanwhile()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 10_000 });
        TestClient slow = JoinAndFill(silo).AsSdk();
        silo.Replica.Machine.Watches.Limits = silo.Replica.Machine.Watches.Limits with { Max = 1 };
        slow.IsOutputFull = true;
        List(slow);
        List(silo.Join());
        slow.IsOutputFull = false;
        silo.Turn(replica => replica.Drained(slow));
        Assert.Equal((CoordErrorCode.ThrottledOp, 1), (slow.Next().Code, silo.Replica.Machine.Watches.Count));
    }

    [Fact]
    public void A_paused_list_rents_no_buffer_for_output()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 10_000 });
        TestClient slow = JoinAndFill(silo);
        (slow.IsOutputFull, slow.HasRented) = (true, false);
        List(slow);
        Assert.False(slow.HasRented);
    }

    // An Orleans client's requests keep coming while its output is full.
    [Fact]
    public void Reads_that_arrive_one_by_one_wait_for_their_client_too()
    {
        var silo = new TestSilo();
        TestClient slow = JoinAndFill(silo);
        slow.IsOutputFull = true;
        for (int i = 0; i < 10; i++)
        {
            slow.AddGet("/a");
            slow.Send();
        }

        Assert.Equal(10, slow.Unreleased);
        slow.IsOutputFull = false;
        silo.Turn(replica => replica.Drained(slow));
        Assert.Equal((0, null, 10), (slow.Unreleased, slow.Closed, slow.Output.Length / 20_000));
    }

    private static TestClient JoinAndFill(TestSilo silo)
    {
        TestClient client = silo.Join();
        client.AddCreate("/a", new string('x', 20_000));
        for (int i = 0; i < 3_000; i++)
        {
            client.AddCreate($"/a/{i:D45}");
        }

        client.Send();
        client.ForgetOutput();
        return client;
    }

    private static void List(TestClient client)
    {
        client.Add(OpCode.GetChildren, static w =>
        {
            w.WriteString("/a");
            w.WriteBool(true);
        });
        client.Send();
    }
}
