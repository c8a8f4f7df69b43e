using System.IO.Pipelines;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Threading.RateLimiting;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway.Tests;

/// <summary>TLS clients, with certificates made on the spot.</summary>
public sealed class TlsTests : IDisposable
{
    private static readonly ConcurrencyLimiter _turns = TransportStream.NewTurns(100);

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("coord-tls-");
    private readonly X509Certificate2 _authority = Certificates.MakeAuthority("CN=ours");
    private readonly X509Certificate2 _otherAuthority = Certificates.MakeAuthority("CN=theirs");

    public TlsTests()
    {
        WriteServerCertificate(_authority);
        File.WriteAllText(InFolder("authorities.pem"), _authority.ExportCertificatePem());
    }

    private ClientTlsOptions Options => new()
    {
        EndPoint = new IPEndPoint(IPAddress.Loopback, 0),
        CertificateFile = InFolder("server.pem"),
        KeyFile = InFolder("server.key"),
        AuthoritiesFile = InFolder("authorities.pem"),
    };

    public void Dispose()
    {
        _authority.Dispose();
        _otherAuthority.Dispose();
        _folder.Delete(recursive: true);
    }

    [Fact]
    public async Task A_client_with_a_trusted_certificate_is_served_and_known_by_its_subject()
    {
        await using GatewayFixture gateway = await StartAsync(Options);
        using X509Certificate2 certificate =
            Certificates.Issue(_authority, "C=DE, O=\"Example, Inc.\", OU=teams, CN=bob");
        await using SslStream client = await DialAsync(gateway.Server.TlsEndPoint!, certificate);
        await ShakeHandsAsync(client);
        byte[] request = Wire.Request(7, bodyBytes: 300_000);
        Task sending = client.WriteAsync(request).AsTask();
        byte[] reply = await ReadFrameAsync(client);
        await sending;
        Assert.Equal(7, Wire.Xid(reply));
        Assert.True(reply.Length > 300_000);
        Assert.True(gateway.Frontend.Connections.TryPeek(out IClientConnection? connection));
        Assert.Equal([("x509", "CN=bob,OU=teams,O=Example\\, Inc.,C=DE")], connection.TransportIdentities);

        // Without TLS's own goodbye, as when a process is killed.
        await client.DisposeAsync();
        await Eventually.TrueAsync(() => gateway.Frontend.Gone.Count == 1, "the replica is told");
        Assert.True(connection.IsClosedByClient);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_the_holder_of_the_key_logs_in_with_it(bool needsCertificates)
    {
        var key = new EnsembleCertificate(RandomNumberGenerator.GetBytes(EnsembleCertificate.KeyBytes));
        var other = new EnsembleCertificate(RandomNumberGenerator.GetBytes(EnsembleCertificate.KeyBytes));
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(
            new GatewayOptions { Key = key, Tls = needsCertificates ? Options with { Only = true } : null });

        await Assert.ThrowsAnyAsync<Exception>(() => LogInAsync(other.Certificate));
        await Assert.ThrowsAnyAsync<Exception>(() => LogInAsync(null));
        await Eventually.TrueAsync(() => gateway.Log.Has(121, "has another one"), "the log says why");
        Assert.Empty(gateway.Frontend.Connections);

        await LogInAsync(key.Certificate);
        Assert.Equal(EnsembleLogin.Identities, Assert.Single(gateway.Frontend.Connections).TransportIdentities);

        async Task LogInAsync(X509Certificate2? shown)
        {
            SslClientAuthenticationOptions login = EnsembleLogin.AsClient(key);
            login.LocalCertificateSelectionCallback = (_, _, _, _, _) => shown!;
            using var socket = new TcpClient();
            await socket.ConnectAsync(gateway.Server.EndPoint);
            await using var client = new SslStream(socket.GetStream());
            await client.AuthenticateAsClientAsync(login);
            await ShakeHandsAsync(client);
        }
    }

    [Fact]
    public async Task A_key_gives_other_clients_no_TLS_on_the_plain_port()
    {
        var key = new EnsembleCertificate(new byte[EnsembleCertificate.KeyBytes]);
        await using GatewayFixture gateway =
            await GatewayFixture.StartAsync(new GatewayOptions { Key = key, Tls = Options });
        using X509Certificate2 certificate = Certificates.Issue(_authority, "CN=bob");

        await Assert.ThrowsAnyAsync<Exception>(() => DialAsync(gateway.Server.EndPoint, certificate));

        await Eventually.TrueAsync(() => gateway.Log.Has(120, "ClientTls:Port"), "the log says where TLS is");
        await gateway.AssertHealthyAsync();
        await using SslStream client = await DialAsync(gateway.Server.TlsEndPoint!, certificate);
        await ShakeHandsAsync(client);
    }

    [Fact]
    public async Task A_request_may_come_in_thousands_of_small_records()
    {
        await using GatewayFixture gateway = await StartAsync(Options);
        using X509Certificate2 certificate = Certificates.Issue(_authority, "CN=bob");
        await using SslStream client = await DialAsync(gateway.Server.TlsEndPoint!, certificate);
        await ShakeHandsAsync(client);
        foreach (byte[] part in Wire.Request(7, bodyBytes: 50_000).Chunk(10))
        {
            await client.WriteAsync(part);
        }

        Assert.Equal(7, Wire.Xid(await ReadFrameAsync(client)));
    }

    [Fact]
    public async Task Few_handshakes_compute_at_once_and_a_silent_client_holds_up_nobody()
    {
        using ConcurrencyLimiter turns = TransportStream.NewTurns(1);
        Pipe[] pipes = [new(), new()];
        TransportStream[] streams =
            [.. pipes.Select(pipe => new TransportStream(pipe.Reader.AsStream(), Stream.Null, turns))];
        byte[] buffer = new byte[1];
        foreach (Pipe pipe in pipes)
        {
            await pipe.Writer.WriteAsync(buffer);
        }

        Assert.Equal(1, await streams[0].ReadAsync(buffer));
        Task<int> second = streams[1].ReadAsync(buffer).AsTask();
        Assert.False(second.IsCompleted);

        Task<int> silent = streams[0].ReadAsync(buffer).AsTask();
        Assert.Equal(1, await second);
        Assert.False(silent.IsCompleted);
        streams[1].EndHandshake();
        Assert.Equal(1, turns.GetStatistics()!.CurrentAvailablePermits);
    }

    [Fact]
    public async Task Records_without_data_end_a_connection_unless_the_server_writes_in_between()
    {
        byte[] records = new byte[CoordLimits.MaxTlsBytesWithoutData];
        await using var transport = new TransportStream(new MemoryStream(new byte[1 << 20]), Stream.Null, _turns);
        transport.EndHandshake();
        for (int i = 0; i < 5; i++)
        {
            await transport.ReadExactlyAsync(records);
            await transport.WriteAsync(new byte[1]);
        }

        await transport.ReadExactlyAsync(records);
        await transport.ReadExactlyAsync(new byte[1]);
        await Assert.ThrowsAsync<IOException>(() => transport.ReadAsync(records).AsTask());
    }

    [Fact]
    public void The_name_of_a_stranger_cannot_forge_a_line_of_the_log()
    {
        using X509Certificate2 shown = Certificates.MakeAuthority("CN=a\u001b[2Kb");
        Assert.Contains("CN=a?[2Kb", TlsFailure.NotTrusted(shown, chain: null), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_handshake_cannot_go_on_without_end()
    {
        byte[] buffer = new byte[CoordLimits.MaxTlsHandshakeBytes];
        await using var transport = new TransportStream(new MemoryStream([.. buffer, 0]), Stream.Null, _turns);
        await transport.ReadExactlyAsync(buffer);
        await Assert.ThrowsAsync<IOException>(() => transport.ReadAsync(buffer).AsTask());
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    public void The_thread_that_polls_sockets_neither_shakes_hands_nor_reads_a_flood(bool shakesHands, int mostReads)
    {
        using var transport = new TransportStream(new MemoryStream(new byte[1 << 20]), Stream.Null, _turns);
        if (!shakesHands)
        {
            transport.EndHandshake();
        }

        SynchronizationContext? before = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(new NoOtherThread());
        bool[] atOnce = [.. Enumerable.Range(0, mostReads).Select(
            _ => transport.ReadAsync(new byte[16 << 10]).AsTask().IsCompleted)];
        SynchronizationContext.SetSynchronizationContext(before);
        Assert.False(atOnce[^1]);
    }

    [Fact]
    public async Task The_shutdown_of_TLS_waits_until_nothing_is_being_decrypted()
    {
        var pipe = new Pipe();
        await using var transport = new TransportStream(pipe.Reader.AsStream(), Stream.Null, _turns);
        transport.EndHandshake();
        await pipe.Writer.WriteAsync(new byte[1]);
        Assert.Equal(1, await transport.ReadAsync(new byte[1]));

        int runs = 0;
        transport.BetweenReads(() => runs++);
        Assert.Equal(0, runs);
        _ = transport.ReadAsync(new byte[1]).AsTask();
        Assert.Equal(1, runs);
        transport.BetweenReads(() => runs++);
        Assert.Equal(2, runs);
    }

    [Theory]
    [InlineData(ClientCertificates.Need, "theirs", false)]
    [InlineData(ClientCertificates.Need, "none", false)]
    [InlineData(ClientCertificates.Want, "theirs", false)]
    [InlineData(ClientCertificates.Want, "none", true)]
    [InlineData(ClientCertificates.None, "none", true)]
    public async Task Certificates_are_asked_for_as_set(ClientCertificates wanted, string shown, bool served)
    {
        await using GatewayFixture gateway = await StartAsync(Options with { ClientCertificates = wanted });
        using X509Certificate2? certificate = shown == "none" ? null : Certificates.Issue(_otherAuthority, "CN=bob");
        Exception? refusal = await Record.ExceptionAsync(async () =>
        {
            await using SslStream client = await DialAsync(gateway.Server.TlsEndPoint!, certificate);
            await ShakeHandsAsync(client);
        });
        Assert.Equal(served, refusal is null);
        await Eventually.TrueAsync(
            () => gateway.Server.Counters.FailedHandshakes.Value == (served ? 0 : 1), "a refusal to be counted");
        await gateway.AssertHealthyAsync();
    }

    [Fact]
    public async Task One_port_takes_both()
    {
        ClientTlsOptions options = Options with
        {
            EndPoint = null, OnPlainPort = true, ClientCertificates = ClientCertificates.None,
        };
        await using GatewayFixture gateway = await StartAsync(options);
        await using SslStream client = await DialAsync(gateway.Server.EndPoint, null);
        await ShakeHandsAsync(client);
        await gateway.AssertHealthyAsync();
        Assert.Equal("imok", await gateway.AskAsync("ruok"));
        Assert.Null(gateway.Server.TlsEndPoint);
    }

    [Fact]
    public async Task The_plain_port_can_be_closed_to_whoever_speaks_without_TLS()
    {
        ClientTlsOptions options = Options with
        {
            EndPoint = null, Only = true, ClientCertificates = ClientCertificates.None,
        };
        await using GatewayFixture gateway = await StartAsync(options);
        await using SslStream client = await DialAsync(gateway.Server.EndPoint, null);
        await ShakeHandsAsync(client);
        using TestClient plain = await gateway.OpenAsync();
        await plain.TrySendAsync("ruok"u8.ToArray());
        Assert.Empty(await plain.ReadToEndAsync());
        await Eventually.TrueAsync(() => gateway.Log.Count(119) == 1, "the log says what it is and what to do");
        Assert.Single(gateway.Frontend.Connects);
    }

    [Fact]
    public async Task Who_speaks_TLS_to_the_plain_port_is_told_of_in_the_log()
    {
        await using GatewayFixture gateway = await StartAsync(Options);
        await Assert.ThrowsAnyAsync<Exception>(() => DialAsync(gateway.Server.EndPoint, null));
        await Eventually.TrueAsync(() => gateway.Log.Has(120, "ClientTls:Port"), "the log says where TLS is");
        Assert.Equal(0, gateway.Log.Count(111));
        await gateway.AssertHealthyAsync();
    }

    [Theory]
    [InlineData("theirs", "issued by 'CN=theirs', is not trusted")]
    [InlineData("none", "it showed no certificate")]
    public async Task A_client_that_is_not_trusted_is_told_of_with_the_reason(string shown, string reason)
    {
        await using GatewayFixture gateway = await StartAsync(Options);
        using X509Certificate2? certificate = shown == "none" ? null : Certificates.Issue(_otherAuthority, "CN=bob");
        await Assert.ThrowsAnyAsync<Exception>(async () =>
        {
            await using SslStream client = await DialAsync(gateway.Server.TlsEndPoint!, certificate);
            await ShakeHandsAsync(client);
        });
        await Eventually.TrueAsync(() => gateway.Log.Has(121, reason), "the log says why");
        Assert.Equal(1, gateway.Log.Count(121));
    }

    // Clients on OpenSSL and Java send an alert; a .NET client's refusal comes after the handshake.
    [Fact]
    public void A_client_that_does_not_trust_the_silo_is_told_of_with_the_reason()
    {
        var alert = new AuthenticationException(
            "Authentication failed.", new IOException("SSL routines::tlsv1 alert unknown ca"));
        string reason = TlsFailure.Describe(alert, new GatewayOptions(), CancellationToken.None);
        Assert.Contains("does not accept this silo's certificate", reason, StringComparison.Ordinal);
        Assert.Contains("unknown ca", reason, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Who_only_looks_whether_the_port_is_open_is_no_failure()
    {
        await using GatewayFixture gateway = await StartAsync(Options);
        (await TestClient.OpenAsync(gateway.Server.TlsEndPoint!)).Dispose();
        await Eventually.TrueAsync(() => gateway.Log.Has(113, "before it sent anything"), "it went");
        Assert.Equal(0, gateway.Server.Counters.FailedHandshakes.Value);
    }

    [Fact]
    public async Task The_last_reply_arrives_before_the_close()
    {
        ClientTlsOptions options = Options with { ClientCertificates = ClientCertificates.None };
        await using GatewayFixture gateway = await StartAsync(options);
        await using SslStream client = await DialAsync(gateway.Server.TlsEndPoint!, null);
        await client.WriteAsync("ruok"u8.ToArray());
        using var answer = new StreamReader(client);
        Assert.Equal("imok", await answer.ReadToEndAsync().WaitAsync(Eventually.Patience));
    }

    [Fact]
    public async Task Who_does_not_speak_TLS_is_refused_and_a_silent_one_does_not_delay_the_stop()
    {
        await using GatewayFixture gateway = await StartAsync(Options);
        using TestClient plain = await TestClient.OpenAsync(gateway.Server.TlsEndPoint!);
        await plain.TrySendAsync(Wire.ConnectFrame());
        await plain.ReadToEndAsync();
        using TestClient silent = await TestClient.OpenAsync(gateway.Server.TlsEndPoint!);
        await Eventually.TrueAsync(
            () => gateway.Server.Counters.FailedHandshakes.Value == 1, "the plain one was refused");
        Assert.Empty(gateway.Frontend.Connects);
        await gateway.Server.StopAsync().WaitAsync(Eventually.Patience);
    }

    [Theory]
    [InlineData("server.pem", "ClientTls:Certificate")]
    [InlineData("authorities.pem", "ClientTls:Authorities")]
    public void A_file_that_cannot_be_used_is_named_with_its_setting(string file, string setting)
    {
        File.WriteAllText(InFolder(file), "no certificate");
        ArgumentException refusal = Assert.Throws<ArgumentException>(() => new TlsMaterial(Options, _ => { }));
        Assert.StartsWith(setting, refusal.Message, StringComparison.Ordinal);
        Assert.Contains(file, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Clients_that_show_certificates_need_authorities()
    {
        ArgumentException refusal = Assert.Throws<ArgumentException>(
            () => new TlsMaterial(Options with { AuthoritiesFile = null }, _ => { }));
        Assert.StartsWith("ClientTls:Authorities", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("CN=a", "CN=a")]
    [InlineData("DC=com, DC=example, CN=a b", "CN=a b,DC=example,DC=com")]
    [InlineData("CN=\" lead + trail \"", "CN=\\ lead \\+ trail\\ ")]
    [InlineData("CN=\"<#;=>\"", "CN=\\<\\#\\;\\=\\>")]
    [InlineData("SERIALNUMBER=7, CN=a", "CN=a,2.5.4.5=#130137")]
    public void Subjects_are_written_as_Java_writes_them(string name, string expected) =>
        Assert.Equal(expected, DistinguishedName.Format(Certificates.NameOf(name)));

    [Theory]
    [InlineData("300e310c300a06035504031303615f62", "CN=a_b")]
    [InlineData("300c310a300806035504030c01ff", "CN=#0c01ff")]
    [InlineData("301631143008060355040a0c0162300806035504030c0161", "O=b+CN=a")]
    public void Subjects_that_break_the_rules_of_their_encoding_have_a_name_too(string encoded, string expected) =>
        Assert.Equal(expected, DistinguishedName.Format(new(Convert.FromHexString(encoded))));

    private string InFolder(string file) => Path.Combine(_folder.FullName, file);

    private static Task<GatewayFixture> StartAsync(ClientTlsOptions tls) =>
        GatewayFixture.StartAsync(new GatewayOptions { Tls = tls });

    internal static async Task<SslStream> DialAsync(
        IPEndPoint server, X509Certificate2? certificate, X509Certificate2Collection? chain = null)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync(server);
        var stream = new SslStream(new NetworkStream(socket, ownsSocket: true));
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = "localhost",
            RemoteCertificateValidationCallback = (_, shown, _, _) => shown is { Subject: "CN=localhost" },
        };
        if (certificate is not null)
        {
            options.ClientCertificateContext = SslStreamCertificateContext.Create(certificate, chain, offline: true);
        }

        try
        {
            await stream.AuthenticateAsClientAsync(options).WaitAsync(Eventually.Patience);
            return stream;
        }
        catch (Exception exception) when (exception is AuthenticationException or IOException)
        {
            await stream.DisposeAsync();
            throw;
        }
    }

    internal static async Task ShakeHandsAsync(SslStream client)
    {
        await client.WriteAsync(Wire.ConnectFrame());
        Assert.NotEmpty(await ReadFrameAsync(client));
    }

    private static async Task<byte[]> ReadFrameAsync(SslStream client)
    {
        byte[] length = new byte[4];
        await client.ReadExactlyAsync(length).AsTask().WaitAsync(Eventually.Patience);
        byte[] frame = new byte[System.Buffers.Binary.BinaryPrimitives.ReadInt32BigEndian(length)];
        await client.ReadExactlyAsync(frame).AsTask().WaitAsync(Eventually.Patience);
        return frame;
    }

    private void WriteServerCertificate(X509Certificate2 authority)
    {
        using X509Certificate2 certificate = Certificates.Issue(authority, "CN=localhost");
        File.WriteAllText(InFolder("server.pem"), certificate.ExportCertificatePem());
        using ECDsa key = certificate.GetECDsaPrivateKey()!;
        File.WriteAllText(InFolder("server.key"), key.ExportPkcs8PrivateKeyPem());
    }

    // Whatever yields its thread never goes on.
    private sealed class NoOtherThread : SynchronizationContext
    {
        public override void Post(SendOrPostCallback d, object? state)
        {
        }
    }
}
