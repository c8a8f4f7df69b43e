using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>What the audit log learns of writes that are not simply answered.</summary>
public sealed class WitnessTests : IRequestWitness
{
    private readonly List<(OpCode Op, CoordErrorCode Code, bool IsRepeat)> _seen = [];
    private readonly TestSilo _silo;
    private readonly TestClient _client;

    public WitnessTests()
    {
        _silo = new TestSilo(TestSilo.DefaultOptions with { Witness = this });
        _client = _silo.Join();
    }

    [Fact]
    public void A_write_is_reported_although_its_client_hangs_up_before_the_answer()
    {
        _silo.AutoSync = false;
        _client.AddCreate("/a");
        _client.AddGet("/a");
        _client.Send();
        _silo.Turn(replica => replica.Disconnected(_client));
        _silo.Sync();
        Assert.Equal((OpCode.Create, CoordErrorCode.ConnectionLoss, false), Assert.Single(_seen));
    }

    [Fact]
    public void A_request_without_the_required_login_is_reported()
    {
        ReplicaOptions options = TestSilo.DefaultOptions;
        TestClient stranger = new TestSilo(options with
        {
            Witness = this, Authentication = options.Authentication with { RequiredSchemes = ["digest"] },
        }).Join();
        stranger.AddGet("/secret");
        stranger.Send();
        Assert.Equal((OpCode.GetData, CoordErrorCode.SessionClosedRequireSaslAuth, false), Assert.Single(_seen));
    }

    [Fact]
    public void A_number_that_comes_again_is_reported_as_a_repeat()
    {
        foreach (string path in (string[])["/first", "/other"])
        {
            _client.Add(OpCode.Numbered, w =>
            {
                w.WriteLong(1);
                w.WriteLong(1);
                w.WriteInt((int)OpCode.Create);
                TestClient.WriteCreate(w, path);
            });
            _client.Send();
        }

        Assert.Equal([false, true], _seen.Select(static one => one.IsRepeat));
    }

    [Fact]
    public void A_restart_does_not_report_an_expiry_again()
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { Witness = this, ApplyWork = 1 });
        for (int i = 0; i < 50; i++)
        {
            silo.Join();
        }

        silo.Pass(20_000);
        silo.Restart();
        silo.Pass(20_000);
        Assert.Equal(50, _seen.Count(static one => one.Code == CoordErrorCode.SessionExpired));
    }

    bool IRequestWitness.Wants(ClientFrames frames) => false;

    void IRequestWitness.Answered(in AnsweredRequest request) =>
        _seen.Add((request.Op, request.Code, request.IsRepeat));

    void IRequestWitness.Expired(long sessionId) =>
        _seen.Add((OpCode.CloseSession, CoordErrorCode.SessionExpired, false));
}
