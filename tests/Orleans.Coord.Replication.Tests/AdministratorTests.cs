using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Who may end other clients' sessions, and take snapshots.</summary>
public sealed class AdministratorTests
{
    [Theory]
    [InlineData(false, CoordErrorCode.NoAuth)]
    [InlineData(true, CoordErrorCode.Ok)]
    public void A_client_that_gives_itself_the_root_is_an_administrator_only_if_the_operator_says_so(
        bool rootAdmins, CoordErrorCode expected)
    {
        var silo = new TestSilo(TestSilo.DefaultOptions with { Authentication = new() { RootAdmins = rootAdmins } });
        TestClient victim = silo.Join();
        TestClient client = silo.Join();
        client.AddAuth("digest", "evil:x");
        client.Add(OpCode.SetAcl, static w =>
        {
            w.WriteString("/");
            w.WriteInt(1);
            w.WriteInt((int)Permissions.All);
            w.WriteString("auth");
            w.WriteString("");
            w.WriteInt(-1);
        });
        client.Add(OpCode.EndSession, w => w.WriteLong(victim.SessionId));
        client.Send();
        silo.Sync();
        Assert.Equal(
            [CoordErrorCode.Ok, CoordErrorCode.Ok, expected], Enumerable.Range(0, 3).Select(_ => client.Next().Code));
        Assert.Equal(expected, silo.Replica.RightToRestore("127.0.0.1", "digest", "evil:x"));
    }
}
