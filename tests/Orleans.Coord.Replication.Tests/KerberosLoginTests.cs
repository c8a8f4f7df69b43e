using Orleans.Coord.Jute;
using static Orleans.Coord.CoordErrorCode;

namespace Orleans.Coord.Replication.Tests;

/// <summary>The replica's part of a Kerberos login. The host's part is played by the test.</summary>
public sealed class KerberosLoginTests : IKerberosAcceptor, IKerberosExchange
{
    private static readonly byte[] _first = Convert.FromHexString("6082029906092A864886F712010202" + "01006E");

    private readonly List<byte[]> _taken = [];
    private readonly TestSilo _silo;

    public KerberosLoginTests() => _silo = new(TestSilo.DefaultOptions with
    {
        Authentication = new() { Kerberos = this, SuperUsers = [("sasl", "chief")] },
    });

    [Fact]
    public void Later_requests_wait_for_the_host_and_get_the_identity_while_others_are_served()
    {
        TestClient client = _silo.Join();
        Send(client, _first);
        _silo.Pass(200);
        Assert.Equal([_first], _taken);
        Assert.False(client.HasFrame);
        _silo.Join().AsSdk();

        Answer(client, new() { Token = [7] });
        Assert.Equal([0, 0, 0, 1, 7], client.Next().Body);
        Send(client, []);
        client.Add(OpCode.WhoAmI);
        client.Send();
        Assert.False(client.HasFrame);
        Answer(client, new() { User = "chief" });
        Assert.Equal([0xFF, 0xFF, 0xFF, 0xFF], client.Next().Body);
        Assert.Equal(["ip:127.0.0.1", "sasl:chief", "super:"], IdentityTests.Identities(client.Next()));

        Send(client, _first);
        Assert.Equal((AuthFailed, 2), (client.Next().Code, _taken.Count));
    }

    [Fact]
    public void A_failure_reaches_the_client_as_a_code_and_the_log_as_a_reason()
    {
        TestClient client = _silo.Join();
        Send(client, _first);
        Answer(client, new() { Failure = "Clock skew too great" });
        Reply reply = client.Next();
        Assert.Equal((AuthFailed, "FFFFFFFF"), (reply.Code, Convert.ToHexString(reply.Body)));
        Assert.EndsWith("Clock skew too great", client.Closed, StringComparison.Ordinal);
        Assert.Equal((ClosingKind.Mismatch, 0), (client.ClosedFor, client.Unreleased));
    }

    [Fact]
    public void An_answer_for_a_client_that_has_left_does_nothing()
    {
        TestClient client = _silo.Join();
        Send(client, _first);
        _silo.Turn(replica => replica.Disconnected(client));
        Answer(client, new() { User = "chief" });
        Assert.Equal((false, 0), (client.HasFrame, client.Unreleased));
    }

    [Theory]
    [InlineData("")]
    [InlineData("60")]
    [InlineData("60FF06")]
    [InlineData("600806062B0601050502")]
    public void Other_mechanisms_never_reach_the_host(string token)
    {
        TestClient client = _silo.Join();
        Send(client, Convert.FromHexString(token));
        Assert.Equal((AuthFailed, 0), (client.Next().Code, _taken.Count));
    }

    [Fact]
    public void Without_a_keytab_the_log_names_the_setting()
    {
        TestClient client = new TestSilo().Join();
        Send(client, _first);
        Assert.Equal(AuthFailed, client.Next().Code);
        Assert.Contains("Kerberos:Keytab", client.Closed, StringComparison.Ordinal);
    }

    IKerberosExchange IKerberosAcceptor.Begin(IClientConnection connection) => this;

    void IKerberosExchange.Take(byte[] token) => _taken.Add(token);

    private static void Send(TestClient client, byte[] token)
    {
        client.Add(OpCode.Sasl, w => w.WriteBuffer(token));
        client.Send();
    }

    private void Answer(TestClient client, SaslStep step) =>
        _silo.Turn(replica => replica.KerberosAnswered(client, step));
}
