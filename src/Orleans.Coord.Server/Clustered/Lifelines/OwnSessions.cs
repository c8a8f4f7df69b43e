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

    /// <summary>
    /// Ends the application's sessions, which run over grains. The cluster's own hold no locks, and one of them shows
    /// that this silo is alive.
    /// </summary>
    public void GiveUpLocks()
    {
        foreach (Session session in _sessions.Keys.Where(static one => one.Options.GrainCallback is not null))
        {
            session.Expire(
                "two other silos may take this one for ended, and it could not answer them in time", isUnclosed: true);
        }
    }
}
