using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Orleans.Coord.Gateway.Tests;

/// <summary>An operator puts a wrong certificate into the file for clients.</summary>
public sealed class TlsMaterialTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();

    public void Dispose() => File.Delete(_file);

    [Fact]
    public async Task A_running_gateway_keeps_its_certificate_if_the_new_one_has_expired()
    {
        Write(days: 1);
        string? complaint = null;
        var material = new TlsMaterial(
            new() { CertificateFile = _file, ClientCertificates = ClientCertificates.None }, text => complaint = text);
        TlsMaterial.State old = material.Current;
        Write(days: -1);
        await Eventually.TrueAsync(() => material.Current != old || complaint is not null, "the next look");
        Assert.Same(old, material.Current);
        Assert.Contains("is only valid from", complaint, StringComparison.Ordinal);
    }

    private void Write(int days)
    {
        using var key = ECDsa.Create();
        using X509Certificate2 made = new CertificateRequest("CN=silo", key, HashAlgorithmName.SHA256)
            .CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-2), DateTimeOffset.UtcNow.AddDays(days));
        File.WriteAllLines(_file, [made.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem()]);
    }
}
