using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orleans.Coord.Runtime.Figures;

namespace Orleans.Coord.Runtime.Tests;

/// <summary>The ends of all certificates that a handshake depends on.</summary>
public sealed class CertificateEndsTests : IDisposable
{
    private readonly DateTimeOffset _now = DateTimeOffset.UtcNow;
    private readonly string _folder = Directory.CreateTempSubdirectory("coord-ends-").FullName;
    private readonly Dictionary<string, ECDsa> _keys = [];
    private CoordSettings _settings = new();

    public void Dispose()
    {
        Directory.Delete(_folder, recursive: true);
        Array.ForEach([.. _keys.Values], static key => key.Dispose());
    }

    [Theory]
    [InlineData(5, 200, 5)]
    [InlineData(-1, 200, -1)]
    [InlineData(300, 7, 7)]
    public void An_issuer_that_ends_first_is_reported(int root, int intermediate, int first)
    {
        _settings = new()
        {
            PeerTls = new()
            {
                CertificateFile = Save(Make("silo", "middle", 100), Make("middle", "root", intermediate)),
                CaFile = Save(Make("root", "root", root)),
            },
        };

        Assert.Equal([("members", 100), ("members_authority", first)], Days());
    }

    [Fact]
    public void A_renewed_authority_counts_and_an_unrelated_one_is_apart()
    {
        _settings = new()
        {
            PeerTls = new()
            {
                CertificateFile = Save(Make("silo", "root", 100)),
                CaFile = Save(Make("root", "root", 2), Make("root", "root", 400), Make("old", "old", -3)),
            },
        };

        Assert.Equal([("members", 100), ("members_authority", 400), ("other_authority", -3)], Days());
    }

    [Fact]
    public void The_authority_of_clients_counts_only_if_they_show_certificates()
    {
        _settings = new()
        {
            ClientTls = new()
            {
                Certificate = Save(Make("silo", "public", 100)),
                Authorities = Save(Make("apps", "apps", 4)),
            },
        };
        Assert.Equal([("clients", 100), ("clients_authority", 4)], Days());

        _settings = _settings with { ClientTls = _settings.ClientTls with { ClientAuth = "none" } };
        Assert.Equal([("clients", 100)], Days());
    }

    private (string, int)[] Days() => [.. CertificateEnds.Of(_settings)
        .Select(one => (one.Use, (int)Math.Round((one.End - _now.UtcDateTime).TotalDays)))];

    private string Save(params string[] certificates)
    {
        string file = Path.Combine(_folder, $"{Guid.NewGuid():N}.pem");
        File.WriteAllLines(file, certificates);
        return file;
    }

    private string Make(string name, string issuer, int days)
    {
        var request = new CertificateRequest($"CN={name}", KeyOf(name), HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(name != "silo", false, 0, true));
        using X509Certificate2 made = request.Create(
            new X500DistinguishedName($"CN={issuer}"), X509SignatureGenerator.CreateForECDsa(KeyOf(issuer)),
            _now.AddDays(-30), _now.AddDays(days), RandomNumberGenerator.GetBytes(8));
        return made.ExportCertificatePem();
    }

    private ECDsa KeyOf(string name) =>
        _keys.GetValueOrDefault(name) ?? (_keys[name] = ECDsa.Create(ECCurve.NamedCurves.nistP256));
}
