using System.Text.Json;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Runtime.Figures;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>What the program and a silo's description make of the settings.</summary>
public sealed class ProgramSettingsTests
{
    [Fact]
    public void The_page_of_settings_says_what_the_code_says()
    {
        // Made by: ./coord settings > docs/reference/settings.md
        string page = File.ReadAllText(Path.Combine(Checkout.Root, "docs", "reference", "settings.md"));

        Assert.Equal(SettingsPage.Text(), page);
    }

    [Theory]
    [InlineData("Voters", "1,2,3", "--cluster 1=HOST,2=HOST,3=HOST")]
    [InlineData("ClusterDirectory", "elsewhere", "UseCoordCluster")]
    [InlineData("RemoveObserversAfterMs", "60000", "coord member remove")]
    [InlineData("Database", "Host=db", "--cluster 1=HOST,2=HOST,3=HOST")]
    public void A_removed_way_stops_the_start_and_names_the_step(string name, string value, string step) =>
        Assert.Contains(
            step, Assert.Throws<StartupException>(() => SiloDescription.Of(Bound(name, value))).Message,
            StringComparison.Ordinal);

    [Theory]
    [InlineData("ReplicaId", "2")]
    [InlineData("Members", "1=127.0.0.1:2888,2=127.0.0.1:2889,3=127.0.0.1:2890")]
    public async Task Several_silos_of_one_machine_refuse_a_group_that_they_would_not_use(string name, string value)
    {
        CoordSettings settings = Unchecked(name, value);

        StartupException refusal = await Assert.ThrowsAsync<StartupException>(
            () => Ensemble.RunAsync(settings, 3, [], [], CancellationToken.None));

        Assert.Contains($"Coord:{name}", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "127.0.0.1:2888 and 127.0.0.1:2889 fit")]
    [InlineData("127.0.0.1:2890", "no entry of")]
    public void A_silo_that_cannot_tell_its_entry_says_so(string address, string reason)
    {
        var settings = new CoordSettings
        {
            Cluster = "127.0.0.1,127.0.0.1:2889", MemberAddress = address, EnsembleKey = Tcp.EnsembleKey.NewText(),
        };
        Exception refusal = Assert.Throws<StartupException>(() => SiloDescription.Of(settings));
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
        Assert.Contains("--address", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(null)]
    [InlineData("simple")]
    [InlineData("json")]
    public void Lines_have_time_level_and_event_id_in_the_form_that_one_setting_chooses(string? form)
    {
        IConfiguration configuration = new ConfigurationBuilder()
            .AddInMemoryCollection([new("Logging:Console:FormatterName", form)]).Build();
        TextWriter before = Console.Out;
        using var written = new StringWriter();
        Console.SetOut(written);
        try
        {
            using ILoggerFactory loggers = SiloRunner.CreateLoggers(configuration);
            SiloLog.Starts(loggers.CreateLogger("Orleans.Coord.Silo"), "one silo", "/data");
        }
        finally
        {
            Console.SetOut(before);
        }

        string line = written.ToString().Trim();
        if (form != "json")
        {
            Assert.Matches(
                @"^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d{3} info: Orleans\.Coord\.Silo\[400\] This is one silo; its",
                line);
            return;
        }

        using var json = JsonDocument.Parse(line);
        JsonElement root = json.RootElement;
        Assert.Equal((400, "Information", "Orleans.Coord.Silo"), (
            root.GetProperty("EventId").GetInt32(), root.GetProperty("LogLevel").GetString(),
            root.GetProperty("Category").GetString()));
        Assert.Equal("/data", root.GetProperty("State").GetProperty("Folder").GetString());
        Assert.EndsWith("Z", root.GetProperty("Timestamp").GetString(), StringComparison.Ordinal);
    }

    [Fact]
    public void A_server_refuses_users_that_differ_only_in_case()
    {
        var options = new CoordServerOptions { Settings = { ["Sasl:Users:kafka"] = "1", ["Sasl:Users:Kafka"] = "2" } };
        Exception refusal = Assert.Throws<StartupException>(() => SettingsLoader.Bind(options.Settings));
        Assert.StartsWith("The SASL users Kafka and kafka differ", refusal.Message, StringComparison.Ordinal);
    }

    private static CoordSettings Bound(string name, string value) => SettingsLoader.Bind(Configuration(name, value));

    // Without the checks of the values, as some need another setting beside.
    private static CoordSettings Unchecked(string name, string value)
    {
        var settings = new CoordSettings();
        SettingsLoader.Fill(Configuration(name, value).GetSection("Coord"), settings);
        return settings;
    }

    private static IConfigurationRoot Configuration(string name, string value) => new ConfigurationBuilder()
        .AddInMemoryCollection([new("Coord:" + name, value)]).Build();
}
