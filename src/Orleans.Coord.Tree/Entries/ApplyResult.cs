using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>The outcome of applying one entry. The caller reuses it for every entry.</summary>
public sealed class ApplyResult
{
    /// <summary>
    /// The reply's code. <see cref="CoordErrorCode.ConnectionLoss"/> means that the request's position leaves a gap or
    /// was used before. Its owner must then close the connection, because the session's order can no longer be kept.
    /// </summary>
    public CoordErrorCode Code { get; internal set; }

    /// <summary>Which limit the entry has reached, in words for the log; null for none.</summary>
    public string? Refusal { get; internal set; }

    /// <summary>The zxid in the reply: the entry's own, or for a repeated write that of the first one.</summary>
    public long Zxid { get; internal set; }

    /// <summary>The reply's body; empty unless <see cref="Code"/> is <see cref="CoordErrorCode.Ok"/>.</summary>
    public JuteWriter Body { get; } = new();

    /// <summary>The watches that fired, in the order in which each session must hear of them.</summary>
    public List<WatchEvent> Events { get; } = [];

    /// <summary>Events that several sessions hear of, and the number of those. See <see cref="Ranges"/>.</summary>
    public List<(WatchEventType Type, byte[] Path, int Sessions)> Shared { get; } = [];

    /// <summary>Who hears of <see cref="Shared"/>, and where between <see cref="Events"/>. They are in order.</summary>
    public List<EventRange> Ranges { get; } = [];

    /// <summary>Sending all events takes as long as this many single ones.</summary>
    internal int EventCost => Events.Count + (Ranges.Count == 0 ? 0 : Shared.Count + Ranges.Sum(static r => r.Cost));

    /// <summary>
    /// Work for watchers that no event shows, counted in events. It is the judging of access control lists, each
    /// change that a session may not see, and recursive watches that lie within each other.
    /// </summary>
    public List<(long SessionId, int Events)> Judged { get; } = [];

    /// <summary>
    /// Sessions that watched for more events than one entry may report. Their watches are gone, and their connections
    /// must close.
    /// </summary>
    public List<long> Overrun { get; } = [];

    /// <summary>
    /// Whether the session's end continues. It has too many ephemerals for one entry, and its next expiry deletes more
    /// of them.
    /// </summary>
    public bool IsEndUnfinished { get; internal set; }

    /// <summary>The session that was created, attached, closed or expired; 0 for every other command.</summary>
    public long SessionId { get; internal set; }

    /// <summary>The generation of a session that was created or attached.</summary>
    public int Generation { get; internal set; }

    /// <summary>The time-out of a session that was created or attached, milliseconds.</summary>
    public int TimeoutMs { get; internal set; }

    /// <summary>The cost of applying the entry, in units of about a nanosecond.</summary>
    public long Work { get; internal set; }

    /// <summary>The part of <see cref="Work"/> that every member has, whatever its clients watch or read.</summary>
    public long CommonWork { get; internal set; }

    /// <summary>Clears everything, but keeps buffers of ordinary size.</summary>
    public void Reset()
    {
        const int KeepBytes = 64 * 1024;
        Code = CoordErrorCode.Ok;
        Refusal = null;
        Zxid = 0;
        Body.Clear(KeepBytes);
        ClearEvents();
        SessionId = 0;
        Generation = 0;
        TimeoutMs = 0;
        IsEndUnfinished = false;
        Work = CommonWork = 0;
    }

    private void ClearEvents()
    {
        // Enough for the largest write. New lists of this size would cause full garbage collections.
        const int KeepEvents = 256 * 1024;
        const int KeepJudged = 4096;
        Overrun.Clear();
        Shared.Clear();
        Ranges.Clear();
        Events.Clear();
        if (Events.Capacity > KeepEvents)
        {
            Events.Capacity = KeepEvents;
        }

        Judged.Clear();
        if (Judged.Capacity > KeepJudged)
        {
            Judged.Capacity = KeepJudged;
        }
    }
}
