using System.IO.Compression;

namespace Orleans.Coord.Wal;

/// <summary>
/// The bytes of a file that a person gave us, unpacked if it is compressed with gzip. A caller can look at the first
/// bytes without consuming them, also in a pipe.
/// </summary>
internal sealed class InputBytes : ForwardStream
{
    private readonly Stream _source;
    private readonly string _name;
    private Memory<byte> _ahead;

    private InputBytes(Stream source, string name) => (_source, _name) = (source, name);

    /// <summary>Opens a file as it is stored.</summary>
    /// <exception cref="InputException">It is missing, a folder, or not readable.</exception>
    public static FileStream OpenFile(string path)
    {
        try
        {
            return new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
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

    /// <summary>Reads <paramref name="source"/>, which the caller still has to close.</summary>
    /// <param name="source">The bytes as they are stored.</param>
    /// <param name="name">Its name in messages.</param>
    public static InputBytes Unpack(Stream source, string name)
    {
        var stored = new InputBytes(source, name);
        return stored.Peek(2) is [0x1f, 0x8b] ? new(new GZipStream(stored, CompressionMode.Decompress), name) : stored;
    }

    /// <summary>The next <paramref name="count"/> bytes, or fewer at the end. They will be read again.</summary>
    public ReadOnlySpan<byte> Peek(int count)
    {
        if (_ahead.Length < count)
        {
            byte[] more = new byte[count];
            _ahead.CopyTo(more);
            int have = _ahead.Length;
            while (have < count && ReadSource(more.AsSpan(have)) is > 0 and var read)
            {
                have += read;
            }

            _ahead = more.AsMemory(0, have);
        }

        return _ahead.Span[..Math.Min(count, _ahead.Length)];
    }

    /// <inheritdoc/>
    public override int Read(Span<byte> buffer)
    {
        if (_ahead.IsEmpty)
        {
            return ReadSource(buffer);
        }

        int count = Math.Min(buffer.Length, _ahead.Length);
        _ahead.Span[..count].CopyTo(buffer);
        _ahead = _ahead[count..];
        return count;
    }

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => Read(buffer.AsSpan(offset, count));

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        (_source as GZipStream)?.Dispose();
        base.Dispose(disposing);
    }

    // .NET notices a gzip stream that is cut short only with UseStrictValidation, which Directory.Build.props sets.
    private int ReadSource(Span<byte> buffer)
    {
        try
        {
            return _source.Read(buffer);
        }
        catch (InvalidDataException)
        {
            throw new InputException(_name, 0, "it is compressed with gzip, but damaged or cut short.");
        }
    }
}
