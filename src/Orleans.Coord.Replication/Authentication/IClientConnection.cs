namespace Orleans.Coord.Replication;

public partial interface IClientConnection
{
    /// <summary>Whether the client is known to speak TLS.</summary>
    internal bool IsEncrypted => false;
}
