namespace Orleans.Coord.Runtime.Tests;

/// <summary>One list, the same on all machines, gives each silo its id and its addresses.</summary>
public sealed class ClusterListTests
{
    [Theory]
    [InlineData("a,b,c", "1=a:2888,2=b:2888,3=c:2888")]
    [InlineData(" A.Example , b:2889,\r\nc,", "1=a.example:2888,2=b:2889,3=c:2888")]
    [InlineData("a,4=d,e", "1=a:2888,4=d:2888,5=e:2888")]
    [InlineData("fd00::1,[fd00::2]:2889", "1=[fd00::1]:2888,2=[fd00::2]:2889")]
    public void Entries_get_ids_and_ports(string text, string members) =>
        Assert.Equal(members, ClusterList.Of(new CoordSettings { Cluster = text }).ToString());

    [Theory]
    [InlineData("a,a", "an address of its own")]
    [InlineData("a,1=b", "an id")]
    [InlineData("a:0", "'a:0'")]
    [InlineData("0.0.0.0,b", "'0.0.0.0'")]
    [InlineData("http://a", "'http://a'")]
    [InlineData("256=a", "from 1 to 255")]
    [InlineData(",", "names no member")]
    public void A_list_that_cannot_work_is_refused(string text, string reason) => Assert.Contains(
        reason, Assert.Throws<StartupException>(() => ClusterList.Of(new CoordSettings { Cluster = text })).Message,
        StringComparison.Ordinal);

    [Theory]
    [InlineData("ReplicaId", "2")]
    [InlineData("Members", "1=a:2888")]
    public void Settings_that_the_list_replaces_are_refused(string name, string value) => Assert.Contains(
        $"Coord:{name} cannot be used with Coord:Cluster",
        Assert.Throws<StartupException>(() => SettingsLoader.Bind([new("Cluster", "a,b,c"), new(name, value)])).Message,
        StringComparison.Ordinal);
}
