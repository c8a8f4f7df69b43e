using System.Formats.Tar;
using System.IO.Compression;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Orleans.Coord.Cli.Tests;

/// <summary>Certificates, archives for bug reports, and what goes through the admin server.</summary>
public sealed class AdminCommandsTests : IDisposable
{
    private readonly CommandLineProbe _coord = new();
    private readonly string _folder = Directory.CreateTempSubdirectory("coord-cli-").FullName;

    private string FileOf(string name) => Path.Combine(_folder, name);

    [Fact]
    public async Task Certificates_are_trusted_by_the_authority_for_the_names_they_are_made_for()
    {
        Assert.Equal(ExitCode.Ok, await _coord.RunAsync("cert", _folder, "a.example,127.0.0.1", "app"));
        Assert.Equal(ExitCode.Ok, await _coord.RunAsync("cert", _folder, "--client", "later"));
        using X509Certificate2 server = X509Certificate2.CreateFromPemFile(
            FileOf("a.example.pem"), FileOf("a.example-key.pem"));
        using X509Certificate2 client = X509Certificate2.CreateFromPemFile(
            FileOf("later.pem"), FileOf("later-key.pem"));
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck,
        };
        policy.CustomTrustStore.ImportFromPemFile(FileOf("ca.pem"));
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        Task serving = ServeAsync();
        using var socket = new TcpClient();
        await socket.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        await using var stream = new SslStream(socket.GetStream());
        await stream.AuthenticateAsClientAsync(new SslClientAuthenticationOptions
        {
            TargetHost = "127.0.0.1", CertificateChainPolicy = policy, ClientCertificates = [client],
        });
        await serving;
        Assert.Equal(
            ["1.3.6.1.5.5.7.3.2"],
            client.Extensions.OfType<X509EnhancedKeyUsageExtension>().Single().EnhancedKeyUsages.Cast<Oid>()
                .Select(static usage => usage.Value));
        Assert.True(server.MatchesHostname("a.example"));
        Assert.False(server.MatchesHostname("b.example"));
        foreach (string file in Directory.EnumerateFiles(_folder, "*-key.pem").Where(_ => !OperatingSystem.IsWindows()))
        {
#pragma warning disable CA1416 // Not on Windows.
            Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
#pragma warning restore CA1416
        }

