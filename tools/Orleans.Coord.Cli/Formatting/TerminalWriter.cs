using System.Globalization;
using System.Text;

namespace Orleans.Coord.Cli;

/// <summary>
/// Writes to a terminal, and spells out the characters that a terminal would obey. Any client can choose data, names
/// and ids, and could otherwise hide lines or move the cursor on an operator's screen.
/// </summary>
internal sealed class TerminalWriter(TextWriter terminal) : TextWriter
{
    /// <summary>
    /// How this program itself begins an escape sequence. It is half of a surrogate pair, which decoded data never has.
    /// </summary>
    public const string Escape = "\udbff[";

    /// <summary>The terminal without this protection, for libraries that draw on it.</summary>
    public TextWriter Raw => terminal;

    /// <inheritdoc/>
    public override Encoding Encoding => terminal.Encoding;

    /// <inheritdoc/>
    public override void Write(char value) => terminal.Write(Spell([value]));

    /// <inheritdoc/>
    public override void Write(char[] buffer, int index, int count) =>
        terminal.Write(Spell(buffer.AsSpan(index, count)));

    /// <inheritdoc/>
    public override void Write(string? value) => terminal.Write(Spell(value));

    /// <inheritdoc/>
    public override void WriteLine(string? value) => terminal.WriteLine(Spell(value));

    /// <inheritdoc/>
    public override void Flush() => terminal.Flush();

    private static string Spell(ReadOnlySpan<char> text)
    {
        var shown = new StringBuilder(text.Length);
        for (; !text.IsEmpty; text = text[1..])
        {
            _ = text switch
            {
                ['\udbff', '[', ..] => shown.Append('\e'),
                ['\n' or '\t', ..] or ['\r', '\n', ..] => shown.Append(text[0]),
                _ when char.IsControl(text[0]) => shown.Append(CultureInfo.InvariantCulture, $"\\x{(int)text[0]:x2}"),
                // These reverse the direction of the text that follows.
                [(>= '\u202a' and <= '\u202e') or (>= '\u2066' and <= '\u2069'), ..] =>
                    shown.Append(CultureInfo.InvariantCulture, $"\\u{(int)text[0]:x4}"),
                _ => shown.Append(text[0]),
            };
        }

        return shown.ToString();
    }
}
