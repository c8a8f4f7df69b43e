using System.Text;

namespace Orleans.Coord.Runtime.Tests;

/// <summary>No setting is misread or dropped in silence, however it was written down.</summary>
public sealed class SettingsFileTests : IDisposable
{
    private readonly string _file = Path.GetTempFileName();
    private readonly List<string> _warnings = [];

    public void Dispose() => File.Delete(_file);

    [Theory]
    [InlineData("utf-8", "\uFEFF\r\n// ours\r\n{ \"coord\": { \"TICKTIMEMS\": \" 1500 \", }, }")]
    [InlineData("utf-16LE", "\uFEFF{ \"Coord\": { \"TickTimeMs\": 1500 } }")]
    [InlineData("utf-8", "{ \"Coord__TickTimeMs\": 1500 }")]
    [InlineData("utf-8", "{ \"Coord.TickTimeMs\": 1500, \"$schema\": \"x\" }")]
    public void A_file_is_read_however_it_was_saved(string encoding, string text)
    {
        File.WriteAllBytes(_file, Encoding.GetEncoding(encoding).GetBytes(text));

        Assert.Equal(1500, Bind().TickTimeMs);
        Assert.Empty(_warnings);
    }

    [Theory]
    [InlineData("{\n\"Cord\": { \"TickTimeMs\": 1500 } }", ": there is no section Cord. Did you mean Coord?")]
    [InlineData("{ \"Orleans.Coord\": { \"TickTimeMs\": 1500 } }", "Did you mean Coord?")]
    [InlineData("{ \"Coord\": {\n\"TickTimeMs\": 1\n  \"Join\": 2 } }", ", line 3: this is not valid JSON at column 3")]
    [InlineData("{ \"Coord\": {\n\n\"TickTime\": 1500 } }", ": Setting Coord:TickTime is unknown")]
    [InlineData("{ \"Coord\": {\n\"TickTimeMs\": 1 } }", ": Setting Coord:TickTimeMs is '1'")]
    [InlineData("{ \"Coord\": { \"Join\": true,\n\"join\": false } }", "duplicate key 'Coord:join'")]
    [InlineData("{ \"Coord\": {\n\"DataDirectory\": \"grüße\" } }", ": this is not valid UTF-8")]
    [InlineData("{ \"Coord\": \"TickTimeMs=1500\" }", ": Setting Coord is a group")]
    [InlineData("{ \"Coord\": { \"\": 1 } }", "Setting Coord: is unknown")]
    [InlineData("{ \"Logging\": { \"LogLevel\": { \"Default\": \"Verbose\" } } }", "must be one of Trace, Debug")]
    [InlineData("{ \"Coord\": {} }\n{ \"Coord\": {} }", ", line 2: this is not valid JSON")]
    [InlineData("# ours\ntickTime=1500\nmaxClientCnxns=77\n", "`coord settings --from ")]
    [InlineData("", "it has no JSON object")]
    public void A_mistake_is_refused_with_file_and_cause(string text, string said)
    {
        File.WriteAllText(_file, text, Encoding.Latin1);

        string message = Assert.Throws<StartupException>(() => Bind()).Message;

        Assert.Contains(_file, message, StringComparison.Ordinal);
        Assert.Contains(said, message, StringComparison.Ordinal);
    }

    [Fact]
    public void Sections_of_other_programs_are_named_in_a_warning()
    {
        File.WriteAllText(_file, "{ \"ConnectionStrings\": { \"Database\": \"x\" }, \"Logging\": { \"Level\": 1 } }");

        Assert.Equal("", Bind().Database);
        Assert.Collection(
            _warnings,
            first => Assert.Contains(": ConnectionStrings is ignored", first, StringComparison.Ordinal),
            second => Assert.Contains("Logging:Level is ignored", second, StringComparison.Ordinal));
    }

    [Fact]
    public void A_setting_without_a_section_in_a_file_that_was_only_found_is_named_in_a_warning()
    {
        File.WriteAllText(_file, "{ \"TickTimeMs\": 1500 }");
        var file = new SettingsFile(_file);
        file.Load();

        SettingNames.CheckFile(file, isNamed: false, _warnings.Add);

        Assert.Contains(": TickTimeMs is ignored", Assert.Single(_warnings), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("""{ "Cluster": "a,b,c" }""")]
    [InlineData("""{ "ClientPort": 2182, "DataDirectory": "/data", "Logging": {} }""")]
    public void A_file_that_was_only_found_is_refused_if_it_has_our_settings_and_no_section(string text)
    {
        File.WriteAllText(_file, text);
        var file = new SettingsFile(_file);
        file.Load();

        var refusal = Assert.Throws<StartupException>(() => SettingNames.CheckFile(file, false, _warnings.Add));

        Assert.Contains("is outside the section Coord", refusal.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Coord__Backup__KeepDays")]
    [InlineData("Coord.Backup.KeepDays")]
    [InlineData(" coord:backup:keepdays ")]
    public void An_option_may_be_written_with_any_separator(string name) =>
        Assert.Equal(3, SettingsLoader.Bind(SettingsLoader.Load(null, [new(name, "3")])).Backup.KeepDays);

    [Fact]
    public void An_option_in_an_unknown_section_is_refused() => Assert.Contains(
        "Did you mean Coord?",
        Assert.Throws<StartupException>(() => SettingsLoader.Load(null, [new("Cord:TickTimeMs", "1500")])).Message,
        StringComparison.Ordinal);

    [Fact]
    public void Variables_that_only_look_like_settings_are_named_in_a_warning()
    {
        SettingNames.CheckEnvironment(
            ["COORD_SERVERS", "COORD_PORT", "COORD__JOIN", "HOST", "Cord__Backup__To", "COORD_TICK_TIME_MS"],
            _warnings.Add);

        Assert.Equal(
            [
                "The variable COORD_TICK_TIME_MS is ignored. Did you mean Coord__TickTimeMs?",
                "The variable Cord__Backup__To is ignored. Did you mean Coord__Backup__To?",
            ],
            _warnings);
    }

    [Fact]
    public void Words_mean_the_same_in_any_spelling()
    {
        File.WriteAllText(_file, "{ \"Coord\": { \"Storage\": \"DISK \" } }");

        CoordSettings settings = Bind();

        Assert.Equal("Disk", settings.Storage);
    }

    private CoordSettings Bind() => SettingsLoader.Bind(SettingsLoader.Load(_file, [], _warnings.Add));
}
