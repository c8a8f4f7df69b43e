using System.IO.Compression;
using System.Text;

namespace Orleans.Coord.Wal.Tests;

/// <summary>However a text file was saved, it gives the same lines, or an error with file, line and cause.</summary>
public sealed class InputTextTests
{
    // In UTF-16, U+010A and U+0D0A contain the bytes of a line end. The long line outgrows the reader's buffer.
    private static readonly string[] _lines = ["first", "", "grüße \u010a\u0d0a 😀", new('x', 70_000), "", "last"];

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16LE")]
    [InlineData("utf-16BE")]
    [InlineData("utf-32LE")]
    [InlineData("utf-32BE")]
    public void Byte_order_marks_line_ends_and_gzip_make_no_difference(string encoding)
    {
        IEnumerable<string> texts =
            from mark in (string[])["", "\uFEFF"]
            from end in (string[])["\n", "\r\n", "\r"]
            from last in (string[])["", end]
            select mark + string.Join(end, _lines) + last;
        Assert.All(texts.Select(Encoding.GetEncoding(encoding).GetBytes), bytes =>
        {
            Assert.Equal(_lines, Read(new MemoryStream(bytes)));
            Assert.Equal(_lines, Read(new MemoryStream(Zip(bytes))));
            Assert.Equal(_lines, Read(new Pipe(bytes)));
        });
    }

    [Fact]
    public void Another_encoding_is_refused_with_its_line()
    {
        var latin = new MemoryStream(Encoding.Latin1.GetBytes("one\r\n\r\ngrüße\r\nfour\r\n"));

        string message = Assert.Throws<InputException>(() => Read(latin)).Message;

        Assert.StartsWith("a.txt, line 3: this is not valid UTF-8", message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_gzip_file_that_was_cut_short_gives_no_part_of_a_line()
    {
        using var text = new InputText(new MemoryStream(Zip("rm -r /jobs/old-ones"u8.ToArray())[..^12]), "a.gz");

        Assert.Contains("cut short", Assert.Throws<InputException>(text.ReadLine).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_line_from_a_pipe_is_returned_before_the_next_one_is_written()
    {
        var pipe = new Pipe("ls\rpwd\n"u8.ToArray());
        using var text = new InputText(pipe, "pipe");

        Assert.Equal("ls", text.ReadLine());
        Assert.Equal(3, pipe.Position);
    }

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

    private static List<string> Read(Stream bytes)
    {
        using var text = new InputText(bytes, "a.txt");
        List<string> lines = [];
        while (text.ReadLine() is { } line)
        {
            lines.Add(line);
        }

        return lines;
    }

    private static byte[] Zip(byte[] bytes)
    {
        var packed = new MemoryStream();
        using (var zip = new GZipStream(packed, CompressionLevel.Fastest))
        {
            zip.Write(bytes);
        }

        return packed.ToArray();
    }

    /// <summary>Gives one byte at a time.</summary>
    private sealed class Pipe(byte[] bytes) : MemoryStream(bytes)
    {
        public override int Read(Span<byte> buffer) => base.Read(buffer[..Math.Min(1, buffer.Length)]);
    }
}