        async Task ServeAsync()
        {
            using TcpClient accepted = await listener.AcceptTcpClientAsync();
            await using var encrypted = new SslStream(accepted.GetStream());
            await encrypted.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
            {
                ServerCertificate = server, ClientCertificateRequired = true, CertificateChainPolicy = policy,
            });
            Assert.NotNull(encrypted.RemoteCertificate);
        }
    }

    [Theory]
    [InlineData("cert", "x", "a/b")]
    [InlineData("cert", "x", "a", "--days", "0")]
    [InlineData("snapshot", "save", "/nowhere/x")]
    [InlineData("sessions", "--end")]
    public async Task What_is_missing_or_wrong_is_told(params string[] line)
    {
        line = [.. line.Select(word => word == "x" ? _folder : word)];
        Assert.Equal(ExitCode.Usage, await _coord.RunAsync(line));
        Assert.StartsWith("coord: ", _coord.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_snapshot_is_saved_whole_or_not_at_all()
    {
        byte[] content = Encoding.ASCII.GetBytes("all of it");
        using var whole = new FakeAdmin(200, content, ("last_zxid", "0x1f"));
        string file = FileOf("a.snap");
        await File.WriteAllTextAsync(FileOf("token"), "the token of the silo\n");
        string[] line = ["snapshot", "save", file, "--admin", whole.Address, "--token-file", FileOf("token")];
        Assert.Equal(ExitCode.Ok, await _coord.RunAsync(line));
        Assert.Equal(content, await File.ReadAllBytesAsync(file));
        Assert.True(OperatingSystem.IsWindows() || !File.GetUnixFileMode(file).HasFlag(UnixFileMode.OtherRead));
        Assert.Contains("Authorization: Bearer the token of the silo", whole.Request, StringComparison.Ordinal);
        Assert.StartsWith("POST /commands/snapshot", whole.Request, StringComparison.Ordinal);
        Assert.Equal(ExitCode.Conflict, await _coord.RunAsync(line));

        using var refusing = new FakeAdmin(401, Encoding.ASCII.GetBytes("""{"error":"Not authenticated"}"""));
        line = ["snapshot", "save", FileOf("b.snap"), "--admin", refusing.Address, "--auth", "sasl:ann:secret"];
        Assert.Equal(ExitCode.Denied, await _coord.RunAsync(line));
        Assert.DoesNotContain("secret", refusing.Request, StringComparison.Ordinal);
        Assert.Contains("Not authenticated", _coord.Error.ToString(), StringComparison.Ordinal);
        Assert.Equal([file], Directory.EnumerateFiles(_folder, "*.snap*"));
    }

    [Theory]
    [InlineData("none", "--client", "silo")]
    [InlineData("none", "app")]
    [InlineData("none", "ca-key")]
    [InlineData("ca.pem", "new")]
    public async Task Only_a_renewal_replaces_a_key(string lost, params string[] slip)
    {
        for (int i = 0; i < 2; i++)
        {
            Assert.Equal(ExitCode.Ok, await _coord.RunAsync("cert", _folder, "silo"));
            Assert.Equal(ExitCode.Ok, await _coord.RunAsync("cert", _folder, "--client", "app"));
        }

        File.Delete(FileOf(lost));
        Dictionary<string, string> before = Directory.GetFiles(_folder).ToDictionary(file => file, File.ReadAllText);
        Assert.NotEqual(ExitCode.Ok, await _coord.RunAsync(["cert", _folder, .. slip]));
        Assert.All(before, file => Assert.Equal(file.Value, File.ReadAllText(file.Key)));
    }

    [Fact]
    public async Task The_archive_for_a_bug_report_has_no_secrets_in_it()
    {
        await File.WriteAllTextAsync(
            FileOf("silo.log"),
            "Host=db;Username=u;Password=hunter2;x\nCoord:SuperDigest=super:abc=\n\"EnsembleKey\": \"k3y\"\n"
            + "Authorization: Bearer t0ken\nann said topsecret\n-----BEGIN PRIVATE KEY-----\nAAA\n-----END PRIVATE "
            + "KEY-----\n");
        string file = FileOf("support.tar.gz");
        int code = await _coord.RunAsync(
            "support", file, "--servers", CommandLineProbe.DeadServer(), "--log", FileOf("silo.log"), "--auth",
            "digest:ann:topsecret", "--admin", CommandLineProbe.DeadServer());
        Assert.Equal(ExitCode.Ok, code);
        Assert.True(OperatingSystem.IsWindows()
            || File.GetUnixFileMode(file) == (UnixFileMode.UserRead | UnixFileMode.UserWrite));
        await using FileStream input = File.OpenRead(file);
        await using var zip = new GZipStream(input, CompressionMode.Decompress);
        await using var tar = new TarReader(zip);
        var text = new StringBuilder();
        List<string> names = [];
        while (await tar.GetNextEntryAsync() is { } entry)
        {
            names.Add(entry.Name);
            using var reader = new StreamReader(entry.DataStream ?? Stream.Null);
            text.AppendLine(await reader.ReadToEndAsync());
        }

        Assert.Contains("coord-support/doctor.txt", names);
        Assert.Contains("coord-support/logs/silo.log", names);
        Assert.Contains("refuses connections", text.ToString(), StringComparison.Ordinal);
        Assert.Contains("Username=u", text.ToString(), StringComparison.Ordinal);
        foreach (string secret in new[] { "hunter2", "super:abc", "k3y", "t0ken", "topsecret", "AAA" })
        {
            Assert.DoesNotContain(secret, text.ToString(), StringComparison.Ordinal);
        }
    }

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    /// <summary>Answers each request the same.</summary>
    private sealed class FakeAdmin : IDisposable
    {
        private readonly TcpListener _listener = new(IPAddress.Loopback, 0);

        public FakeAdmin(int status, byte[] body, params (string Name, string Value)[] headers)
        {
            _listener.Start();
            Address = _listener.LocalEndpoint.ToString()!;
            string lines = string.Concat(headers.Select(header => $"{header.Name}: {header.Value}\r\n"));
            byte[] head = Encoding.ASCII.GetBytes(
                $"HTTP/1.1 {status} x\r\nContent-Length: {body.Length}\r\nConnection: close\r\n{lines}\r\n");
            _ = Task.Run(async () =>
            {
                using TcpClient client = await _listener.AcceptTcpClientAsync();
                NetworkStream stream = client.GetStream();
                byte[] buffer = new byte[65536];
                Request = Encoding.ASCII.GetString(buffer, 0, await stream.ReadAsync(buffer));
                await stream.WriteAsync(head);
                await stream.WriteAsync(body);
            });
        }

        public string Address { get; }

        public string Request { get; private set; } = "";

        public void Dispose() => _listener.Dispose();
    }
}
