namespace Orleans.Coord.Client;

/// <summary>Knows the sessions of the default tree that must end when this process does.</summary>
internal interface ISessionOwner
{
    /// <summary>A server has given the session its id. The thread that connects calls it, so do not wait.</summary>
    void Began(Session session);
}
