namespace Orleans.Coord.Replication.Grid;

/// <summary>
/// Bugs that tests plant in the grid, to prove that their checkers find them. Never set in production.
/// </summary>
[Flags]
internal enum GridFaults
{
    None = 0,

    /// <summary>A member runs although its data are not those that the catalog has recorded.</summary>
    RunWithAnyData = 1 << 0,

    /// <summary>The planner strikes a leaving member without waiting for the group.</summary>
    StrikeEarly = 1 << 1,

    /// <summary>A leader reports a member as removed once the list lacks it, even if it still votes.</summary>
    ReportListedRemoval = 1 << 2,

    /// <summary>The id of a member that never joined is given out again.</summary>
    ReuseId = 1 << 3,

    /// <summary>The planner waits for ever for a joining member whose data are lost.</summary>
    AwaitLostJoiner = 1 << 4,
}
