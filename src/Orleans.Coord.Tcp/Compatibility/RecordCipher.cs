using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Orleans.Coord.Tcp;

/// <summary>AES-256-GCM for one direction of a connection. A record's number is its nonce.</summary>
#pragma warning disable CA1001 // Another thread may still use the cipher when its link closes, so a finalizer frees it.
internal sealed class RecordCipher(byte[] key)
#pragma warning restore CA1001
{
    public const int TagBytes = 16;

    private const int NonceBytes = 12;

    private readonly AesGcm _cipher = new(key, TagBytes);
    private readonly byte[] _nonce = new byte[NonceBytes];
    private ulong _count;

    /// <summary>Writes the next record's body: the encrypted text, and then the tag.</summary>
    public void Seal(ReadOnlySpan<byte> header, ReadOnlySpan<byte> text, Span<byte> body) =>
        _cipher.Encrypt(NextNonce(), text, body[..^TagBytes], body[^TagBytes..], header);

    /// <summary>Decrypts the next record's body in place. Returns false if its tag is wrong.</summary>
    public bool TryOpen(ReadOnlySpan<byte> header, Span<byte> body)
    {
        try
        {
            _cipher.Decrypt(NextNonce(), body[..^TagBytes], body[^TagBytes..], body[..^TagBytes], header);
            return true;
        }
        catch (AuthenticationTagMismatchException)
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
