namespace Orleans.Coord.SiloHost.Tests;

public sealed class EnsembleTests
{
    [Fact]
    public void Ports_that_are_set_are_the_first_members_and_the_others_follow()
    {
        var settings = new CoordSettings
        {
            SiloPort = 11_111, GrainClientPort = 30_000, LinkPort = 2_888, AdminPort = 8_080,
            ClientTls = new() { Port = 2_281 },
        };
        Assert.Equal(
            [
                "Coord:SiloPort=11113", "Coord:GrainClientPort=30002", "Coord:LinkPort=2890",
                "Coord:AdminPort=8082", "Coord:ClientTls:Port=2283",
            ],
            Ensemble.PortsOf(settings, 3));
        Assert.Empty(Ensemble.PortsOf(new CoordSettings(), 3));
    }

    [Fact]
    public void Of_a_setting_that_is_given_twice_the_last_counts()
    {
        KeyValuePair<string, string?>[] twice = [new("Coord:SiloPort", "1"), new("coord:siloport", "2")];
        Assert.Equal("2", SettingsLoader.Load(null, twice)["Coord:SiloPort"]);
    }
}
