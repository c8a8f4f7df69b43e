namespace Orleans.Coord.Replication;

/// <summary>What a member says about its data when it connects to another one.</summary>
/// <param name="Incarnation">A random number that was drawn when its data directory was created. It never
/// changes.</param>
/// <param name="Generation">How often its data directory was opened; 0 if it does not say.</param>
/// <param name="Run">A random number that is drawn each time its data directory is opened; 0 if it does not
/// say.</param>
/// <param name="LastIndex">The newest entry of its log; 0 if there is none, or it does not say.</param>
public readonly record struct PeerIdentity(ulong Incarnation, long Generation, ulong Run, long LastIndex);

/// <summary>Whether a member still has the data that it had.</summary>
public enum PeerJudgement : byte
{
    /// <summary>It connects for the first time, or has at least what it had.</summary>
    Welcome = 0,

    /// <summary>It has connected before with another data directory.</summary>
    OtherData = 1,

    /// <summary>It has less than it has shown before: an old copy has replaced its data.</summary>
    OldCopy = 2,

    /// <summary>It is an old copy that even lacks entries which it had committed.</summary>
    LostEntries = 3,
}
