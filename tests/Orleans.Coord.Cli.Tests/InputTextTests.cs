using System.Text;

namespace Orleans.Coord.Cli.Tests;

/// <summary>However an editor saved a text file, it gives the same lines, or an error with file and cause.</summary>
public sealed class InputTextTests
{
    private static readonly string[] _lines = ["first", "", "grüße \u010a\u0d0a 😀", "", "last"];

    [Theory]
    [InlineData("utf-8", "")]
    [InlineData("utf-8", "\uFEFF")]
    [InlineData("utf-16LE", "\uFEFF")]
    [InlineData("utf-16BE", "\uFEFF")]
    [InlineData("utf-32LE", "\uFEFF")]
    public void Byte_order_marks_and_line_ends_make_no_difference(string encoding, string mark)
    {
        IEnumerable<string> texts =
            from end in (string[])["\n", "\r\n", "\r"]
            from last in (string[])["", end]
            select mark + string.Join(end, _lines) + last;
        Assert.All(texts.Select(Encoding.GetEncoding(encoding).GetBytes), bytes => Assert.Equal(_lines, Read(bytes)));
    }

    [Theory]
    [InlineData("6772fcdf650a", "a.txt: this is not valid UTF-8")]
    [InlineData("efbbbf6772fcdf650a", "a.txt: this is not valid UTF-8")]
    [InlineData("6c0073000a00", "a.txt, line 1: there is a zero byte")]
    public void Another_encoding_is_refused(string bytes, string said) => Assert.StartsWith(
        said, Assert.Throws<InputException>(() => Read(Convert.FromHexString(bytes))).Message);

    [Theory]
    [InlineData("", "this is a folder")]
    [InlineData("no-such-folder/file", "does not exist")]
    public void A_file_that_cannot_be_opened_is_named_with_the_cause(string name, string cause)
    {
        string path = Path.Combine(AppContext.BaseDirectory, name);

        string message = Assert.Throws<InputException>(() => InputText.ReadAll(path)).Message;

        Assert.StartsWith(path + ": ", message, StringComparison.Ordinal);
        Assert.Contains(cause, message, StringComparison.Ordinal);
    }

    private static List<string> Read(byte[] bytes)
    {
        using var text = new InputText(new MemoryStream(bytes), "a.txt");
        List<string> lines = [];
        while (text.ReadLine() is { } line)
        {
            lines.Add(line);
        }

        return lines;
    }
}
