namespace Orleans.Coord.Cli.Tests;

/// <summary>Numbers, data, lists, patterns and tables as people read them.</summary>
public sealed class FormattingTests
{
    [Theory]
    [InlineData(0, "0 B")]
    [InlineData(1023, "1023 B")]
    [InlineData(1536, "1.5 KiB")]
    [InlineData(1048576, "1 MiB")]
    [InlineData(157286400, "150 MiB")]
    public void Sizes(long bytes, string text) => Assert.Equal(text, Units.Size(bytes));

    [Theory]
    [InlineData(250, "250 ms")]
    [InlineData(4_999, "4 s")]
    [InlineData(125_000, "2 min 5 s")]
    [InlineData(3_600_000, "1 h")]
    [InlineData(273_600_000, "3 d 4 h")]
    public void Durations(long ms, string text) => Assert.Equal(text, Units.Duration(TimeSpan.FromMilliseconds(ms)));

    [Fact]
    public void A_comma_in_a_subject_does_not_end_an_entry() => Assert.Equal(
        ["CN=app,O=Acme", "", "ann:aGFzaA==", "anyone"],
        AclText.ParseAll(["x509:CN=app,O=Acme:cdrwa,auth::r,digest:ann:aGFzaA==:w,", "world:anyone:"])
            .Select(static entry => entry.Id));

    [Fact]
    public void What_clients_have_written_cannot_control_the_terminal()
    {
        Assert.Equal(@"x509:\x1b[2K\x9b:r", AclText.Show(new Acl(Permissions.Read, "x509", "\u001b[2K\u009b")));
        Assert.Equal("0xc29b324b", DataText.Preview("\u009b2K"u8.ToArray(), 40));
    }

    [Fact]
    public void A_time_stamp_from_a_clock_ahead_is_just_now() =>
        Assert.Equal("0 ms", Units.Ago(2_000, DateTimeOffset.FromUnixTimeMilliseconds(1_000)));

    [Theory]
    [InlineData("500ms", 500)]
    [InlineData("10s", 10_000)]
    [InlineData("1.5m", 90_000)]
    [InlineData("2h", 7_200_000)]
    [InlineData("3", 3_000)]
    public void Times_are_read(string text, double ms) =>
        Assert.Equal(ms, GlobalOptions.ParseTime(text, "--x").TotalMilliseconds);

    [Theory]
    [InlineData("0x1f4", 500)]
    [InlineData("500", 500)]
    public void Zxids_are_read(string text, long zxid) => Assert.Equal(zxid, Units.ParseZxid(text));

    [Fact]
    public void Json_is_indented_and_keeps_its_letters() =>
        Assert.Equal(
            "{\n  \"name\": \"Zoë\"\n}", DataText.Pretty("{\"name\":\"Zoë\"}"u8.ToArray()).ReplaceLineEndings("\n"));

    [Fact]
    public void Text_stays_as_it_is() => Assert.Equal("{ no json", DataText.Pretty("{ no json"u8.ToArray()));

    [Fact]
    public void Other_bytes_are_dumped_in_hex() =>
        Assert.Equal(
            "00000000  00 ff 41                                         |..A|",
            DataText.Pretty(new byte[] { 0, 255, 65 }));

    [Fact]
    public void A_preview_is_one_line_and_does_not_cut_characters()
    {
        Assert.Equal("a⏎b", DataText.Preview("a\nb"u8.ToArray(), 10));
        Assert.Equal("(empty)", DataText.Preview(default, 10));
        Assert.Equal("ééééééééé…", DataText.Preview(System.Text.Encoding.UTF8.GetBytes(new string('é', 50)), 10));
        Assert.Equal("0x00ff", DataText.Preview(new byte[] { 0, 255 }, 10));
    }

    [Theory]
    [InlineData("world:anyone:cdrwa", Permissions.All)]
    [InlineData("digest:ann:aGFzaA==:rw", Permissions.Read | Permissions.Write)]
    [InlineData("ip:10.0.0.0/8:r", Permissions.Read)]
    [InlineData("auth::a", Permissions.Admin)]
    public void Access_control_entries_are_read_and_written(string text, Permissions permissions)
    {
        Acl entry = AclText.Parse(text);

        Assert.Equal(permissions, entry.Permissions);
        Assert.Equal(text, AclText.Format(entry));
    }

    [Theory]
    [InlineData("world:anyone")]
    [InlineData("world:anyone:x")]
    [InlineData(":id:r")]
    public void Other_entries_are_refused(string text) =>
        Assert.Equal(ExitCode.Usage, Assert.Throws<CliException>(() => AclCommand.Parse([text])).Code);

    [Theory]
    [InlineData("*.json", "/config/db.json", true)]
    [InlineData("*.json", "/config.json/db", false)]
    [InlineData("db-?", "/a/db-1", true)]
    [InlineData("db-[12]", "/a/db-3", false)]
    [InlineData("db-[!12]", "/a/db-3", true)]
    [InlineData("/a/*/c", "/a/b/c", true)]
    [InlineData("/a/*", "/a/b/c", false)]
    [InlineData("/a/**", "/a/b/c", true)]
    [InlineData("a+b", "/a+b", true)]
    public void Globs(string pattern, string path, bool matches) =>
        Assert.Equal(matches, new Glob(pattern).Matches(path));

    [Fact]
    public void Columns_are_aligned_and_lines_end_without_blanks()
    {
        var table = new TextTable("NAME", ">SIZE", "NOTE");
        table.Add("a", "10", "");
        table.Add("bcdef", "7", "x");
        var writer = new StringWriter { NewLine = "\n" };

        table.Write(writer, Paint.None, withHeadings: true);

        Assert.Equal("NAME   SIZE  NOTE\na        10\nbcdef     7  x\n", writer.ToString());
    }

    [Fact]
    public void Colours_do_not_shift_columns()
    {
        var table = new TextTable("A", "B");
        table.Add(new Cell("x", Paint.Ansi.Bad), "y");
        var writer = new StringWriter { NewLine = "\n" };

        table.Write(new TerminalWriter(writer), Paint.Ansi, withHeadings: false);

        Assert.Equal("\e[31mx\e[0m  y\n", writer.ToString());
    }

    [Fact]
    public void No_control_character_from_data_reaches_a_terminal()
    {
        var screen = new StringWriter();

        new TerminalWriter(screen).Write(Paint.Ansi.Bad("a\rb\e[2J\u009b\u202e\t😀\r\n"));

        Assert.Equal("\e[31ma\\x0db\\x1b[2J\\x9b\\u202e\t😀\r\n\e[0m", screen.ToString());
    }

    [Fact]
    public void Lists_on_the_command_line_may_have_blanks_and_semicolons()
    {
        Assert.Equal("a:1,b:2181,c:3", string.Join(',', ServerAddress.ParseList("a:1 b; c:3,\r").Servers));
        Assert.Equal(
            ["world:anyone:r", "x509:CN=a b, O=c:rw", "auth::a"],
            AclText.ParseAll(["world:anyone:r, x509:CN=a b, O=c:RW auth::a"]).Select(AclText.Format));
    }
}
