using System.Text;

namespace Orleans.Coord;

/// <summary>
/// The lines of a text file that a person gave us, with their numbers for messages. The file is UTF-8, unless its byte
/// order mark says otherwise.
/// </summary>
/// <param name="source">The bytes. They are closed with this reader.</param>
/// <param name="name">The file's name in messages, such as <c>standard input</c>.</param>
internal sealed class InputText(Stream source, string name) : IDisposable
{
    // If this encoding had no mark of its own, the reader would swap it for a lenient one at a mark of UTF-8.
    private readonly StreamReader _reader = new(
        source, new UTF8Encoding(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true));

    /// <summary>The number of the line that was read last, counted from 1.</summary>
    public long LineNumber { get; private set; }

    /// <summary>Opens a file.</summary>
    /// <exception cref="InputException">It is missing, a folder, or not readable.</exception>
    public static FileStream OpenFile(string path)
    {
        try
        {
            return SharedFile.OpenRead(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new InputException(path.Length == 0 ? "''" : path, 0, e switch
            {
                FileNotFoundException or DirectoryNotFoundException or ArgumentException => "the file does not exist.",
                _ when Directory.Exists(path) => "this is a folder, not a file.",
                UnauthorizedAccessException => $"the user {Environment.UserName} may not read this file.",
                _ => e.Message,
            });
        }
    }

    /// <summary>A whole file, with a line feed after each line.</summary>
    /// <exception cref="InputException">It cannot be opened, or is not text.</exception>
    public static string ReadAll(string path)
    {
        using var text = new InputText(OpenFile(path), path);
        var all = new StringBuilder();
        while (text.ReadLine() is { } line)
        {
            all.Append(line).Append('\n');
        }

        return all.ToString();
    }

    /// <summary>The next line without its end; null after the last.</summary>
    /// <exception cref="InputException">The bytes are not text.</exception>
    public string? ReadLine()
    {
        try
        {
            string? line = _reader.ReadLine();
            LineNumber += line is null ? 0 : 1;
            return line?.Contains('\0', StringComparison.Ordinal) == true
                ? throw Error("there is a zero byte, so this is not text in UTF-8. Save the file as UTF-8.")
                : line;
        }
        catch (DecoderFallbackException)
        {
            throw new InputException(
                name, 0,
                "this is not valid UTF-8. The file may have another encoding, such as Windows-1252. Save it as UTF-8.");
        }
    }

    /// <summary>An error in the line that was read last.</summary>
    public InputException Error(string cause) => new(name, LineNumber, cause);

    /// <inheritdoc/>
    public void Dispose() => _reader.Dispose();
}
