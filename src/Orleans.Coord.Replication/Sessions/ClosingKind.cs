namespace Orleans.Coord.Replication;

/// <summary>Why the replica closes a connection, for the log and the counters.</summary>
public enum ClosingKind
{
    /// <summary>Ordinary: the session ended or moved, or this member serves nobody.</summary>
    Ordinary,

    /// <summary>The client asked for more than a limit allows.</summary>
    Limit,

    /// <summary>Serving it failed. That is a defect, and other clients are not affected.</summary>
    Fault,

    /// <summary>The client cannot be served until somebody changes it, or the settings. The reason says how.</summary>
    Mismatch,
}
