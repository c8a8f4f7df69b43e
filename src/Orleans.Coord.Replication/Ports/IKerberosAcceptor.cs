namespace Orleans.Coord.Replication;

/// <summary>
/// Checks Kerberos logins (SASL GSSAPI). That reads files and the clock, so the host does it, outside the replica's
/// turns. The connection's later requests wait meanwhile.
/// </summary>
public interface IKerberosAcceptor
{
    /// <summary>Begins a connection's login. The replica calls this in its turn, so it must return at once.</summary>
    IKerberosExchange Begin(IClientConnection connection);
}

/// <summary>One connection's Kerberos login.</summary>
public interface IKerberosExchange
{
    /// <summary>
    /// Takes the client's next token, and returns at once. The host calls <see cref="Replica.KerberosAnswered"/> in a
    /// later turn, whatever happens. No further token comes before that, and none after the last step.
    /// </summary>
    void Take(byte[] token);
}

/// <summary>The result of one step of a SASL exchange.</summary>
public sealed class SaslStep
{
    /// <summary>The token for the client; null for none.</summary>
    // The protocol tells an empty token from none.
    public byte[]? Token { get; init; }

    /// <summary>The client's id in the scheme <c>sasl</c>, if this step completes the login.</summary>
    public string? User { get; init; }

    /// <summary>Why the login has failed, for the operator; null if it has not.</summary>
    public string? Failure { get; init; }
}
