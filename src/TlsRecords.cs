using System.Buffers;

namespace Orleans.Coord;

/// <summary>
/// Follows incoming TLS records (RFC 8446, section 5.1), and refuses what costs OpenSSL too much. .NET has no settings
/// for these cases, and no limit of ours counts OpenSSL's memory.
/// </summary>
internal sealed class TlsRecords
{
    private const int HeaderBytes = 5;
    private const int LengthAt = 3;
    private const byte Handshake = 22;
    private const byte FirstOfSsl2 = 0x80;

    // In a hello: RFC 8446, sections 4.1.2 and 4.2.
    private const byte ClientHello = 1;
    private const int VersionAndRandomBytes = 34;
    private const int StatusExtension = 5;
    private const int AuthoritiesExtension = 47;
    private const int KeyShareExtension = 51;

    // A key of the largest of these groups takes half a second.
    private const int Ffdhe4096 = 0x102;
    private const int Ffdhe8192 = 0x104;

    // The messages of the handshake, and how many of their bytes are judged. Null once it is over.
    private ArrayBufferWriter<byte>? _messages = new();
    private int _judged;

    private byte _type;
    private int _at;
    private int _length;

    /// <summary>The handshake is over. A second one is refused.</summary>
    public void EndHandshake() => _messages = null;

    /// <summary>Takes the next bytes, before TLS sees them. Returns how many records end in them.</summary>
    /// <exception cref="IOException">TLS must not see them.</exception>
    public int Follow(ReadOnlySpan<byte> bytes)
    {
        int records = 0;
        while (!bytes.IsEmpty)
        {
            _type = _at == 0 ? bytes[0] : _type;
            // SSL 2's hello has another header, so the records after it could not be found.
            Require(_type < FirstOfSsl2, "it does not speak TLS 1.2 or newer");
            // OpenSSL answers each refused hello with an alert, and these pile up.
            Require(_type != Handshake || _messages is not null, "it began a second TLS handshake");
            _length = _at is >= LengthAt and < HeaderBytes ? (_length << 8) | bytes[0] : _length;
            int step = _at < HeaderBytes ? 1 : Math.Min(bytes.Length, HeaderBytes + _length - _at);
            if (_at >= HeaderBytes && _type == Handshake && _messages is { } messages)
            {
                messages.Write(bytes[..step]);
                JudgeHellos(messages.WrittenSpan);
            }

            bytes = bytes[step..];
            _at += step;
            if (_at == HeaderBytes + _length)
            {
                (_at, _length) = (0, 0);
                records++;
            }
        }

        return records;
    }

    // A hello may span several records, and the server may ask for a second one.
    private void JudgeHellos(ReadOnlySpan<byte> messages)
    {
        while (messages[_judged..] is [ClientHello, _, _, _, ..] and [_, .. var rest]
            && TakeNumber(ref rest, 3) is var length && length <= rest.Length)
        {
            JudgeHello(rest[..length]);
            _judged = messages.Length - rest.Length + length;
        }
    }

    // OpenSSL itself refuses a hello whose lengths are wrong.
    private static void JudgeHello(ReadOnlySpan<byte> hello)
    {
        // The session's id, the ciphers and the compressions come before the extensions.
        Take(ref hello, VersionAndRandomBytes);
        TakeVector(ref hello, 1);
        TakeVector(ref hello, 2);
        TakeVector(ref hello, 1);
        int nameBytes = 0;
        for (ReadOnlySpan<byte> extensions = TakeVector(ref hello, 2); !extensions.IsEmpty;)
        {
            int kind = TakeNumber(ref extensions, 2);
            ReadOnlySpan<byte> content = TakeVector(ref extensions, 2);
            Require(
                kind is not (AuthoritiesExtension or StatusExtension)
                    || (nameBytes += content.Length) <= CoordLimits.MaxTlsAuthoritiesBytes,
                "its hello names too many authorities. Give it a smaller trust store");
            ReadOnlySpan<byte> shares = kind == KeyShareExtension ? TakeVector(ref content, 2) : [];
            while (!shares.IsEmpty)
            {
                Require(
                    TakeNumber(ref shares, 2) is < Ffdhe4096 or > Ffdhe8192,
                    "its Diffie-Hellman key has more than 3,072 bits. Let it use X25519 or P-256");
                TakeVector(ref shares, 2);
            }
        }
    }

    private static ReadOnlySpan<byte> TakeVector(scoped ref ReadOnlySpan<byte> bytes, int lengthBytes) =>
        Take(ref bytes, TakeNumber(ref bytes, lengthBytes));

    private static int TakeNumber(ref ReadOnlySpan<byte> bytes, int count)
    {
        int number = 0;
        foreach (byte next in Take(ref bytes, count))
        {
            number = (number << 8) | next;
        }

        return number;
    }

    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> bytes, int count)
    {
        ReadOnlySpan<byte> taken = bytes[..Math.Min(count, bytes.Length)];
        bytes = bytes[taken.Length..];
        return taken;
    }

    private static void Require(bool isTrue, string otherwise)
    {
        if (!isTrue)
        {
            throw new IOException(otherwise);
        }
    }
}
