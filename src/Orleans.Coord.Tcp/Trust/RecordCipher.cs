using System.Buffers.Binary;
using System.Security.Cryptography;
using NSec.Cryptography;

namespace Orleans.Coord.Tcp;

/// <summary>
/// AES-256-GCM for one direction of a connection. A record's number is its nonce. Small records go through libsodium,
/// because each call of OpenSSL 3 costs several microseconds, and one write of three members needs twelve. Both
/// libraries give the same bytes.
/// </summary>
/// <remarks>Nobody disposes the keys, because another thread may still use them. Their finalizers free them.</remarks>
#pragma warning disable CA1001
internal sealed class RecordCipher(byte[] key)
#pragma warning restore CA1001
{
    public const int TagBytes = 16;

    /// <summary>Larger records stay with OpenSSL. The cost of the call hardly matters for them.</summary>
    public const int SmallBytes = 8 << 10;

    private const int NonceBytes = 12;

    private readonly AesGcm _system = new(key, TagBytes);
    private readonly Key? _sodium =
        HasSodium ? Key.Import(AeadAlgorithm.Aes256Gcm, key, KeyBlobFormat.RawSymmetricKey) : null;

    private readonly byte[] _nonce = new byte[NonceBytes];
    private ulong _count;

    /// <summary>False if libsodium is missing, or the processor has no instructions for AES.</summary>
    public static bool HasSodium { get; } = TryLoadSodium();

    /// <summary>Writes the next record's body: the encrypted text, and then the tag.</summary>
    public void Seal(ReadOnlySpan<byte> header, ReadOnlySpan<byte> text, Span<byte> body)
    {
        if (_sodium is not null && text.Length <= SmallBytes)
        {
            AeadAlgorithm.Aes256Gcm.Encrypt(_sodium, NextNonce(), header, text, body);
        }
        else
        {
            _system.Encrypt(NextNonce(), text, body[..^TagBytes], body[^TagBytes..], header);
        }
    }

    /// <summary>Decrypts the next record's body in place. Returns false if its tag is wrong.</summary>
    public bool TryOpen(ReadOnlySpan<byte> header, Span<byte> body)
    {
        Span<byte> text = body[..^TagBytes];
        if (_sodium is not null && text.Length <= SmallBytes)
        {
            return AeadAlgorithm.Aes256Gcm.Decrypt(_sodium, NextNonce(), header, body, text);
        }

        try
        {
            _system.Decrypt(NextNonce(), text, body[^TagBytes..], text, header);
            return true;
        }
        catch (AuthenticationTagMismatchException)
        {
            return false;
        }
    }

    private static bool TryLoadSodium()
    {
        try
        {
            return Aes256Gcm.IsSupported;
        }
        catch (Exception e) when (e is PlatformNotSupportedException or InvalidOperationException)
        {
            return false;
        }
    }

    private byte[] NextNonce()
    {
        BinaryPrimitives.WriteUInt64BigEndian(_nonce.AsSpan(sizeof(int)), _count++);
        return _nonce;
    }
}
