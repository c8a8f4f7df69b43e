using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;

namespace Orleans.Coord.Runtime.Tests;

/// <summary>Settings are declared once; binding, checks and the page follow the declarations.</summary>
public sealed partial class SettingsTests
{
    [Theory]
    [InlineData(65_536, 20_480, 640)]
    [InlineData(512, 20_480, 512)]
    [InlineData(65_536, 100, 64)]
    [InlineData(1, 100, 1)]
    public void The_log_does_not_fill_the_disk_before_a_snapshot_is_due(long askedMiB, long freeMiB, long usedMiB) =>
        Assert.Equal(
            usedMiB << 20, new CoordSettings { SnapshotLogBytes = askedMiB << 20 }.SnapshotLogBytesFor(freeMiB << 20));

    [Fact]
    public void A_password_in_the_place_of_a_digest_is_refused_and_not_shown()
    {
        string message = Assert.Throws<StartupException>(
            () => SettingsLoader.Bind(Configuration("SuperDigest", "hunter2"))).Message;

        Assert.Contains("SuperDigest", message, StringComparison.Ordinal);
        Assert.DoesNotContain("hunter2", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Coord:RequireAuth:0", "hunter2", "Coord:RequireAuth takes one value")]
    [InlineData("Coord:PeerTls:CaFile:Path", "hunter2", "Coord:PeerTls:CaFile takes one value")]
    [InlineData("Coord:Sasl:Users:admin:Password", "hunter2", "Coord:Sasl:Users:admin takes one value")]
    [InlineData("Coord:ClientTls", "true", "Coord:ClientTls is a group")]
    [InlineData("Coord:Sasl:Users", "admin:hunter2", "Coord:Sasl:Users is a group")]
    [InlineData("Coord:Sasl:Users:admin", "", "a password that is not empty")]
    [InlineData("requireauth", "sasl", "Write Coord:requireauth")]
    [InlineData("ClientTls:Only", "true", "Write Coord:ClientTls")]
    public void A_setting_that_would_protect_nothing_stops_the_start(string name, string value, string reason)
    {
        string file = Path.GetTempFileName();
        File.WriteAllText(file, $$"""{ "{{name}}": "{{value}}" }""");
        Exception?[] refusals =
        [
            Record.Exception(() => SettingsLoader.Bind(SettingsLoader.Load(null, [new(name, value)]))),
            Record.Exception(() => SettingsLoader.Bind(SettingsLoader.Load(file, []))),
        ];
        File.Delete(file);

        Assert.All(refusals, refusal =>
        {
            Assert.Contains(reason, Assert.IsType<StartupException>(refusal).Message, StringComparison.Ordinal);
            Assert.DoesNotContain("hunter2", refusal.Message, StringComparison.Ordinal);
        });
    }

    [Fact]
    public void Each_setting_is_refused_in_the_ways_in_which_it_has_no_effect()
    {
        (Setting Setting, Ways Way)[] pairs =
        [
            .. from setting in Setting.All
               from way in Enum.GetValues<Ways>()
               where int.IsPow2((int)way) && !way.IsIn(setting.Declared.Ways)
               select (setting, way),
        ];

        Assert.Contains((Setting.Named("Zone"), Ways.Standalone), pairs);
        Assert.All(pairs, static pair =>
        {
            Type type = pair.Setting.Property.PropertyType;
            string value = type == typeof(bool) ? $"{pair.Setting.In(new()) is false}" : "4711";
            CoordSettings settings = Unchecked(pair.Setting.Path, value);
            settings = pair.Way == Ways.ProgramWithStore ? settings with { Database = "Host=db" } : settings;
            string refusal = Assert.Throws<StartupException>(() => WaysToRun.Check(pair.Way, settings)).Message;
            Assert.StartsWith($"Setting Coord:{pair.Setting.Path} ", refusal, StringComparison.Ordinal);
        });
    }

    [Fact]
    public void What_is_deployed_names_settings_that_there_are()
    {
        string[] files = Directory.GetFiles(Path.Combine(Checkout.Root, "deploy"), "*", SearchOption.AllDirectories);
        string[] named =
        [
            .. files.SelectMany(file => NamedSetting().Matches(File.ReadAllText(file)))
                .Select(match => match.Groups[1].Value.Replace("__", ":", StringComparison.Ordinal)).Distinct(),
        ];

        Assert.Contains("PeerTls:CertificateFile", named);
        // The chart looks for Voters in the pods that run, to refuse a rolling upgrade of them.
        Assert.Empty(named.Except(Setting.All.Select(setting => setting.Path).Append("Voters")));
    }

    [Fact]
    public void A_refused_setting_does_not_show_its_value()
    {
        CoordSettings settings = Unchecked("Database", "Host=db;Password=secret");

        StartupException refusal = Assert.Throws<StartupException>(() => WaysToRun.Check(Ways.Standalone, settings));

        Assert.DoesNotContain("secret", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("", "", "Program")]
    [InlineData("", "1=127.0.0.1:2888", "Standalone")]
    [InlineData("standalone", "", "Standalone")]
    public void A_silo_starts_on_Orleans_unless_members_are_listed_or_a_host_is_named(
        string host, string members, string expected) =>
        Assert.Equal(expected, $"{WaysToRun.OfProgram(new CoordSettings { Host = host, Members = members })}");

    [Theory]
    [InlineData("ClientPort", "65536", "a number from 0 to 65535")]
    [InlineData("ClientPort", "2181x", "a whole number")]
    [InlineData("SegmentBytes", "1", "a number from 1048576 to 17179869184")]
    [InlineData("Host", "kubernetes", "orleans or standalone")]
    [InlineData("Storage", "Tape", "Disk or GrainStorage")]
    [InlineData("ClientTls:ClientAuth", "maybe", "none, want or need")]
    [InlineData("ReadOnlyMode", "perhaps", "true or false")]
    [InlineData("Dashboard", "true", "false unless AdminPort is set")]
    [InlineData("MaxLargeRequestsBytes", "0", "a number of at least 1")]
    [InlineData("MaxLargeRequestsBytes", "1000000", "at least twice MaxFrameBytes")]
    [InlineData("MaxSessionTimeoutMs", "40", "at least 200 milliseconds")]
    [InlineData("MaxWatches", "0", "from 1 to")]
    public void A_value_out_of_bounds_is_refused_with_what_is_allowed(string name, string value, string allowed)
    {
        StartupException refusal = Assert.Throws<StartupException>(() => Bound(name, value));

        Assert.Contains($"Coord:{name} is '{value}'", refusal.Message, StringComparison.Ordinal);
        Assert.Contains(allowed, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_misspelt_setting_is_refused_with_those_that_are_most_like_it() => Assert.Contains(
        "ElectionTimeoutMs", Assert.Throws<StartupException>(() => Bound("ElectionTimeOut", "1")).Message,
        StringComparison.Ordinal);

    [Theory]
    [InlineData("ClientPort", "2182")]
    [InlineData("ClientTls:Port", "2281")]
    public void A_setting_of_the_section_or_of_a_group_is_bound(string name, string value)
    {
        CoordSettings settings = Unchecked(name, value);

        Setting setting = Setting.All.Single(s => s.Path == name);
        Assert.Equal(value, setting.In(settings)!.ToString());
        Assert.True(setting.IsChanged(settings));
        Assert.False(setting.IsChanged(new CoordSettings()));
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

    [GeneratedRegex(@"\bCoord(?:__|:)(\w+)")]
    private static partial Regex NamedSetting();
}
