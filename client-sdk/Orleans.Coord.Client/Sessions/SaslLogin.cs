using System.Security.Cryptography;
using System.Text;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client;

/// <summary>
/// Logs a SASL user in on a new connection, before any other request: with <see cref="KerberosLogin"/>, or with
/// <see cref="DigestMd5"/>, where each side proves to the other that it knows the password.
/// </summary>
internal static class SaslLogin
{
    public const string Scheme = "sasl";

    private const string Uri = "zookeeper/" + DigestMd5.Realm;

    /// <param name="transport">The connection, just after the handshake.</param>
    /// <param name="auth">The credential.</param>
    /// <param name="host">The server's name.</param>
    /// <param name="resumes">Whether the session has logged in before.</param>
    /// <exception cref="CoordException">One side has refused the other.</exception>
    public static void Run(Transport transport, CoordAuth auth, string host, bool resumes)
    {
        if (auth.IsKerberos)
        {
            KerberosLogin.Run(transport, Encoding.UTF8.GetString(auth.Secret.Span), host, resumes);
            return;
        }

        byte[] challenge = Ask(transport, 1, []);
        if (DigestMd5.Parse(challenge)?.GetValueOrDefault("nonce") is not { } nonce)
        {
            throw Refused("it has no SASL users");
        }

        string[] user = Encoding.UTF8.GetString(auth.Secret.Span).Split(':', 2);
        string own = Convert.ToBase64String(RandomNumberGenerator.GetBytes(18));
        var digest = new DigestMd5(user[0], user[^1], nonce, own);
        string response = $"charset=utf-8,username=\"{Quoted(user[0])}\",realm=\"{DigestMd5.Realm}\","
            + $"nonce=\"{Quoted(nonce)}\",nc=00000001,cnonce=\"{own}\",digest-uri=\"{Uri}\",maxbuf=65536,"
            + $"response={digest.ClientProof(Uri)},qop=auth";
        byte[] proof = Ask(transport, 2, Encoding.UTF8.GetBytes(response));
        if (DigestMd5.Parse(proof)?.GetValueOrDefault("rspauth") != digest.ServerProof(Uri))
        {
            throw Refused("it could not prove that it knows the password");
        }
    }

    private static byte[] Ask(Transport transport, int xid, byte[] token)
    {
        CoordResult<byte[]> answer = Handshake.Ask<SaslOperation, byte[]>(transport, xid, new(token));
        return answer.Succeeded ? answer.Value : throw Refused("the user or the password is wrong");
    }

    private static string Quoted(string text) =>
        text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal);

    private static CoordException Refused(string why) =>
        new(CoordErrorCode.AuthFailed, null, $"The server refused the credential of scheme {Scheme}: {why}");
}
