namespace Orleans.Coord.Replication.Tests;

/// <summary>A store has lost writes, and the owner of its log has skipped their zxids.</summary>
public sealed class LostWritesTests
{
    private readonly TestSilo _owner = new(TestSilo.DefaultOptions with { Gaps = [new(5, 6)] });
    private readonly TestClient _holder;

    public LostWritesTests()
    {
        _holder = _owner.Join();
        _holder.AddCreate("/lock", mode: 1);
        Enumerable.Range(0, 5).ToList().ForEach(_ => _holder.AddSet("/lock", ""));
        _holder.Send();
        _owner.Restart();
    }

    [Theory]
    [InlineData(4, true)]
    [InlineData(5, false)]
    [InlineData(6, false)]
    [InlineData(7, true)]
    public void A_session_goes_on_unless_its_client_has_seen_one_of_them(long seen, bool goesOn) =>
        Assert.Equal(goesOn, Return(seen).Welcomed());

    [Fact]
    public void Such_a_session_keeps_its_znodes_for_its_time_out_however_often_its_client_tries()
    {
        for (int second = 0; second < 9; second++)
        {
            Assert.Contains("the store has lost", Return(seen: 5).Closed);
            _owner.Pass(1000);
        }

        Assert.Equal(1, _owner.Replica.Machine.EphemeralCount);
        _owner.Pass(3000);
        Assert.Equal(0, _owner.Replica.Machine.EphemeralCount);
    }

    [Fact]
    public void Its_client_gets_a_new_session() => Assert.True(new TestClient(_owner).Hello(lastZxid: 5).Welcomed());

    private TestClient Return(long seen) =>
        new TestClient(_owner).Hello(_holder.SessionId, _holder.Password, lastZxid: seen);
}
