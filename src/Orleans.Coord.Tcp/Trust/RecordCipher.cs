using System.Buffers.Binary;
using System.Security.Cryptography;
using NSec.Cryptography;

namespace Orleans.Coord.Tcp;

/// <summary>
/// AES-256-GCM for one direction of a connection. A record's number is its nonce. Small records go through libsodium,
/// because each call of OpenSSL 3 costs several microseconds. A write in a group of three needs twelve calls. Both
/// libraries give the same bytes.
/// </summary>
internal sealed class RecordCipher(byte[] key) : IDisposable
{
    public const int TagBytes = 16;

    /// <summary>Larger records stay with OpenSSL. The cost of the call hardly matters for them.</summary>
    public const int SmallBytes = 8 << 10;

    /// <summary>
    /// The first records stay with OpenSSL too. Each key of libsodium takes several of the process's limited memory
    /// mappings, so strangers' handshakes must not make any.
    /// </summary>
    public const int FirstRecords = 16;

    private const int NonceBytes = 12;

#pragma warning disable CA2213 // Another thread may still use it, so its finalizer frees it.
    private readonly AesGcm _system = new(key, TagBytes);
#pragma warning restore CA2213
    private readonly byte[] _nonce = new byte[NonceBytes];
    private Key? _sodium;
    private ulong _count;

    /// <summary>False if libsodium is missing, or the processor has no instructions for AES.</summary>
    public static bool HasSodium { get; } = TryLoadSodium();

    /// <summary>Writes the next record's body: the encrypted text, and then the tag.</summary>
    public void Seal(ReadOnlySpan<byte> header, ReadOnlySpan<byte> text, Span<byte> body)
    {
        if (SodiumFor(text.Length) is { } sodium)
        {
            AeadAlgorithm.Aes256Gcm.Encrypt(sodium, NextNonce(), header, text, body);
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
        if (SodiumFor(text.Length) is { } sodium)
        {
            return AeadAlgorithm.Aes256Gcm.Decrypt(sodium, NextNonce(), header, body, text);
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

    /// <summary>Frees libsodium's key. Its handle lets a running call finish first.</summary>
    public void Dispose() => _sodium?.Dispose();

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

    private Key? SodiumFor(int bytes) => _count >= FirstRecords && bytes <= SmallBytes && HasSodium
        ? _sodium ??= Key.Import(AeadAlgorithm.Aes256Gcm, key, KeyBlobFormat.RawSymmetricKey)
        : null;

    private byte[] NextNonce()
    {
        BinaryPrimitives.WriteUInt64BigEndian(_nonce.AsSpan(sizeof(int)), _count++);
        return _nonce;
    }
}
