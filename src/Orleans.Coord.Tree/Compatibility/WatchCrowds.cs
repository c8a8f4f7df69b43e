using System.ComponentModel;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

#pragma warning disable CA1822, IDE0060 // The signatures are those of a release.

/// <summary>An empty list of much-watched paths, for programs written against earlier releases.</summary>
[Obsolete(Retired)]
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class WatchCrowds
{
    internal const string Retired = "Members do not exchange watched paths. Use CoordStateMachine.WeightOf.";

    /// <summary>Always 0.</summary>
    public int Count => 0;

    /// <summary>Always false.</summary>
    public bool HasGrown => false;

    /// <summary>Whether an earlier release can have written a list of so many bytes.</summary>
    public static bool IsValidLength(int bytes) => bytes % 12 == 0 && bytes <= 4096 * 12;

    /// <summary>Writes nothing.</summary>
    public void WriteTo(JuteWriter output)
    {
    }

    /// <summary>Keeps nothing.</summary>
    public void ReadFrom(IEnumerable<byte[]> members)
    {
    }

    /// <summary>Always 0.</summary>
    public int EventsOf(CoordStateMachine machine, OpCode op, ReadOnlySpan<byte> body, int most) => 0;

    /// <summary>Always 0.</summary>
    public int EventsOfEnd(CoordStateMachine machine, long sessionId, int most) => 0;
}

/// <content>What programs written against earlier releases use.</content>
public sealed partial class WatchTable
{
    /// <summary>An empty list.</summary>
    [Obsolete(WatchCrowds.Retired)]
    [EditorBrowsable(EditorBrowsableState.Never)]
    public WatchCrowds Crowds => new();
}
