using System.Buffers;
using System.Net.Security;

namespace Orleans.Coord.Client;

/// <summary>
/// The client's side of SASL GSSAPI (RFC 4752). Both sides prove who they are, and agree to use no security layer,
/// because ZooKeeper's protocol has none.
/// </summary>
internal static class KerberosLogin
{
    private const byte NoSecurityLayer = 1;

    /// <summary>Logs in. It blocks while Kerberos asks its key distribution center for a ticket.</summary>
    /// <exception cref="CoordException">One side has refused the other, or a new session gets no ticket.</exception>
    /// <exception cref="IOException">A session that resumes gets no ticket. It should try again.</exception>
    public static void Run(Transport transport, string service, string host, bool resumes)
    {
        string target = service.Contains('/', StringComparison.Ordinal) ? service : $"{service}/{host}";
        using var context = new NegotiateAuthentication(new NegotiateAuthenticationClientOptions
        {
            Package = "Kerberos",
            TargetName = target,
            RequireMutualAuthentication = true,
            RequiredProtectionLevel = ProtectionLevel.Sign,
        });
        byte[]? token = context.GetOutgoingBlob(ReadOnlySpan<byte>.Empty, out NegotiateAuthenticationStatusCode status);
        if (status != NegotiateAuthenticationStatusCode.ContinueNeeded)
        {
            string why = $"Kerberos gave no ticket for {target} ({status}). Check with klist that this user is logged "
                + $"in, and with `kvno {target}` that the principal exists. KRB5_TRACE=/dev/stderr shows the details";
            // A key distribution center that is away for a moment must not end a session.
            throw resumes ? new IOException(why) : new CoordException(CoordErrorCode.AuthFailed, null, why);
        }

        int xid = 0;
        while (status == NegotiateAuthenticationStatusCode.ContinueNeeded)
        {
            byte[] answer = Ask(transport, ++xid, token, target);
            token = answer.Length > 0 ? context.GetOutgoingBlob(answer, out status) : throw NotProven(target);
        }

        var offer = new ArrayBufferWriter<byte>();
        var choice = new ArrayBufferWriter<byte>();
        if (status != NegotiateAuthenticationStatusCode.Completed
            || context.Unwrap(Ask(transport, ++xid, token, target), offer, out _) != status
            || offer.WrittenCount != sizeof(int) || (offer.WrittenSpan[0] & NoSecurityLayer) == 0
            || context.Wrap([NoSecurityLayer, 0, 0, 0], choice, requestEncryption: false, out _) != status)
        {
            throw NotProven(target);
        }

        Ask(transport, ++xid, choice.WrittenSpan.ToArray(), target);
    }

    private static byte[] Ask(Transport transport, int xid, byte[]? token, string target)
    {
        CoordResult<byte[]> answer = Handshake.Ask<SaslOperation, byte[]>(transport, xid, new(token ?? []));
        return answer.Succeeded ? answer.Value : throw new CoordException(
            CoordErrorCode.AuthFailed, null, $"The server refused the Kerberos ticket for {target}. Its log says why");
    }

    private static CoordException NotProven(string target) => new(
        CoordErrorCode.AuthFailed, null, $"The server did not prove that it is {target}. It may not use Kerberos");
}
