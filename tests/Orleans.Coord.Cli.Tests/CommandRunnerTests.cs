namespace Orleans.Coord.Cli.Tests;

/// <summary>Exit codes and messages, as scripts and people meet them.</summary>
public sealed class CommandRunnerTests
{
    private readonly CommandLineProbe _coord = new();

    [Theory]
    [InlineData("nonsense")]
    [InlineData("help", "nonsense")]
    [InlineData("get")]
    [InlineData("get", "/a", "--nonsense")]
    [InlineData("ls", "--nonsense")]
    [InlineData("create", "/a", "--ephemral")]
    [InlineData("acl")]
    [InlineData("completion", "tcsh")]
    [InlineData("set", "/a", "b", "--version", "new")]
    [InlineData("create", "/a", "--ephemeral", "--container")]
    [InlineData("cp", "/a", "/a/b")]
    [InlineData("mv", "/a", "/a")]
    [InlineData("diff", "/a")]
    [InlineData("get", "/a", "--timeout", "soon")]
    [InlineData("get", "/a", "--servers", "host:port")]
    [InlineData("get", "/a", "--auth", "nonsense")]
    [InlineData("get", "/a", "--ca", "missing.pem")]
    [InlineData("get", "/a\u0001")]
    [InlineData("grep", "(")]
    public async Task What_cannot_be_read_ends_with_2_and_a_sentence(params string[] line)
    {
        int code = await _coord.RunAsync(line);

        Assert.Equal(ExitCode.Usage, code);
        Assert.Empty(_coord.Out.ToString());
        Assert.StartsWith("coord: ", _coord.Error.ToString(), StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", _coord.Error.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("-5")]
    [InlineData("--", "--text")]
    public async Task Data_may_begin_with_a_dash(params string[] data)
    {
        int code = await _coord.RunAsync(["set", "--servers", CommandLineProbe.DeadServer(), "/a", .. data]);

        Assert.Equal(ExitCode.Unreachable, code);
    }

    [Theory]
    [InlineData("ls", "/")]
    [InlineData("set", "/a", "b")]
    [InlineData("status")]
    [InlineData("doctor")]
    [InlineData("locks")]
    [InlineData("ls", "/h")]
    public async Task A_server_that_is_not_there_is_named_and_ends_with_3(params string[] line)
    {
        string server = CommandLineProbe.DeadServer();

        int code = await _coord.RunAsync([.. line, "--servers", server]);

        Assert.Equal(ExitCode.Unreachable, code);
        string said = _coord.Out.ToString() + _coord.Error;
        Assert.Contains(server, said, StringComparison.Ordinal);
        Assert.Contains("refuses connections", said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Servers_come_from_the_environment_unless_the_line_names_them()
    {
        string server = CommandLineProbe.DeadServer();
        _coord.Environment["COORD_SERVERS"] = server;

        await _coord.RunAsync("ls");

        Assert.Contains(server, _coord.Error.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Credentials_are_never_printed()
    {
        _coord.Environment["COORD_AUTH"] = "digest";

        await _coord.RunAsync("ls", "/", "--auth", "topsecret");
        await _coord.RunAsync("ls", "/", "--auth", "digest:ann:topsecret", "--servers", CommandLineProbe.DeadServer());
        await _coord.RunAsync("ls", "/", "--auth", "digest:ann:topsecret", "--nonsense");

        Assert.DoesNotContain("topsecret", _coord.Out.ToString() + _coord.Error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("--help")]
    [InlineData("help")]
    [InlineData("help", "ls")]
    [InlineData("ls", "--help")]
    [InlineData("acl", "set", "-h")]
    public async Task Help_helps_on_standard_output(params string[] line)
    {
        Assert.Equal(ExitCode.Ok, await _coord.RunAsync(line));
        Assert.Contains("sage", _coord.Out.ToString(), StringComparison.Ordinal);
        Assert.Empty(_coord.Error.ToString());
    }

    [Fact]
    public async Task Help_of_a_command_ends_with_its_examples()
    {
        await _coord.RunAsync("acl", "set", "--help");

        Assert.Contains("<path> ", _coord.Out.ToString(), StringComparison.Ordinal);
        Assert.Contains("Examples:", _coord.Out.ToString(), StringComparison.Ordinal);
        Assert.Contains("coord acl set /config", _coord.Out.ToString(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_wrong_line_tells_whose_help_to_read()
    {
        await _coord.RunAsync("acl", "set");

        Assert.Contains("`coord acl set --help`", _coord.Error.ToString(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("st", "stat", "status")]
    [InlineData("acl ", "get", "set")]
    [InlineData("ls --rec", "--recursive")]
    [InlineData("completion z", "zsh")]
    public async Task Completion_offers_whole_words(string line, params string[] expected)
    {
        Assert.Equal(ExitCode.Ok, await _coord.RunAsync("__complete", line));
        Assert.Equal(expected, _coord.Out.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries).Order());
    }

    [Theory]
    [InlineData("bash")]
    [InlineData("zsh")]
    [InlineData("fish")]
    [InlineData("pwsh")]
    public async Task Each_shell_has_a_script(string shell)
    {
        Assert.Equal(ExitCode.Ok, await _coord.RunAsync("completion", shell));
        Assert.Contains(CompletionScripts.Word, _coord.Out.ToString(), StringComparison.Ordinal);
    }

    // All runners share the commands. A change of their checks would disturb a runner that parses a line meanwhile.
    [Fact]
    public void A_further_runner_adds_no_checks_to_the_commands()
    {
        static int Checks(CliCommand command)
        {
            var made = new System.CommandLine.Command(command.Name);
            command.Define(made);
            return made.Arguments.Sum(static one => one.Validators.Count)
                + made.Options.Sum(static one => one.Validators.Count);
        }

        Assert.All(CommandTable.All, static command => Assert.Equal(Checks(command), Checks(command)));
    }
}
