using System.Net;

namespace Orleans.Coord.Runtime.Tests;

public sealed class AnonymousClientsTests
{
    [Theory]
    [InlineData("10.0.0.0/8, fd00::/8", "10.9.8.7", true)]
    [InlineData("10.0.0.0/8, fd00::/8", "fd12::1", true)]
    [InlineData("10.0.0.0/8", "11.0.0.1", false)]
    [InlineData("192.0.2.7", "192.0.2.7", true)]
    [InlineData("192.0.2.7", "192.0.2.8", false)]
    [InlineData("ANY", "2001:db8::1", true)]
    [InlineData("any", "192.0.2.7", true)]
    [InlineData("none", "192.0.2.7", false)]
    [InlineData("", "192.0.2.7", false)]
    [InlineData("", "127.0.0.2", true)]
    [InlineData("none", "127.0.0.6", false)]
    public void The_setting_names_networks(string allowed, string client, bool isAllowed) => Assert.Equal(
        isAllowed,
        AnonymousClients.NetworksOf(Bind("AllowAnonymous=" + allowed))
            .Any(network => network.Contains(IPAddress.Parse(client))));

    [Theory]
    [InlineData("true")]
    [InlineData("10.1")]
    [InlineData("10.1.2.3/8")]
    [InlineData("10.0.0.0/33")]
    [InlineData("none,10.0.0.0/8")]
    [InlineData("app.example")]
    public void Anything_else_stops_the_start(string allowed) => Assert.Contains(
        "Coord:AllowAnonymous has", Assert.Throws<StartupException>(() => Bind("AllowAnonymous=" + allowed)).Message);

    [Theory]
    [InlineData(true, "ClientAddress=localhost")]
    [InlineData(false, "ClientAddress=*")]
    [InlineData(false, "ClientAddress=192.0.2.1")]
    [InlineData(true, "ClientAddress=*", "AllowAnonymous=none")]
    [InlineData(true, "ClientAddress=*", "RequireAuth=sasl,x509")]
    [InlineData(false, "ClientAddress=*", "RequireAuth=sasl,digest")]
    [InlineData(true, "ClientAddress=*", "ClientTls:Only=true", "ClientTls:Certificate=a", "ClientTls:Authorities=b")]
    [InlineData(
        false, "ClientAddress=*", "ClientTls:Only=true", "ClientTls:Certificate=a", "ClientTls:ClientAuth=none")]
    [InlineData(false, "ClientAddress=*", "ClientTls:Port=2281", "ClientTls:Certificate=a", "ClientTls:Authorities=b")]
    [InlineData(
        false, "ClientAddress=*", "ClientTls:OnClientPort=true", "ClientTls:Certificate=a", "ClientTls:Authorities=b")]
    [InlineData(
        true, "ClientAddress=*", "ClientTls:Port=2281", "ClientTls:Certificate=a", "ClientTls:Authorities=b",
        "AllowAnonymous=none")]
    public void A_port_on_the_network_needs_a_choice(bool starts, params string[] settings) =>
        Assert.Equal(starts, Record.Exception(() => AnonymousClients.RequireChoice(Bind(settings))) is null);

    private static CoordSettings Bind(params string[] settings) => SettingsLoader.Bind(
        settings.Select(static one => one.Split('='))
            .Select(static pair => KeyValuePair.Create(pair[0], (string?)pair[1])));
}
