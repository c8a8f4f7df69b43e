using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Orleans.Coord.Gateway.Tests;

/// <summary>Clients' certificates that their authority has revoked.</summary>
public sealed class RevocationTests : IDisposable
{
    private readonly TcpListener _server = new(IPAddress.Loopback, 0);
    private readonly X509Certificate2 _authority = Certificates.MakeAuthority("CN=ours");
    private readonly CertificateRevocationListBuilder _revoked = new();
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("coord-revocation-");
    private readonly X509Certificate2 _issuer;
    private readonly Uri _list;

    public RevocationTests()
    {
        _server.Start();
        _list = new Uri($"http://{_server.LocalEndpoint}/{Guid.NewGuid():N}.crl");
        _issuer = Certificates.Issue(_authority, "CN=issuer", new Uri(_list + "?root"), isAuthority: true);
        _ = ServeListAsync();
    }

    public void Dispose()
    {
        _server.Dispose();
        _authority.Dispose();
        _issuer.Dispose();
        _folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData(true, false, true)]
    [InlineData(true, true, false)]
    [InlineData(false, true, true)]
    public async Task What_is_revoked_is_refused_where_that_is_asked_for(bool check, bool revoked, bool trusted)
    {
        using X509Certificate2 certificate = Certificates.Issue(_issuer, "CN=bob", _list);
        if (revoked)
        {
            _revoked.AddEntry(certificate);
        }

        Assert.Equal(trusted, await IsServedAsync(certificate, check));
    }

    [Fact]
    public async Task What_cannot_be_found_out_counts_as_revoked()
    {
        using X509Certificate2 certificate = Certificates.Issue(_issuer, "CN=bob");
        Assert.True(await IsServedAsync(certificate, check: false));
        Assert.False(await IsServedAsync(certificate, check: true));
    }

    [Fact]
    public async Task A_server_of_lists_that_hangs_holds_up_only_its_own_clients()
    {
        using var silent = new TcpListener(IPAddress.Loopback, 0);
        silent.Start();
        using X509Certificate2 known = Certificates.Issue(_issuer, "CN=bob", _list);
        using X509Certificate2 other = Certificates.Issue(_issuer, "CN=eve", new Uri($"http://{silent.LocalEndpoint}"));
        await using GatewayFixture gateway = await StartAsync(check: true);
        Assert.True(await IsServedAsync(gateway, known));

        Task<bool[]> waiting = Task.WhenAll(Enumerable.Range(0, 40).Select(_ => IsServedAsync(gateway, other)));
        await Eventually.TrueAsync(silent.Pending, "the silo asks for the list");
        Assert.True(await IsServedAsync(gateway, known));
        Assert.False(waiting.IsCompleted);
        silent.Stop();
        Assert.DoesNotContain(true, await waiting);
    }

    private Task<GatewayFixture> StartAsync(bool check)
    {
        using X509Certificate2 own = Certificates.Issue(_authority, "CN=localhost");
        var tls = new ClientTlsOptions
        {
            EndPoint = new IPEndPoint(IPAddress.Loopback, 0),
            CertificateFile = Path.Combine(_folder.FullName, "server.p12"),
            AuthoritiesFile = Path.Combine(_folder.FullName, "authorities.pem"),
            CheckRevocation = check,
        };
        File.WriteAllBytes(tls.CertificateFile, own.Export(X509ContentType.Pkcs12));
        File.WriteAllText(tls.AuthoritiesFile, _authority.ExportCertificatePem());
        return GatewayFixture.StartAsync(new GatewayOptions { Tls = tls, HandshakeTimeout = Eventually.Patience });
    }

    private async Task<bool> IsServedAsync(X509Certificate2 certificate, bool check)
    {
        await using GatewayFixture gateway = await StartAsync(check);
        return await IsServedAsync(gateway, certificate);
    }

    private async Task<bool> IsServedAsync(GatewayFixture gateway, X509Certificate2 certificate)
    {
        try
        {
            await using SslStream client =
                await TlsTests.DialAsync(gateway.Server.TlsEndPoint!, certificate, [_issuer]);
            await TlsTests.ShakeHandsAsync(client);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private async Task ServeListAsync()
    {
        try
        {
            while (true)
            {
                using TcpClient client = await _server.AcceptTcpClientAsync();
                NetworkStream stream = client.GetStream();
                using var request = new StreamReader(stream, leaveOpen: true);
                bool isRoot = (await request.ReadLineAsync() ?? "").Contains("?root", StringComparison.Ordinal);
                while (await request.ReadLineAsync() is { Length: > 0 })
                {
                }

                byte[] list = _revoked.Build(
                    isRoot ? _authority : _issuer, 1, DateTimeOffset.UtcNow.AddDays(1), HashAlgorithmName.SHA256);
                await stream.WriteAsync(Encoding.ASCII.GetBytes(
                    $"HTTP/1.1 200 OK\r\nContent-Length: {list.Length}\r\nConnection: close\r\n\r\n"));
                await stream.WriteAsync(list);
            }
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException or IOException)
        {
            // The test has ended.
        }
    }
}
