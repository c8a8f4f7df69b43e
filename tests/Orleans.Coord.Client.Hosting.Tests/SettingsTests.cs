using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Configuration;

namespace Orleans.Coord.Client.Hosting.Tests;

public sealed class SettingsTests
{
    [Fact]
    public void Every_setting_is_read()
    {
        CoordClientOptions options = Read(
            ("ConnectionString", "a:1,b:2/root"), ("SessionTimeout", "00:00:07"), ("connectTimeout", "00:00:01"),
            ("ReconnectDelay", "00:00:00.020"), ("MaxReconnectDelay", "00:00:03"), ("CloseTimeout", "00:00:04"),
            ("ShuffleServers", "false"), ("MaxPendingRequests", "9"), ("MaxRequestBytes", "1000"),
            ("MaxReplyBytes", "2000"), ("WatchBufferCapacity", "5"), ("User", "ann"), ("Password", "secret"),
            ("Tls", "true"), ("AllowReadOnly", "true"), ("DisconnectGrace", "00:00:00.5"),
            ("AttemptTimeout", "00:00:02"), ("OperationTimeout", "00:00:08"));
        Assert.Equal((2, 8), (options.AttemptTimeout.TotalSeconds, options.OperationTimeout.TotalSeconds));
        Assert.Equal(500, options.DisconnectGrace.TotalMilliseconds);
        Assert.NotNull(options.Tls);
        Assert.True(options.AllowReadOnly);
        Assert.Equal("a:1,b:2/root", options.ConnectionString);
        Assert.Equal(
            (7_000, 1_000, 20, 3_000, 4_000),
            (options.SessionTimeout.TotalMilliseconds, options.ConnectTimeout.TotalMilliseconds,
                options.ReconnectDelay.TotalMilliseconds, options.MaxReconnectDelay.TotalMilliseconds,
                options.CloseTimeout.TotalMilliseconds));
        Assert.Equal(
            (false, 9, 1_000, 2_000, 5),
            (options.ShuffleServers, options.MaxPendingRequests, options.MaxRequestBytes, options.MaxReplyBytes,
                options.WatchBufferCapacity));
        Assert.Equal("digest", Assert.Single(options.Auth).Scheme);
    }

    [Theory]
    [InlineData("SessionTimout", "00:00:07", "'SessionTimout' is not a setting of the client. It has ConnectionString")]
    [InlineData("SessionTimeout", "soon", "'SessionTimeout' is 'soon'; it must be a duration with a unit")]
    [InlineData("MaxReplyBytes", "1k", "'MaxReplyBytes' is '1k'; it must be a whole number")]
    [InlineData("ShuffleServers", "1", "'ShuffleServers' is '1'; it must be true or false")]
    [InlineData("DefaultAcl", "x509:CN=a", "'DefaultAcl' cannot be read: 'x509:CN=a' is not an access control entry")]
    [InlineData("DefaultAcl:0", "auth::r", "'DefaultAcl' is ''; it must be one text")]
    [InlineData("User", "ann", "'User' and 'Password' go together")]
    [InlineData("Tls:Certificate", "a.pem", "'Tls:Certificate' is not a setting of the client's TLS. It has CaFile")]
    [InlineData("Tls:CaFile", "/nowhere/ca.pem", "'Tls:CaFile' is '/nowhere/ca.pem', which cannot be used")]
    [InlineData("Tls:CertificateFile", "/nowhere/a.pem", "'Tls:CertificateFile' is '/nowhere/a.pem', which cannot")]
    public void What_cannot_be_read_is_named(string key, string value, string message)
    {
        var error = Assert.Throws<InvalidOperationException>(() => Read((key, value)));
        Assert.StartsWith(message, error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("true", "'Tls:CaFile' is '/nowhere/ca.pem', which cannot be used")]
    [InlineData("false", "'Tls' is false, but it has settings below it")]
    public void A_value_of_Tls_does_not_hide_its_section(string value, string message)
    {
        var error = Assert.Throws<InvalidOperationException>(
            () => Read(("Tls", value), ("Tls:CaFile", "/nowhere/ca.pem")));
        Assert.StartsWith(message, error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--Coord:Tls=false", "--Coord:Tls:TargetHost=coord", true)]
    [InlineData("--Coord:Tls:TargetHost=coord", "--Coord:Tls=false", false)]
    public void The_later_source_says_whether_there_is_TLS(string earlier, string later, bool hasTls)
    {
        IConfigurationRoot whole = new ConfigurationBuilder().AddCommandLine([earlier]).AddCommandLine([later]).Build();
        var options = new CoordClientOptions();
        CoordClientSettings.Read(whole.GetSection("Coord"), options, whole);
        Assert.Equal((hasTls, !hasTls), (options.Tls?.TargetHost == "coord", options.AllowPlainPassword));
    }

    [Fact]
    public void Certificates_are_read_from_their_files()
    {
        string folder = Directory.CreateTempSubdirectory("coord-tls-").FullName;
        try
        {
            using var key = RSA.Create(2048);
            var request = new CertificateRequest("CN=client", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
            using X509Certificate2 certificate =
                request.CreateSelfSigned(DateTimeOffset.UtcNow.AddDays(-1), DateTimeOffset.UtcNow.AddDays(1));
            string pem = Path.Combine(folder, "client.pem");
            string secret = Path.Combine(folder, "client.key");
            string pfx = Path.Combine(folder, "client.pfx");
            File.WriteAllText(pem, certificate.ExportCertificatePem());
            File.WriteAllText(secret, key.ExportEncryptedPkcs8PrivateKeyPem(
                "pass", new PbeParameters(PbeEncryptionAlgorithm.Aes256Cbc, HashAlgorithmName.SHA256, 1000)));
            File.WriteAllBytes(pfx, certificate.Export(X509ContentType.Pfx, "pass"));

            SslClientAuthenticationOptions tls = Read(
                ("Tls:CaFile", pem), ("Tls:CertificateFile", pem), ("Tls:KeyFile", secret), ("Tls:Password", "pass"),
                ("Tls:TargetHost", "coord.example")).Tls!;
            Assert.Equal("coord.example", tls.TargetHost);
            Assert.Equal(certificate, Assert.Single(tls.CertificateChainPolicy!.CustomTrustStore));
            Assert.Equal(X509ChainTrustMode.CustomRootTrust, tls.CertificateChainPolicy.TrustMode);
            Assert.Equal(certificate, tls.ClientCertificateContext!.TargetCertificate);
            tls = Read(("Tls:CertificateFile", pfx), ("Tls:Password", "pass")).Tls!;
            Assert.True(tls.ClientCertificateContext!.TargetCertificate.HasPrivateKey);
            Assert.Null(tls.CertificateChainPolicy);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    private static CoordClientOptions Read(params (string Key, string Value)[] settings)
    {
        var options = new CoordClientOptions();
        CoordClientSettings.Read(Section(settings), options);
        return options;
    }

    private static IConfigurationRoot Section(params (string Key, string Value)[] settings) =>
        new ConfigurationBuilder()
            .AddInMemoryCollection(settings.Select(s => new KeyValuePair<string, string?>(s.Key, s.Value)))
            .Build();
}
