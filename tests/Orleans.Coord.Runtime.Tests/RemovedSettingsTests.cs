namespace Orleans.Coord.Runtime.Tests;

public sealed class RemovedSettingsTests
{
    [Theory]
    [InlineData("AcceptKeyToken", "false")]
    [InlineData("warmup", "true")]
    [InlineData("LargeRequestBytes", "1")]
    public void A_removed_setting_stops_the_start_and_names_the_step(string name, string value)
    {
        var refused = Assert.Throws<StartupException>(
            () => SettingsLoader.Bind([KeyValuePair.Create(name, (string?)value)]));
        Assert.StartsWith($"Setting Coord:{name} no longer exists. Remove it.", refused.Message);
    }

    [Fact]
    public void A_feature_level_below_the_floor_stops_the_start()
    {
        Assert.Equal(13, SettingsLoader.Bind([KeyValuePair.Create("FeatureLevel", (string?)"13")]).FeatureLevel);
        var refused = Assert.Throws<StartupException>(
            () => SettingsLoader.Bind([KeyValuePair.Create("FeatureLevel", (string?)"12")]));
        Assert.Contains("0, or at least 13", refused.Message);
    }
}
