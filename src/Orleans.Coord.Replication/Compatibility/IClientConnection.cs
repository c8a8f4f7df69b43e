using System.ComponentModel;

namespace Orleans.Coord.Replication;

public partial interface IClientConnection
{
    /// <summary>The replica does not ask for it.</summary>
    [Obsolete("The replica limits a turn's output itself.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    int TurnBytes => int.MaxValue;

    /// <summary>The replica does not call it.</summary>
    [Obsolete("Clients share no output. Entries wait while the budget for replies is full.")]
    [EditorBrowsable(EditorBrowsableState.Never)]
    bool TryShareOutput() => false;
}
