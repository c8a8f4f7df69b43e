using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Runtime.Tests;

/// <summary>An operator puts a wrong certificate into the files for the links between members.</summary>
public sealed class PeerTlsFilesTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    private string Authorities => _file + ".ca";

    public void Dispose() => Array.ForEach([_file, Authorities], File.Delete);

    [Theory]
    [InlineData(-1, false, "is only valid from")]
    [InlineData(1, true, "is for clients only")]
    public async Task A_running_member_keeps_its_certificate_if_the_new_one_is_useless(
        int days, bool isClient, string reason)
    {
        Write("CN=old", 1, isClient: false);
        PeerCertificates certificates = Open();
        var log = new TestLog();
        certificates.Logger = log;
        Write("CN=useless", days, isClient);
        await Eventually.TrueAsync(() => SubjectOf(certificates) != "CN=old" || log.Has(228, reason), "the next look");
        Assert.Equal("CN=old", SubjectOf(certificates));
        Write("CN=new", 1, isClient: false);
        await Eventually.TrueAsync(() => SubjectOf(certificates) == "CN=new", "the good one is used");
    }

    [Fact]
    public async Task A_running_member_keeps_its_certificate_until_it_trusts_the_new_one()
    {
        Write("CN=old", 1, isClient: false);
        File.Copy(_file, Authorities);
        PeerCertificates certificates = PeerTlsFiles.Open(new() { CertificateFile = _file, CaFile = Authorities })!;
        var log = new TestLog();
        certificates.Logger = log;
        Write("CN=new", 1, isClient: false);
        await Eventually.TrueAsync(
            () => SubjectOf(certificates) != "CN=old" || log.Has(228, "does not lead to"), "the next look");
        Assert.Equal("CN=old", SubjectOf(certificates));
        File.Copy(_file, Authorities, overwrite: true);
        await Eventually.TrueAsync(() => SubjectOf(certificates) == "CN=new", "the new one is used");
    }

    [Fact]
    public void A_certificate_for_clients_only_stops_the_start()
    {
        Write("CN=app", 1, isClient: true);
        Assert.Contains($"Replace {_file}", Assert.Throws<StartupException>(Open).Message, StringComparison.Ordinal);
    }

    private static string SubjectOf(PeerCertificates certificates) => certificates.Current.Options.Certificate.Subject;

    private PeerCertificates Open() => PeerTlsFiles.Open(new() { CertificateFile = _file, CaFile = _file })!;

    private void Write(string subject, int days, bool isClient)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(subject, key, HashAlgorithmName.SHA256);
        if (isClient)
        {
            request.CertificateExtensions.Add(new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.2")], false));
        }

        DateTimeOffset now = DateTimeOffset.UtcNow;
        using X509Certificate2 made = request.CreateSelfSigned(now.AddDays(-2), now.AddDays(days));
        File.WriteAllText(_file, made.ExportCertificatePem() + "\n" + key.ExportPkcs8PrivateKeyPem());
    }
}
