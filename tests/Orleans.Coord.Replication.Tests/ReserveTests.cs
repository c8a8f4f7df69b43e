using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>What the cluster itself needs passes a full tree and a low disk, whatever its clients do.</summary>
public sealed class ReserveTests
{
    private const int Directory = 1;
    private const int Cluster = 2;
    private const int State = 3;
    private const int Clearing = 4;
    private const int Ephemeral = 1;
    private const int EphemeralSequential = 3;

    // The reserve is a twenty-fourth of this memory: 100,000 bytes.
    private static ReplicaOptions Small =>
        TestSilo.DefaultOptions with { MaxTreeBytes = 20_000, Memory = new MemoryScale(2_400_000) };

    [Fact]
    public void A_full_tree_takes_only_the_claims_of_those_who_may_claim()
    {
        var silo = new TestSilo(Small);
        (TestClient client, TestClient holder) = (silo.Join(), JoinWithKey(silo));
        Assert.InRange(Fill(client, level: 0), 1, 3);
        Assert.Equal(CoordErrorCode.SystemError, Create(client, "/a", Cluster));
        Assert.Equal(CoordErrorCode.SystemError, Create(holder, "/a", level: 0));
        Assert.Equal(CoordErrorCode.SystemError, Create(holder, "/a", level: 5));
        Assert.Equal(CoordErrorCode.Ok, Create(holder, "/a", Cluster));
        Assert.Equal(CoordErrorCode.Ok, Create(holder, "/b", State));
        Assert.Equal(CoordErrorCode.Ok, Create(holder, "/c", Clearing));
    }

    [Fact]
    public void The_directory_cannot_use_up_what_membership_needs()
    {
        var silo = new TestSilo(Small);
        TestClient holder = JoinWithKey(silo);
        Fill(holder, level: 0);
        Assert.InRange(Fill(holder, Directory), 8, 11);
        Assert.Equal(50, Fill(holder, Cluster));
    }

    [Fact]
    public void On_a_low_disk_each_level_leaves_room_for_the_next_and_for_deletes()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { LowDiskLogBytes = 240_000 });
        (TestClient client, TestClient holder) = (silo.Join(), JoinWithKey(silo));
        silo.Store.IsFull = true;
        silo.Turn(static replica => replica.DiskLow(true));
        silo.Pass(1_000);
        Assert.Equal(0, Fill(holder, State));
        Assert.Equal(CoordErrorCode.Ok, Create(holder, "/cleared", Clearing));
        string missing = "/" + new string('x', 4_000);
        while (Answer(client, client.AddDelete(missing)) == CoordErrorCode.NoNode)
        {
            // Deletes that fail use up the clients' share of the log.
        }

        Assert.Equal(0, Fill(holder, State) + Fill(holder, Clearing));
        Assert.InRange(Fill(holder, Directory), 2, 4);
        Assert.InRange(Fill(holder, Cluster), 5, 7);
        Assert.Equal(CoordErrorCode.NoNode, Answer(holder, holder.AddDelete("/none")));
    }

    [Fact]
    public void A_full_tree_takes_one_request_to_the_planner()
    {
        var silo = new TestSilo(Small);
        TestClient client = silo.Join();
        Fill(client, level: 0);
        const string Path = "/zookeeper/grid-request";
        Assert.Equal(CoordErrorCode.SystemError, Answer(client, client.AddCreate(Path)));
        Assert.Equal(CoordErrorCode.SystemError, Answer(client, client.AddCreate(Path, mode: EphemeralSequential)));
        Assert.Equal(CoordErrorCode.Ok, Answer(client, client.AddCreate(Path, mode: Ephemeral)));
    }

    [Fact]
    public void A_holder_of_the_key_gets_a_session_when_clients_have_taken_all()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { MaxSessions = 16 });
        int welcomed = Enumerable.Range(1, 40)
            .Count(address => new TestClient(silo) { RemoteEndPoint = new(address, 1) }.Hello().HasFrame);
        Assert.Equal(16, welcomed);
        JoinWithKey(silo);
    }

    private static TestClient JoinWithKey(TestSilo silo)
    {
        var client = new TestClient(silo) { TransportIdentities = [("super", "")] };
        Assert.True(client.Hello().Welcomed());
        return client;
    }

    // Returns how many of 50 large znodes were created.
    private static int Fill(TestClient client, int level) => Enumerable.Range(0, 50)
        .Count(i => Create(client, $"/{level}-{i}", level, new string('x', 10_000)) == CoordErrorCode.Ok);

    private static CoordErrorCode Create(TestClient client, string path, int level, string data = "") => Answer(
        client,
        client.Add((OpCode)1009, body =>
        {
            body.WriteInt(level);
            body.WriteInt((int)OpCode.Create);
            TestClient.WriteCreate(body, path, data);
        }));

    private static CoordErrorCode Answer(TestClient client, int xid)
    {
        client.Send();
        var reply = client.Next();
        Assert.Equal(xid, reply.Xid);
        return reply.Code;
    }
}
