using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Orleans.Coord.Tcp;

/// <summary>
/// How older releases prove to each other that they have the ensemble's key. Only <see cref="LegacyLinks"/> uses it.
/// <para>
/// The dialling side sends a nonce. The other side answers with its own nonce and a proof over both. From then on each
/// direction is a <see cref="SealedStream"/> under a key of its own, derived from the ensemble's key and both nonces.
/// The greeting that follows is the dialling side's proof: it opens only with the right key. It names the ensemble,
/// both members and the sender's data.
/// </para>
/// <para>
/// An observer learns that two members talk, when, and how much. Somebody who learns the ensemble's key later can read
/// recorded traffic. TLS prevents that; this does not.
/// </para>
/// </summary>
internal static class LegacyHandshake
{
    /// <summary>Bytes of a nonce, and of a proof.</summary>
    internal const int NonceBytes = 32;

    /// <summary>Bytes of the dialling side's opening: magic, version, length, nonce.</summary>
    internal const int OpeningBytes = PrefixBytes + NonceBytes;

    /// <summary>Bytes of the answer: the same, and a proof.</summary>
    internal const int AnswerBytes = OpeningBytes + NonceBytes;

    /// <summary>How an opening begins. A greeting without a key begins differently.</summary>
    internal const uint Magic = 0x4F43504B; // OCPK

    private const int PrefixBytes = 8;
    private const ushort Version = 1;

    /// <summary>The dialling side.</summary>
    /// <returns>The stream for the rest of the connection. It owns <paramref name="inner"/>.</returns>
    /// <exception cref="InvalidDataException">The other side is not a member, or has another key.</exception>
    /// <exception cref="IOException">The connection has ended.</exception>
    public static async Task<Stream> DialAsync(Stream inner, EnsembleKey key, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(inner);
        ArgumentNullException.ThrowIfNull(key);
        byte[] opening = new byte[OpeningBytes];
        WritePrefix(opening);
        RandomNumberGenerator.Fill(opening.AsSpan(PrefixBytes));
        await inner.WriteAsync(opening, cancellationToken);

        byte[] answer = new byte[AnswerBytes];
        await ReadAsync(inner, answer, cancellationToken);
        byte[] nonces = [.. opening.AsSpan(PrefixBytes), .. answer.AsSpan(PrefixBytes, NonceBytes)];
        return CryptographicOperations.FixedTimeEquals(answer.AsSpan(OpeningBytes), Proof(key, nonces))
            ? new SealedStream(inner, Derive(key, nonces, "to accept"), Derive(key, nonces, "to dial"))
            : throw new InvalidDataException("its ensemble key is not the same as this member's");
    }

    /// <summary>The accepting side.</summary>
    /// <returns>
    /// The stream for the rest of the connection. It owns <paramref name="inner"/>. Its first read throws
    /// <see cref="InvalidDataException"/> if the other side has another key.
    /// </returns>
    /// <exception cref="InvalidDataException">The other side is not a member, or has no key.</exception>
    /// <exception cref="IOException">The connection has ended.</exception>
    public static async Task<Stream> AcceptAsync(Stream inner, EnsembleKey key, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(inner);
        ArgumentNullException.ThrowIfNull(key);
        return await AnswerAsync(inner, key, await ReadOpeningAsync(inner, cancellationToken), cancellationToken);
    }

    /// <summary>The first half of <see cref="AcceptAsync"/>.</summary>
    public static async Task<byte[]> ReadOpeningAsync(Stream inner, CancellationToken cancellationToken)
    {
        byte[] opening = new byte[OpeningBytes];
        await ReadAsync(inner, opening, cancellationToken);
        return opening;
    }

    /// <summary>The second half of <see cref="AcceptAsync"/>.</summary>
    public static async Task<Stream> AnswerAsync(
        Stream inner, EnsembleKey key, byte[] opening, CancellationToken cancellationToken)
    {
        byte[] answer = new byte[AnswerBytes];
        WritePrefix(answer);
        RandomNumberGenerator.Fill(answer.AsSpan(PrefixBytes, NonceBytes));
        byte[] nonces = [.. opening.AsSpan(PrefixBytes), .. answer.AsSpan(PrefixBytes, NonceBytes)];
        Proof(key, nonces).CopyTo(answer, OpeningBytes);
        await inner.WriteAsync(answer, cancellationToken);
        return new SealedStream(inner, Derive(key, nonces, "to dial"), Derive(key, nonces, "to accept"));
    }

    // A key for one purpose of one connection.
    private static byte[] Derive(EnsembleKey key, ReadOnlySpan<byte> nonces, string purpose)
    {
        byte[] derived = new byte[EnsembleCertificate.KeyBytes];
        byte[] context = Encoding.ASCII.GetBytes("orleans-coord peer " + purpose);
        HKDF.DeriveKey(HashAlgorithmName.SHA256, key.Secret, derived, nonces, context);
        return derived;
    }

    private static byte[] Proof(EnsembleKey key, ReadOnlySpan<byte> nonces) =>
        HMACSHA256.HashData(Derive(key, nonces, "proof"), nonces);

    // Read in two steps: a greeting without a key is shorter, and its first bytes tell it apart.
    private static async Task ReadAsync(Stream inner, byte[] bytes, CancellationToken cancellationToken)
    {
        await Hello.ReadExactlyAsync(inner, bytes.AsMemory(0, PrefixBytes), cancellationToken);
        uint magic = BinaryPrimitives.ReadUInt32BigEndian(bytes);
        if (magic == Hello.Magic)
        {
            throw new InvalidDataException(
                "it uses no ensemble key, but this member has one: give all members the same key");
        }

        if (magic != Magic || BinaryPrimitives.ReadUInt16BigEndian(bytes.AsSpan(4)) != Version
            || BinaryPrimitives.ReadUInt16BigEndian(bytes.AsSpan(6)) != bytes.Length)
        {
            throw new InvalidDataException("its first bytes are not a member's greeting");
        }

        await Hello.ReadExactlyAsync(inner, bytes.AsMemory(PrefixBytes), cancellationToken);
    }

    private static void WritePrefix(byte[] bytes)
    {
        BinaryPrimitives.WriteUInt32BigEndian(bytes, Magic);
        BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(4), Version);
        BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(6), (ushort)bytes.Length);
    }
}
