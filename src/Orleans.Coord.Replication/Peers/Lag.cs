namespace Orleans.Coord.Replication;

/// <summary>
/// How far this member's tree is behind the leader's, counted in the time that this process ran. Raft tells a member
/// only of entries that it has, so this uses the leader's <see cref="CommitReports"/>.
/// </summary>
internal sealed class Lag(CurrentTree tree, ReplicaTime clock)
{
    /// <summary>A member that is behind and applies nothing for so long has a disk that is full or hangs.</summary>
    public const int FrozenMs = 5000;

    private const int NearMs = 300;

    // More than a leader sends within MaxLagMs.
    private const int MostReports = 64;

    // The reports that this member has not reached yet, the oldest first.
    private readonly List<(long Commit, long RanMs)> _reports = [];

    // When this member last applied an entry or had none to apply, and its newest entry then.
    private (long RanMs, long Applied) _progress;
    private long _nearRanMs;

    /// <summary>The age of the oldest report that this member had not reached at the last update; 0 for none.</summary>
    public long Ms => _reports.Count == 0 ? 0 : clock.RanMs - _reports[0].RanMs;

    /// <summary>Whether this member is close enough to begin to serve.</summary>
    public bool IsNear => Ms <= NearMs;

    /// <summary>For how long it has not been so close.</summary>
    public long FarMs => IsNear ? 0 : clock.RanMs - _nearRanMs;

    /// <summary>The leader reports what it has committed. That corrects any higher report before it.</summary>
    public void Take(long commit)
    {
        while (_reports.Count > 0 && (_reports[^1].Commit > commit || _reports.Count == MostReports))
        {
            _reports.RemoveAt(_reports.Count - 1);
        }

        _reports.Add((commit, clock.RanMs));
    }

    /// <summary>This member begins to follow, and is up to date.</summary>
    public void Clear()
    {
        _reports.Clear();
        _progress = default;
    }

    /// <summary>Time has passed, or entries were applied.</summary>
    public void Update()
    {
        long applied = tree.Machine.LastApplied;
        while (_reports.Count > 0 && _reports[0].Commit <= applied)
        {
            _reports.RemoveAt(0);
        }

        _nearRanMs = IsNear ? clock.RanMs : _nearRanMs;
        if (_reports.Count == 0 || applied != _progress.Applied)
        {
            _progress = (clock.RanMs, applied);
        }
    }

    /// <summary>Whether the tree stands still or is so old that clients are better off at another member.</summary>
    public bool IsTooLong(long roundTripMs) =>
        clock.RanMs - _progress.RanMs > FrozenMs + roundTripMs || Ms > CoordLimits.MaxLagMs + roundTripMs;
}
