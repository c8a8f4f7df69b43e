using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Many sessions, or large ones, run out of time together.</summary>
public sealed class MassExpiryTests
{
    private const int TimeoutMs = 4_000;
    private const int Many = CoordLimits.MaxEndZnodes + 1;
    private TestSilo _silo = new();

    [Fact]
    public void A_lock_is_released_before_the_sessions_with_many_ephemerals_end()
    {
        TestClient holder = Owning(1);
        TestClient[] large = [Owning(Many), Owning(Many), Owning(Many)];
        PassUntilOneEnds();
        Assert.NotNull(holder.Closed);
        Assert.Single(large, static client => client.Closed is not null);

        // The others need not wait for another time-out.
        Assert.Equal(1, _silo.Replica.TicksUntilDue(most: 25));
        _silo.Pass(100);
        Assert.Equal((0, 25), (_silo.Replica.Machine.Sessions.Count, _silo.Replica.TicksUntilDue(most: 25)));
    }

    [Fact]
    public void A_large_session_ends_only_after_the_one_before_it()
    {
        _ = (Owning(Many), Owning(Many));
        long before = _silo.Replica.Raft.Log.LastIndex.Value;
        _silo.AutoSync = false;
        _silo.Pass(4 * TimeoutMs);
        Assert.Equal(before + 1, _silo.Replica.Raft.Log.LastIndex.Value);
    }

    [Fact]
    public void Sessions_with_a_few_very_long_paths_take_turns_too()
    {
        for (int i = 0; i < 30; i++)
        {
            Owning(15, "/".PadRight(16_000, 'e'));
        }

        long before = _silo.Replica.Raft.Log.LastIndex.Value;
        _silo.AutoSync = false;
        _silo.Pass(4 * TimeoutMs);
        Assert.InRange(_silo.Replica.Raft.Log.LastIndex.Value - before, 1, 10);
    }

    [Fact]
    public void A_client_that_is_heard_while_its_expiry_waits_keeps_its_session()
    {
        Owning(Many);
        TestClient late = Owning(Many + 1);
        PassUntilOneEnds();
        late.Add(OpCode.Ping, xid: -2);
        late.Send();
        _silo.Pass(TimeoutMs - 100);
        Assert.Null(late.Closed);
        _silo.Pass(1_000);
        Assert.NotNull(late.Closed);
    }

    [Fact]
    public void The_leader_does_not_sleep_while_sessions_wait_for_their_expiry()
    {
        for (int i = 0; i < 2 * SessionExpiry.ExpiriesPerTick; i++)
        {
            _silo.Join(TimeoutMs);
        }

        PassUntilOneEnds();
        Assert.Equal(1, _silo.Replica.TicksUntilDue(most: 25));
    }

    [Fact]
    public void A_long_end_goes_on_after_its_lease_ran_out_and_the_log_had_no_room()
    {
        _silo = new TestSilo(TestSilo.DefaultOptions with { Raft = new() { MaxUncommittedBytes = 10_000 } });
        TestClient other = _silo.Join(timeoutMs: 40_000);
        TestClient owner = Owning(6 * CoordLimits.MaxEndZnodes);
        owner.Add(OpCode.CloseSession);
        owner.Send();
        other.AddSet("/", "");
        other.Send();

        // The disk hangs for longer than the lease, so the log gets the same part twice.
        _silo.AutoSync = false;
        _silo.Pass(5_000);
        other.AddSet("/", "");
        other.Send();
        _silo.Sync();
        other.AddSet("/", new string('x', 20_000));
        other.Send();
        _silo.Pass(200);
        _silo.AutoSync = true;
        _silo.Pass(10_000);
        Assert.Equal(0, _silo.Replica.Machine.EphemeralCount);
    }

    private TestClient Owning(int ephemerals, string prefix = "/e")
    {
        TestClient client = _silo.Join(TimeoutMs);
        for (int i = 0; i < ephemerals; i++)
        {
            client.AddCreate(prefix, mode: 3);
        }

        client.Send();
        return client;
    }

    private void PassUntilOneEnds()
    {
        for (int ms = 0; _silo.Replica.Counters.Expiries == 0; ms += 50)
        {
            Assert.InRange(ms, 0, 2 * TimeoutMs);
            _silo.Pass(50);
        }
    }
}
