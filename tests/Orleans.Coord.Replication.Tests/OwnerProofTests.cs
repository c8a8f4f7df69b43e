using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>
/// The owner of a log in a store is a group of one, but another silo may take the log over at any time. Only a write to
/// the store proves that none has.
/// </summary>
public sealed class OwnerProofTests
{
    private readonly TestSilo _owner =
        new(TestSilo.DefaultOptions with { Raft = new() { ConfirmReadsByWrite = true } });

    [Fact]
    public void A_ping_is_answered_only_after_a_write_that_began_later()
    {
        TestClient holder = _owner.Join();
        _owner.AutoSync = false;
        holder.Add(OpCode.Ping, xid: WireFrames.PingXid);
        holder.Send();
        _owner.Pass(3000);
        Assert.False(holder.HasFrame);

        _owner.Sync();
        Assert.Equal(WireFrames.PingXid, holder.Next().Xid);
    }

    [Theory]
    [InlineData(4_000)]
    [InlineData(30_000)]
    public void A_client_that_only_reads_loses_its_connection_before_another_owner_could_end_its_session(int timeoutMs)
    {
        TestClient holder = _owner.Join(timeoutMs);
        ReadFor(holder, 3 * timeoutMs);
        Assert.Null(holder.Closed);

        _owner.AutoSync = false;
        ReadFor(holder, timeoutMs / 3);
        Assert.Null(holder.Closed);
        ReadFor(holder, (timeoutMs / 3) + 500);
        Assert.Contains("has not reached the store", holder.Closed);
    }

    [Fact]
    public void Reads_wait_after_a_third_of_the_time_out_because_the_close_may_never_reach_the_client()
    {
        TestClient holder = _owner.Join(30_000);
        _owner.AutoSync = false;
        _owner.Pass(10_250);
        ReadFor(holder, 1000);
        Assert.False(holder.HasFrame);

        _owner.AutoSync = true;
        _owner.Pass(2000);
        Assert.True(holder.HasFrame);
        Assert.Null(holder.Closed);
    }

    [Fact]
    public void Fifteen_seconds_without_the_store_cost_a_session_of_thirty_no_connection()
    {
        TestClient holder = _owner.Join(30_000);
        _owner.AutoSync = false;
        ReadFor(holder, 15_000);
        _owner.AutoSync = true;
        ReadFor(holder, 60_000);
        Assert.Null(holder.Closed);
    }

    [Fact]
    public void A_write_that_is_confirmed_late_proves_only_the_time_at_which_it_began()
    {
        TestClient holder = _owner.Join(9000);
        _owner.AutoSync = false;
        ReadFor(holder, 5000);
        long late = _owner.Store.Sync();
        _owner.RawTurn(replica => replica.Persisted(late));
        ReadFor(holder, 2500);
        Assert.NotNull(holder.Closed);
    }

    [Fact]
    public void The_time_in_which_the_owner_was_frozen_counts()
    {
        TestClient holder = _owner.Join();
        _owner.AutoSync = false;
        _owner.Pass(7000, stepMs: 7000);
        Assert.NotNull(holder.Closed);
    }

    [Theory]
    [InlineData(OpCode.Create)]
    [InlineData(OpCode.Ping)]
    public void An_answer_that_a_pause_has_delayed_waits_for_another_write(OpCode op)
    {
        TestClient holder = _owner.Join(30_000);
        _owner.AutoSync = false;
        _ = op == OpCode.Ping ? holder.Add(op, xid: WireFrames.PingXid) : holder.AddCreate("/a");
        holder.Send();
        SyncAfter(15_000);
        Assert.False(holder.HasFrame);

        SyncAfter(10);
        Assert.True(holder.HasFrame);
        Assert.Null(holder.Closed);
    }

    [Fact]
    public void A_store_that_is_too_slow_for_one_session_does_not_hold_up_the_others()
    {
        (TestClient hasty, TestClient patient) = (_owner.Join(4000), _owner.Join(30_000));
        _owner.AutoSync = false;
        patient.AddCreate("/a");
        patient.Send();
        SyncAfter(1500);
        SyncAfter(1500);
        Assert.True(patient.HasFrame);
        Assert.Contains("has not reached the store", hasty.Closed);
    }

    private void SyncAfter(int ms)
    {
        long token = _owner.Store.Sync();
        _owner.NowMs += ms;
        _owner.RawTurn(replica => replica.Persisted(token));
    }

    private void ReadFor(TestClient client, int ms)
    {
        for (int passed = 0; passed < ms && client.Closed is null; passed += 250)
        {
            client.AddGet("/");
            client.Send();
            _owner.Pass(250);
        }
    }
}
