using System.Net;
using System.Security.Cryptography;

namespace Orleans.Coord.Tcp.Tests;

/// <summary>What Windows and macOS do differently with ports and private keys.</summary>
public sealed class OtherSystemsTests
{
    [Theory]
    [InlineData("127.0.0.1:2181", "0.0.0.0:2181", true)]
    [InlineData("127.0.0.1:2181", "[::]:2181", true)]
    [InlineData("[::1]:2181", "[::]:2181", true)]
    [InlineData("127.0.0.1:2181", "127.0.0.1:2181", true)]
    [InlineData("127.0.0.1:2181", "0.0.0.0:2182", false)]
    [InlineData("127.0.0.1:2181", "127.0.0.2:2181", false)]
    [InlineData("127.0.0.1:2181", "[::1]:2181", false)]
    [InlineData("0.0.0.0:2181", "[::1]:2181", false)]
    public void A_listener_on_all_addresses_overlaps_those_on_one(string one, string other, bool overlaps)
    {
        Assert.Equal(overlaps, FreePorts.Overlap(IPEndPoint.Parse(one), IPEndPoint.Parse(other)));
        Assert.Equal(overlaps, FreePorts.Overlap(IPEndPoint.Parse(other), IPEndPoint.Parse(one)));
    }

    [Fact]
    public void A_missing_user_profile_is_named_with_its_cure()
    {
        var error = Assert.Throws<CryptographicException>(
            () => CertificateFiles.Importing(() => throw new CryptographicException(unchecked((int)0x8007_0002))));
        Assert.Contains("WEBSITE_LOAD_USER_PROFILE", error.Message);
    }

    [Fact]
    public void A_wrong_password_is_not_blamed_on_the_user_profile()
    {
        var wrongPassword = new CryptographicException(unchecked((int)0x8007_0056));
        Assert.Same(wrongPassword, Record.Exception(() => CertificateFiles.Importing(() => throw wrongPassword)));
    }
}
