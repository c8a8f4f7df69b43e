namespace Orleans.Coord.Client;

/// <summary>Knows the sessions of the default tree that must end when this process does.</summary>
internal interface ISessionOwner
{
    /// <summary>A server has given the session its id. Called on the thread that connects, so it must not wait.</summary>
    void Began(Session session);
}
