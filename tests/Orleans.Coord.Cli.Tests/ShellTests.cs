namespace Orleans.Coord.Cli.Tests;

/// <summary>Typing: words, completion, history.</summary>
public sealed class ShellTests
{
    [Theory]
    [InlineData("set /a 'b c'", "set", "/a", "b c")]
    [InlineData("set /a \"b \\\" c\"", "set", "/a", "b \" c")]
    [InlineData("set /a b\\ c", "set", "/a", "b c")]
    [InlineData("set /a ''", "set", "/a", "")]
    [InlineData("  ls   # a comment", "ls")]
    [InlineData("set /a 'x\\y'", "set", "/a", "x\\y")]
    public void Words_are_divided_as_shells_do(string line, params string[] words) =>
        Assert.Equal(words, Words.Split(line));

    [Fact]
    public void A_quote_that_is_not_closed_is_no_line() => Assert.Null(Words.Split("set /a 'b"));

    [Theory]
    [InlineData("load ", true)]
    [InlineData("load --overwrite /etc/du", true)]
    [InlineData("dump / -o ", true)]
    [InlineData("get /a --ca=cer", true)]
    [InlineData("--ca ", true)]
    [InlineData("snapshot inspect da", true)]
    [InlineData("load dump.jsonl x", false)]
    [InlineData("load --", false)]
    [InlineData("dump -o file x", false)]
    [InlineData("get --timeout=1", false)]
    [InlineData("set /a \"b c", false)]
    [InlineData("", false)]
    public async Task The_users_shell_completes_the_names_of_files(string line, bool isFile) => Assert.Equal(
        isFile ? CompletionScripts.WantsFile : ExitCode.Ok,
        await new CommandLineProbe().RunAsync(CompletionScripts.Word, line));

    [Fact]
    public void Lines_with_credentials_are_not_kept()
    {
        string folder = Directory.CreateTempSubdirectory("coord-history-").FullName;
        try
        {
            string file = Path.Combine(folder, "sub", "history");
            var history = new ShellHistory(file);
            history.Add("ls /");
            history.Add("ls / --auth digest:ann:secret");
            history.Add("ls /");

            Assert.Equal(["ls /"], new ShellHistory(file).Lines);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
