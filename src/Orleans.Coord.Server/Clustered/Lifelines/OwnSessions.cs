using System.Collections.Concurrent;
using Orleans.Coord.Client;

namespace Orleans.Coord.Server.Clustered;

/// <summary>The sessions that this silo names on its <see cref="Lifelines"/>.</summary>
internal sealed class OwnSessions : ISessionOwner
{
    private readonly ConcurrentDictionary<Session, bool> _sessions = new();

    /// <summary>There is a new one.</summary>
    public event Action? Changed;

    public IEnumerable<long> Ids => _sessions.Keys.Select(static session => session.SessionId);

    public void Began(Session session)
    {
        _sessions[session] = true;
        _ = session.Settled.ContinueWith(_ => _sessions.TryRemove(session, out bool _), TaskScheduler.Default);
        Changed?.Invoke();
    }
}
