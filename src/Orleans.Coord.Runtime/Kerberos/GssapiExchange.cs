using System.Buffers;
using System.Net.Security;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Runtime;

/// <summary>
/// The server's side of SASL GSSAPI (RFC 4752). Kerberos checks the client's ticket. Then the server offers to use no
/// security layer, because ZooKeeper's protocol has none, and the client agrees with a signed message.
/// </summary>
internal sealed class GssapiExchange(PrincipalRules rules) : IDisposable
{
    private const byte NoSecurityLayer = 1;
    private const NegotiateAuthenticationStatusCode Completed = NegotiateAuthenticationStatusCode.Completed;

    private NegotiateAuthentication? _context;
    private bool _hasOffered;

    /// <summary>Takes the client's next token.</summary>
    public SaslStep Next(byte[] token)
    {
        _context ??= new(new NegotiateAuthenticationServerOptions { Package = "Kerberos" });
        return _hasOffered ? Finish(_context, token)
            : _context.IsAuthenticated ? Offer(_context)
            : Accept(_context, token);
    }

    /// <inheritdoc/>
    public void Dispose() => _context?.Dispose();

    private SaslStep Accept(NegotiateAuthentication context, byte[] token)
    {
        byte[]? answer = context.GetOutgoingBlob(token, out NegotiateAuthenticationStatusCode status);
        if (status != Completed)
        {
            // Kerberos needs one token. It asks for another only to send an error, and .NET drops the error's text.
            return new()
            {
                Failure = $"Kerberos refused its ticket ({status}). Check that Coord:Kerberos:Keytab has the current "
                    + "key of the principal that the client asked for (klist -k), that the clocks agree, and that the "
                    + "replay cache in /var/tmp can be written. KRB5_TRACE=/dev/stderr makes the silo show the details",
            };
        }

        // A client that wants the server's proof gets it first, and answers with an empty token.
        return answer is { Length: > 0 } ? new() { Token = answer } : Offer(context);
    }

    private SaslStep Offer(NegotiateAuthentication context)
    {
        _hasOffered = true;
        var offer = new ArrayBufferWriter<byte>();
        return context.Wrap([NoSecurityLayer, 0, 0, 0], offer, requestEncryption: false, out _) == Completed
            ? new() { Token = offer.WrittenSpan.ToArray() }
            : new() { Failure = "Kerberos could not sign the offer of security layers" };
    }

    // The client may name another user to act as. That is ignored, as ZooKeeper does: only the ticket counts.
    private SaslStep Finish(NegotiateAuthentication context, byte[] token)
    {
        var choice = new ArrayBufferWriter<byte>();
        string principal = context.RemoteIdentity.Name ?? "";
        string? failure = context.Unwrap(token, choice, out _) != Completed || choice.WrittenCount < sizeof(int)
            ? $"the last message of {principal} is not signed with its ticket's key"
            : choice.WrittenSpan[0] != NoSecurityLayer ? $"{principal} wants a SASL security layer. Use TLS instead"
            : principal.Length == 0 || principal.StartsWith("WELLKNOWN/ANONYMOUS", StringComparison.Ordinal)
                ? "its ticket is anonymous"
            : null;
        return failure is null ? new() { User = rules.IdentityOf(principal) } : new() { Failure = failure };
    }
}
