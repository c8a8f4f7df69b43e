using System.Text;

namespace Orleans.Coord.Cli.Tests;

/// <summary>Where to connect, and as whom.</summary>
public sealed class ConnectionTests
{
    [Theory]
    [InlineData("a:1,b:2", "a:1,b:2", "")]
    [InlineData("a", "a:2181", "")]
    [InlineData("[::1]:3,b/root/sub", "[::1]:3,b:2181", "/root/sub")]
    [InlineData("::1", "[::1]:2181", "")]
    public void Servers_are_read(string text, string servers, string root)
    {
        (IReadOnlyList<ServerAddress> read, string readRoot) = ServerAddress.ParseList(text);

        Assert.Equal(servers, string.Join(',', read));
        Assert.Equal(root, readRoot);
    }

    [Theory]
    [InlineData("a.example:8080", false, false)]
    [InlineData("a.example:8080", true, true)]
    [InlineData("http://a.example:8080", false, true)]
    [InlineData("https://a.example:8080", false, true)]
    [InlineData("localhost:8080", false, true)]
    [InlineData("[::1]:8080", false, true)]
    public void A_password_crosses_the_network_in_plain_text_only_if_the_user_says_so(
        string admin, bool saidSo, bool isSent)
    {
        var settings = new ConnectionSettings
        {
            Servers = ServerAddress.ParseList("a.example").Servers,
            Auth = [ConnectionSettings.ParseAuth("super:secret")],
            AllowsPlainText = saidSo,
        };

        // Neither call opens a connection.
        Assert.Equal(isSent, Record.Exception(() => AdminLink.ClientFor(admin, settings, null).Dispose()) is null);
        Assert.Equal(saidSo, Record.Exception(settings.ToClientOptions) is null);
    }

    [Theory]
    [InlineData("")]
    [InlineData("a:0")]
    [InlineData("a:70000")]
    [InlineData(":2181")]
    public void Others_are_refused(string text) =>
        Assert.Equal(ExitCode.Usage, Assert.Throws<CliException>(() => ServerAddress.ParseList(text)).Code);

    [Theory]
    [InlineData("digest:ann:pass:word", "digest", "ann:pass:word")]
    [InlineData("ann:password", "digest", "ann:password")]
    [InlineData("super:pass:word", "digest", "super:pass:word")]
    [InlineData("kerberos", "sasl", "zookeeper")]
    [InlineData("kerberos=zk/host", "sasl", "zk/host")]
    [InlineData("kerberos:password", "digest", "kerberos:password")]
    [InlineData("other:a:b", "other", "a:b")]
    public void Credentials_are_read(string text, string scheme, string secret)
    {
        CoordAuth auth = ConnectionSettings.ParseAuth(text);

        Assert.Equal(scheme, auth.Scheme);
        Assert.Equal(secret, Encoding.UTF8.GetString(auth.Secret.Span));
    }

    [Theory]
    [InlineData(CoordErrorCode.NoNode, ExitCode.Failed)]
    [InlineData(CoordErrorCode.NoAuth, ExitCode.Denied)]
    [InlineData(CoordErrorCode.BadVersion, ExitCode.Conflict)]
    [InlineData(CoordErrorCode.NodeExists, ExitCode.Conflict)]
    [InlineData(CoordErrorCode.SessionExpired, ExitCode.Unreachable)]
    public void Codes_of_the_server_have_exit_codes_that_stay(CoordErrorCode code, int exit) =>
        Assert.Equal(exit, Failures.CodeOf(code));

    [Fact]
    public void Every_code_of_the_server_is_explained_in_a_sentence() =>
        Assert.All(Enum.GetValues<CoordErrorCode>(), code => Assert.EndsWith(".", Failures.Explain(code, "/a"),
            StringComparison.Ordinal));

    [Fact]
    public void The_numbers_that_scripts_rely_on() =>
        Assert.Equal(
            [0, 1, 2, 3, 4, 5, 130],
            new[]
            {
                ExitCode.Ok, ExitCode.Failed, ExitCode.Usage, ExitCode.Unreachable, ExitCode.Denied, ExitCode.Conflict,
                ExitCode.Interrupted,
            });
}
