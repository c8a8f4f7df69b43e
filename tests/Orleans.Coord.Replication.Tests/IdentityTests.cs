using System.Security.Cryptography;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>Identities as secured sites have them.</summary>
public sealed class IdentityTests
{
    // printf super:secret | openssl dgst -sha256 -binary | base64
    private const string Sha256 = "super:WTA5ucCHTdJq645xIMibj8HviTPeB5mMuJ4/+v1dIEw=";
    private const string Sha1 = "super:lK75jTNcA+U9vtVEw5vB51mj/w4=";

    [Theory]
    [InlineData("SHA256", Sha256, true)]
    [InlineData("SHA256", Sha1, false)]
    [InlineData("SHA1", Sha256, false)]
    [InlineData("SHA256,SHA1", Sha1, true)]
    [InlineData("SHA256,SHA1", Sha256, true)]
    public void A_digest_is_made_with_the_chosen_hashes(string algorithms, string superUser, bool isSuper)
    {
        TestClient client = SiloWith(new()
        {
            DigestAlgorithms = [.. algorithms.Split(',').Select(name => new HashAlgorithmName(name))],
            SuperUsers = [("digest", "other:AAAA"), ("digest", superUser)],
        }).Join();
        client.AddAuth("digest", "super:secret");
        client.Add(OpCode.WhoAmI);
        client.Send();
        Assert.Equal(CoordErrorCode.Ok, client.Next().Code);
        Assert.Equal(isSuper, Identities(client.Next()).Contains("super:"));
    }

    [Theory]
    [InlineData("CN=app,OU=7,O=Example", "CN", "CN=app")]
    [InlineData("CN=app,OU=7,O=Example\\, Inc.", "o,cn", "CN=app,O=Example\\, Inc.")]
    [InlineData("CN=a+UID=7,O=x", "UID", "UID=7")]
    [InlineData("O=evil\\,CN=admin", "CN", null)]
    [InlineData("O=evil\\\\,CN=me", "CN", "CN=me")]
    [InlineData("CN=admin,CN=me", "CN", "CN=admin,CN=me")]
    [InlineData("CN=app", "CN,O", null)]
    [InlineData("", "CN", null)]
    public void A_subject_is_shortened_to_whole_attributes(string subject, string attributes, string? shortened) =>
        Assert.Equal(shortened, CertificateNames.Shorten(subject, attributes.Split(',')));

    [Fact]
    public void A_certificate_keeps_its_whole_subject_beside_the_short_one()
    {
        TestSilo silo = SiloWith(new() { CertificateAttributes = ["CN"], SuperUsers = [("x509", "CN=app")] });
        TestClient client = new TestClient(silo) { TransportIdentities = [("x509", "CN=app,OU=7")] }.Hello();
        Assert.True(client.Welcomed());
        client.Add(OpCode.WhoAmI);
        client.Send();
        Assert.Equal(["ip:127.0.0.1", "x509:CN=app,OU=7", "x509:CN=app", "super:"], Identities(client.Next()));
    }

    internal static string[] Identities(Reply whoAmI)
    {
        var reader = new JuteReader(whoAmI.Body);
        string[] identities = new string[reader.ReadInt()];
        for (int i = 0; i < identities.Length; i++)
        {
            identities[i] = $"{reader.ReadText()}:{reader.ReadText()}";
        }

        return identities;
    }

    private static TestSilo SiloWith(AuthenticationOptions options) =>
        new(TestSilo.DefaultOptions with { Authentication = options });
}
