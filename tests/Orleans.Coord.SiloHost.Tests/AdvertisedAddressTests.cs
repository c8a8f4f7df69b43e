using System.Net;
using Orleans.Coord.Server.Clustered;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>Which address a silo tells the others, and where it listens. Nothing is dialled or bound.</summary>
public sealed class AdvertisedAddressTests
{
    private const string Foreign = "192.0.2.77";

    [Theory]
    [InlineData("10.0.0.9 10.0.0.1 2001:db8::1", true, "10.0.0.1")]
    [InlineData("10.0.0.9", true, "10.0.0.9")]
    [InlineData("10.0.0.9 2001:db8::1", true, "10.0.0.9")]
    [InlineData("2001:db8::1", true, "2001:db8::1")]
    [InlineData("10.0.0.9", false, null)]
    [InlineData("", true, null)]
    public void A_silo_advertises_an_address_of_its_entry(string named, bool mayBeForeign, string? chosen) =>
        Assert.Equal(chosen, ThisMachine.Choose(Parse(named), Parse("10.0.0.1 2001:db8::1"), mayBeForeign)?.ToString());

    [Theory]
    [InlineData("coord-3.silos", "coord-4.silos", true)]
    [InlineData("coord-3.silos", "COORD-3.silos", false)]
    [InlineData("coord-3.silos", "10.0.0.3", false)]
    [InlineData("10.0.0.3", "coord-4.silos", false)]
    public void An_entry_with_another_name_may_be_another_machine(string entry, string chosen, bool may) =>
        Assert.Equal(may, ThisMachine.MayBeAnother(entry, chosen));

    [Fact]
    public void It_listens_on_all_addresses_only_if_strangers_are_kept_out()
    {
        var settings = new CoordSettings { SiloAddress = Foreign, EnsembleKeyFile = "key" };
        Assert.Equal(IPAddress.Any, ListenAddress.ForSilos(settings));
        Assert.Equal(IPAddress.Loopback, ListenAddress.ForSilos(settings with { SiloAddress = "127.0.0.1" }));
        Assert.Equal(Foreign, $"{ListenAddress.ForSilos(settings with { EnsembleKeyFile = "" })}");
        Assert.Equal(Foreign, $"{ListenAddress.ForSilos(settings with { TrustNetwork = true })}");
    }

    private static IPAddress[] Parse(string list) =>
        [.. list.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(IPAddress.Parse)];
}
