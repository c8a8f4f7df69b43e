using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Testing;
using Orleans.Storage;

namespace Application.Tests;

/// <summary>Grain states in an ensemble to which the silos log in by certificates.</summary>
public sealed class CertificateLoginTests : IAsyncLifetime
{
    private const string Section = "--Orleans:GrainStorage:Default";

    private static readonly GrainId _grain = GrainId.Create("purse", "ann");

    private readonly OwnCluster _hosts = new();
    private CoordTestServer _server = null!;

    public async ValueTask InitializeAsync()
    {
        using var key = RSA.Create(2048);
        var request = new CertificateRequest("CN=ca", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        request.CertificateExtensions.Add(new X509BasicConstraintsExtension(true, false, 0, critical: true));
        DateTimeOffset now = DateTimeOffset.UtcNow;
        using X509Certificate2 authority = request.CreateSelfSigned(now.AddDays(-2), now.AddDays(2));
        await File.WriteAllTextAsync(FileOf("ca"), authority.ExportCertificatePem());
        foreach (string name in (string[])["server", "a", "b", "other"])
        {
            request = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
            using X509Certificate2 issued =
                request.Create(authority, now.AddDays(-1), now.AddDays(1), Guid.NewGuid().ToByteArray());
            await File.WriteAllLinesAsync(
                FileOf(name), [issued.ExportCertificatePem(), key.ExportPkcs8PrivateKeyPem()]);
        }

        _server = await CoordTestServer.StartAsync(options =>
        {
            options.Settings["ClientTls:Only"] = "true";
            options.Settings["ClientTls:Certificate"] = FileOf("server");
            options.Settings["ClientTls:Authorities"] = FileOf("ca");
        });
    }

    public async ValueTask DisposeAsync()
    {
        await _hosts.DisposeAsync();
        await _server.DisposeAsync();
    }

    [Fact]
    public async Task The_start_asks_who_shares_the_states()
    {
        Exception refusal = await Assert.ThrowsAsync<InvalidOperationException>(() => StartAsync("a"));
        Assert.Contains("which hosts share its states", refusal.Message);
    }

    [Theory]
    [InlineData("auth::cdrwa", "a")]
    [InlineData("x509:CN=a:cdrwa,x509:CN=b:cdrwa", "b")]
    public async Task A_named_silo_takes_a_state_over_and_no_other_certificate_does(string acl, string next)
    {
        var state = new GrainState<int>(7);
        await (await StartAsync("a", $"{Section}:DefaultAcl={acl}")).WriteStateAsync("state", _grain, state);

        IGrainStorage ofNext = await StartAsync(next, $"{Section}:DefaultAcl={acl}");
        await ofNext.ReadStateAsync("state", _grain, state = new(0));
        Assert.Equal(7, state.State);
        await ofNext.WriteStateAsync("state", _grain, state);

        IGrainStorage ofOther = await StartAsync("other", $"{Section}:DefaultAcl=auth::cdrwa");
        CoordException refusal =
            await Assert.ThrowsAnyAsync<CoordException>(() => ofOther.WriteStateAsync("state", _grain, state));
        Assert.Equal(CoordErrorCode.NoAuth, refusal.Code);
    }

    [Theory]
    [InlineData("auth::cdrwa")]
    [InlineData("x509:CN=a:cdrwa,x509:CN=b:cdrwa")]
    public async Task The_first_application_leaves_room_for_one_with_another_certificate(string acl)
    {
        IGrainStorage first = await StartAsync("a", $"{Section}:DefaultAcl={acl}");
        await first.WriteStateAsync("state", _grain, new GrainState<int>(7));

        IGrainStorage second = await StartAsync("other", $"{Section}:DefaultAcl=auth::cdrwa", "--Service=second");
        var state = new GrainState<int>(8);
        await second.WriteStateAsync("state", _grain, state);
        await first.ReadStateAsync("state", _grain, state);
        Assert.Equal(7, state.State);
    }

    private string FileOf(string name) => Path.Combine(_hosts.Folder, $"{name}.pem");

    private async Task<IGrainStorage> StartAsync(string certificate, params string[] more)
    {
        IHost silo = await _hosts.StartAsync(
            static silo => silo.UseLocalhostClustering(
                OwnCluster.FreePort(), 0, serviceId: silo.Configuration["Service"] ?? "first"),
            [
                $"{Section}:ProviderType=Coord", $"{Section}:ConnectionString={_server.ConnectionString}",
                $"{Section}:Tls:CaFile={FileOf("ca")}", $"{Section}:Tls:TargetHost=server",
                $"{Section}:Tls:CertificateFile={FileOf(certificate)}", .. more,
            ]);
        return silo.Services.GetRequiredService<IGrainStorage>();
    }
}
