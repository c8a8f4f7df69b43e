namespace Orleans.Coord.Replication;

/// <summary>Where a connection's Kerberos login stands. The host checks one token at a time.</summary>
internal sealed class KerberosLogin(IKerberosExchange exchange)
{
    private static readonly SaslStep _over = new() { Failure = "it sent a further token after the login's end" };

    private SaslStep? _step;
    private bool _isAsked;

    // The object identifier of Kerberos 5, with its tag and length.
    private static ReadOnlySpan<byte> Mechanism => [0x06, 0x09, 0x2A, 0x86, 0x48, 0x86, 0xF7, 0x12, 0x01, 0x02, 0x02];

    /// <summary>
    /// Whether a connection's first token is one of Kerberos (RFC 2743, section 3.1). The protocol does not name the
    /// mechanism, but DIGEST-MD5 begins with an empty token.
    /// </summary>
    public static bool BeginsWith(ReadOnlySpan<byte> token) =>
        token is [0x60, byte length, .. ReadOnlySpan<byte> rest]
        && rest[Math.Min(rest.Length, length < 0x80 ? 0 : length - 0x80)..].StartsWith(Mechanism);

    /// <summary>Whether the answer to a token is still missing. The first call gives the token to the host.</summary>
    public bool Waits(ReadOnlySpan<byte> token)
    {
        if (_step is null && !_isAsked)
        {
            _isAsked = true;
            exchange.Take(token.ToArray());
        }

        return _step is null;
    }

    /// <summary>The host has checked the token.</summary>
    public void Answered(SaslStep step) => (_step, _isAsked) = (step, false);

    /// <summary>Takes the answer for which <see cref="Waits"/> has waited.</summary>
    public SaslStep TakeAnswer()
    {
        SaslStep step = _step!;
        _step = step is { User: null, Failure: null } ? null : _over;
        return step;
    }
}
