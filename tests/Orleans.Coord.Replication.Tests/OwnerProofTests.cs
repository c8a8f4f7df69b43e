using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>
/// The owner of a log in a store is a group of one, but another silo may take the log over at any time. Only a write to
/// the store proves that none has.
/// </summary>
public sealed class OwnerProofTests
{
    private readonly TestSilo _owner = new(TestSilo.DefaultOptions with { Raft = new() { ConfirmReadsByWrite = true } });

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
}
