using System.Text;

namespace Orleans.Coord.Wal;

/// <summary>
/// Reads the text files that people give us: settings, dumps, command files, keys. However an editor or a shell saved
/// the file, the lines are the same: UTF-8, UTF-16 or UTF-32, with or without a byte order mark, with any line ends,
/// plain or compressed with gzip. Bytes that are no text in that encoding are refused, never replaced.
/// </summary>
internal sealed class InputText : IDisposable
{
    private const int MaxLineBytes = 1 << 29;
    private const char ByteOrderMark = '\uFEFF';

    private readonly InputBytes _bytes;
    private readonly Encoding _encoding;
    private readonly byte[] _lineFeed;
    private readonly byte[] _return;
    private Stream? _file;
    private byte[] _buffer = new byte[1 << 14];
    private int _start;
    private int _end;
    private bool _afterReturn;

    /// <summary>Reads a stream, which the caller still has to close.</summary>
    /// <param name="source">The bytes as they are stored.</param>
    /// <param name="name">Its name in messages, such as <c>standard input</c>.</param>
    /// <exception cref="InputException">It is not text.</exception>
    public InputText(Stream source, string name)
    {
        Name = name;
        _bytes = InputBytes.Unpack(source, name);
        _encoding = Detect();
        (_lineFeed, _return) = (_encoding.GetBytes("\n"), _encoding.GetBytes("\r"));
    }

    /// <summary>Its name in messages.</summary>
    public string Name { get; }

    /// <summary>The number of the line that was read last, counted from 1.</summary>
    public long LineNumber { get; private set; }

    /// <summary>Opens a file.</summary>
    /// <exception cref="InputException">It cannot be opened, or is not text.</exception>
    public static InputText Open(string path)
    {
        FileStream file = InputBytes.OpenFile(path);
        try
        {
            return new InputText(file, path) { _file = file };
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>A whole file, with a line feed after each line.</summary>
    /// <exception cref="InputException">It cannot be opened, or is not text.</exception>
    public static string ReadAll(string path)
    {
        using InputText text = Open(path);
        var all = new StringBuilder();
        while (text.ReadLine() is { } line)
        {
            all.Append(line).Append('\n');
        }

        return all.ToString();
    }

    /// <summary>The next line without its end; null after the last. In a pipe, it waits for no more.</summary>
    /// <exception cref="InputException">The line is not valid text.</exception>
    public string? ReadLine()
    {
        int unit = _lineFeed.Length;
        for (int length = 0; ;)
        {
            ReadOnlySpan<byte> rest = _buffer.AsSpan(_start, _end - _start);
            length += LengthOfText(rest[length..]);
            if (length + unit > rest.Length)
            {
                if (!Fill())
                {
                    return _start == _end ? null : Take(_end - _start, 0);
                }

                continue;
            }

            bool isReturn = rest[length..].StartsWith(_return);
            bool endsPair = _afterReturn && length == 0 && !isReturn;
            _afterReturn = isReturn;
            if (!endsPair)
            {
                return Take(length, unit);
            }

            _start += unit;
        }
    }

    /// <summary>An error in the line that was read last.</summary>
    public InputException Error(string cause) => new(Name, LineNumber, cause);

    /// <inheritdoc/>
    public void Dispose()
    {
        _bytes.Dispose();
        _file?.Dispose();
    }

    // Without a byte order mark, the zero bytes of the first character tell the encoding: our files begin with ASCII.
    private Encoding Detect()
    {
        var utf8 = new UTF8Encoding(false, throwOnInvalidBytes: true);
        return _bytes.Peek(2) switch
        {
            [0x50, 0x4b] when _bytes.Peek(4) is [_, _, 3, 4] => throw Error("this is a zip archive. Unpack it first."),
            not ([0, _] or [_, 0] or [0xff, 0xfe] or [0xfe, 0xff]) => utf8,
            _ => _bytes.Peek(4) switch
            {
                [0, 0, 0, 0] => throw Error("this is not a text file."),
                [0, 0, _, _] => new UTF32Encoding(bigEndian: true, false, throwOnInvalidCharacters: true),
                [_, _, 0, 0] => new UTF32Encoding(bigEndian: false, false, throwOnInvalidCharacters: true),
                var start => new UnicodeEncoding(bigEndian: start[0] is 0 or 0xfe, false, throwOnInvalidBytes: true),
            },
        };
    }

    // The bytes before the first line end, in whole code units.
    private int LengthOfText(ReadOnlySpan<byte> bytes)
    {
        int unit = _lineFeed.Length;
        if (unit == 1)
        {
            return bytes.IndexOfAny((byte)'\n', (byte)'\r') is >= 0 and var found ? found : bytes.Length;
        }

        int at = 0;
        while (at + unit <= bytes.Length && !bytes[at..].StartsWith(_lineFeed) && !bytes[at..].StartsWith(_return))
        {
            at += unit;
        }

        return at;
    }

    private bool Fill()
    {
        if (_start > 0)
        {
            _buffer.AsSpan(_start, _end - _start).CopyTo(_buffer);
            (_start, _end) = (0, _end - _start);
        }
        else if (_end == _buffer.Length)
        {
            Array.Resize(ref _buffer, _end < MaxLineBytes
                ? _end * 2
                : throw new InputException(Name, LineNumber + 1, $"the line has more than {MaxLineBytes >> 20} MiB."));
        }

        int read = _bytes.Read(_buffer.AsSpan(_end));
        _end += read;
        return read > 0;
    }

    private string Take(int length, int lineEnd)
    {
        ReadOnlySpan<byte> bytes = _buffer.AsSpan(_start, length);
        _start += length + lineEnd;
        LineNumber++;
        try
        {
            // Files that were joined have a byte order mark at the start of each.
            string line = _encoding.GetString(bytes).TrimStart(ByteOrderMark);
            return line.Contains('\0', StringComparison.Ordinal)
                ? throw Error("there is a zero byte. This is not a text file, or its parts have different encodings.")
                : line;
        }
        catch (DecoderFallbackException)
        {
            throw Error(_encoding is UTF8Encoding
                ? "this is not valid UTF-8. The file may have another encoding, such as Windows-1252. Save it as UTF-8."
                : $"this is not valid UTF-{_lineFeed.Length * 8}. Save the file as UTF-8.");
        }
    }
}
