using Orleans.Coord.Consensus;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>
/// Turns away clients that have seen a newer zxid than this member has applied. For a moment that is normal in a group.
/// But after the data were wiped or restored, such a client retries for ever, and only the log can say why.
/// </summary>
internal sealed class ClientsAhead(RaftNode raft, CurrentTree tree, ReplicaTime clock)
{
    private const int RepeatMs = 60_000;
    private const int MaxRemembered = 1024;

    // The clients' zxids that were reported lately. A client retries several times a second.
    private readonly HashSet<long> _reported = new(IdComparer.Instance);
    private long _forgetMs = long.MinValue;

    /// <summary>Closes the connection.</summary>
    public void TurnAway(IClientConnection connection, long seen)
    {
        if (clock.Now.MonotonicMs >= _forgetMs || _reported.Count == MaxRemembered)
        {
            _reported.Clear();
            _forgetMs = clock.Now.MonotonicMs + RepeatMs;
        }

        bool isNews = seen > raft.Log.LastIndex.Value && _reported.Add(seen);
        connection.Close(
            $"it has seen zxid 0x{seen:x}, but this member is at 0x{tree.Machine.LastApplied:x}. If the data were "
            + "wiped or restored, or the client used another ensemble, restart the client, so that it forgets its "
            + "zxid. If this member is catching up, the client uses another one meanwhile",
            isNews ? ClosingKind.Mismatch : ClosingKind.Ordinary);
    }
}
