using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

public sealed class UnreadListTests
{
    [Fact]
    public void A_list_that_nobody_reads_cannot_fill_the_tree_with_deleted_children()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { TurnWork = 10_000, MaxTreeBytes = 1 << 20 });
        (TestClient writer, TestClient slow) = (silo.Join(), silo.Join());
        for (int i = 0; i < 1000; i++)
        {
            writer.AddCreate($"/{i}");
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
        (slow.IsOutputFull, silo.AutoSync) = (true, true);
        for (int i = 0; i < 50; i++)
        {
            Assert.True(i > 2 || slow.Closed is null);
            writer.AddSet($"/{i}", new string('x', 50_000));
            writer.AddDelete($"/{i}");
            writer.Send();
            Assert.Equal((CoordErrorCode.Ok, CoordErrorCode.Ok), (writer.Next().Code, writer.Next().Code));
        }

        Assert.Contains("did not finish reading a list", slow.Closed, StringComparison.Ordinal);
        Assert.Null(silo.Replica.Machine.ShedDeparted(0));
    }
}
