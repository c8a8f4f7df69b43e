using System.Security.Cryptography;

namespace Orleans.Coord;

/// <summary>
/// How the holder of an ensemble's key logs in at the port for clients: as a super user who may also change the
/// members. The token follows from the key, but does not reveal it. So somebody who reads it off the wire cannot pose
/// as a member.
/// </summary>
internal static class EnsembleLogin
{
    /// <summary>The scheme of the <c>auth</c> request.</summary>
    public const string Scheme = "ensemble";

    /// <summary>The credentials of the <c>auth</c> request.</summary>
    /// <param name="secret">The ensemble's key.</param>
    public static string TokenOf(ReadOnlySpan<byte> secret) =>
        Convert.ToBase64String(HMACSHA256.HashData(secret, "orleans-coord client login"u8));
}
