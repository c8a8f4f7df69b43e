using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Empty containers go before they take the room, and a container that somebody uses stays.</summary>
public sealed class SweepingTests
{
    [Theory]
    [InlineData(OpCode.SetData, false)]
    [InlineData(OpCode.SetAcl, false)]
    [InlineData(OpCode.SetData, true)]
    [InlineData(OpCode.SetAcl, true)]
    public void A_container_that_was_changed_stays(OpCode change, bool isStillInTheLog)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { ContainerCheckMs = 1_000 });
        TestClient client = silo.Join(40_000);
        AddEmptyContainer(client, "/used");
        AddEmptyContainer(client, "/unused");
        client.Send();
        int before = silo.Replica.Machine.ZnodeCount;

        // Without a sync the change is not applied yet when the leader looks for empty containers.
        silo.AutoSync = !isStillInTheLog;
        _ = change == OpCode.SetData ? client.AddSet("/used", "1") : AddSetAcl(client, "/used");
        client.Send();
        silo.Pass(1_500);
        silo.AutoSync = true;
        silo.Sync();
        silo.Pass(3_000);

        Assert.Equal(before - 1, silo.Replica.Machine.ZnodeCount);
        client.AddGet("/used");
        client.Send();
        Assert.All(Enumerable.Range(0, 8), _ => Assert.Equal(CoordErrorCode.Ok, client.Next().Code));
    }

    [Theory]
    [InlineData("touch", false, true)]
    [InlineData("alive", false, true)]
    [InlineData("touch", true, true)]
    [InlineData("note", true, false)]
    public void A_changed_container_goes_with_the_TTL_child_that_kept_it_alive(
        string child, bool hadOtherChild, bool goes)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { ContainerCheckMs = 1_000, ExtendedTypes = true });
        TestClient client = silo.Join(40_000);
        int before = silo.Replica.Machine.ZnodeCount;
        AddTtlNode(client, child, hadOtherChild);
        client.Send();
        silo.Pass(1_500);
        Assert.Equal(before + 2, silo.Replica.Machine.ZnodeCount);
        silo.Pass(5_000);
        Assert.Equal(before + (goes ? 0 : 1), silo.Replica.Machine.ZnodeCount);
    }

    [Theory]
    [InlineData(OpCode.SetData)]
    [InlineData(OpCode.Create)]
    public void A_write_that_is_still_in_the_log_saves_such_a_container(OpCode write)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { ContainerCheckMs = 1_000, ExtendedTypes = true });
        TestClient client = silo.Join(40_000);
        int before = silo.Replica.Machine.ZnodeCount;
        AddTtlNode(client, "touch", hadOtherChild: false);
        client.Send();
        silo.Pass(2_400);

        silo.AutoSync = false;
        _ = write == OpCode.SetData ? client.AddSet("/service/touch", "") : client.AddCreate("/service/other");
        client.Send();
        silo.Pass(1_500);
        silo.AutoSync = true;
        silo.Sync();
        Assert.Equal(before + (write == OpCode.SetData ? 2 : 3), silo.Replica.Machine.ZnodeCount);
    }

    [Fact]
    public void An_empty_container_goes_although_nobody_may_delete_it()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { ContainerCheckMs = 1_000 });
        TestClient client = silo.Join(40_000);
        client.AddCreate("/p");
        AddEmptyContainer(client, "/p/c");
        AddSetAcl(client, "/p");
        client.Send();
        int before = silo.Replica.Machine.ZnodeCount;
        silo.Pass(3_000);
        Assert.Equal(before - 1, silo.Replica.Machine.ZnodeCount);
    }

    [Theory]
    [InlineData(100)]
    [InlineData(20_000)]
    public void No_write_is_refused_while_empty_containers_take_the_room(int namesPerTick)
    {
        const int Names = 20_000;
        var silo = new TestSilo(TestSilo.DefaultOptions with { MaxTreeBytes = 1 << 20 });
        TestClient client = silo.Join(40_000);

        // The replica writes no more answers until the client has read some, so the test makes each turn itself.
        silo.AutoSync = false;
        for (int name = 0; name < Names;)
        {
            for (int i = 0; i < namesPerTick; i++)
            {
                AddEmptyContainer(client, $"/order-{name++}");
            }

            client.Send();
            for (int answers = 0, ticks = 0; answers < 3 * namesPerTick; ticks++)
            {
                Assert.InRange(ticks, 0, 1000);
                silo.Pass(20, stepMs: 20);
                if (silo.Store.Sync() is not 0 and long token)
                {
                    silo.RawTurn(replica => replica.Persisted(token));
                }

                for (; client.HasFrame; answers++)
                {
                    Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
                }

                client.ForgetOutput();
            }
        }
    }

    [Fact]
    public void A_tree_that_is_full_of_data_refuses_writes_once_its_containers_are_gone()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { MaxTreeBytes = 256 << 10 });
        TestClient client = silo.Join(40_000);
        AddEmptyContainer(client, "/c");
        client.AddCreate("/large", new string('x', 512 << 10));
        client.Send();
        client.AddCreate("/more");
        client.Send();
        silo.Pass(200);
        Assert.All(Enumerable.Range(0, 4), _ => Assert.Equal(CoordErrorCode.Ok, client.Next().Code));
        Assert.Equal(CoordErrorCode.SystemError, client.Next().Code);
    }

    private static void AddEmptyContainer(TestClient client, string path)
    {
        client.Add(OpCode.CreateContainer, w => TestClient.WriteCreate(w, path, mode: 4));
        client.AddCreate(path + "/child");
        client.AddDelete(path + "/child");
    }

    // As Curator's PersistentTtlNode, with a time to live of 2.5 s, after its owner has set the data.
    private static void AddTtlNode(TestClient client, string child, bool hadOtherChild)
    {
        if (hadOtherChild)
        {
            AddEmptyContainer(client, "/service");
        }
        else
        {
            client.Add(OpCode.CreateContainer, static w => TestClient.WriteCreate(w, "/service", mode: 4));
        }

        client.Add(OpCode.CreateTtl, w =>
        {
            TestClient.WriteCreate(w, $"/service/{child}", mode: 5);
            w.WriteLong(2_500);
        });
        client.AddSet("/service", "host:80");
    }

    private static int AddSetAcl(TestClient client, string path) => client.Add(OpCode.SetAcl, w =>
    {
        w.WriteString(path);
        w.WriteInt(1);
        w.WriteInt((int)Permissions.Read);
        w.WriteString("world");
        w.WriteString("anyone");
        w.WriteInt(-1);
    });
}
