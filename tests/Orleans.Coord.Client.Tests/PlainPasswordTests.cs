using System.Net.Security;

namespace Orleans.Coord.Client.Tests;

/// <summary>A password goes to another machine without TLS only if the user has said so.</summary>
public sealed class PlainPasswordTests
{
    [Theory]
    [InlineData("a.example", false)]
    [InlineData("localhost:2181,10.0.0.2:2181/app", false)]
    [InlineData("LOCALHOST,127.0.0.2:2182,[::1]:2183", true)]
    public void Only_the_loopback_needs_no_consent(string servers, bool isValid)
    {
        var options = new CoordClientOptions { ConnectionString = servers, Auth = { CoordAuth.Digest("ann", "pw") } };

        Assert.Equal(isValid, Record.Exception(options.Validate) is null);
        options.AllowPlainPassword = true;
        options.Validate();
        (options.AllowPlainPassword, options.Tls) = (false, new SslClientAuthenticationOptions());
        options.Validate();
    }

    [Fact]
    public void A_login_that_sends_no_password_needs_none() =>
        Assert.Null(Record.Exception(
            new CoordClientOptions { ConnectionString = "a.example", Auth = { CoordAuth.Kerberos() } }.Validate));
}
