namespace Orleans.Coord.Tree;

/// <summary>Holds the place of a state whose memory is needed for another one.</summary>
public static class HollowState
{
    /// <summary>
    /// Returns a state without the znodes and sessions. It reports the same index, time, members, feature level, digest
    /// and memory. Do not serve it, save it or apply entries to it.
    /// </summary>
    public static CoordStateMachine Of(CoordStateMachine machine)
    {
        ArgumentNullException.ThrowIfNull(machine);
        CoordStateMachine hollow =
            new CoordStateMachine().At(machine.LastApplied, machine.LastTime, machine.Ensemble, machine.FeatureLevel);
        hollow.Tree.StandFor(machine.Tree);
        hollow.Sessions.StandFor(machine.Sessions);
        return hollow;
    }
}
