using System.Runtime.CompilerServices;

[assembly: InternalsVisibleTo("Orleans.Coord.Cli")]
[assembly: InternalsVisibleTo("Orleans.Coord.Migration")]
[assembly: InternalsVisibleTo("Orleans.Coord.Runtime")]
[assembly: InternalsVisibleTo("Orleans.Coord.Server")]
[assembly: InternalsVisibleTo("Orleans.Coord.Wal")]

namespace Orleans.Coord.Tree;

/// <summary>
/// An id has one byte, so it must be able to return. Its <i>tenure</i> tells its holders apart: 0 for the first, and
/// higher for each later one. A member is an id and a tenure, and that pair never returns. The member's <i>number</i>
/// is both in one: 4 is the first holder of id 4, and 259 the next.
/// </summary>
internal static class Tenures
{
    // A tenure has two bytes.
    private const int MaxNumber = byte.MaxValue * (ushort.MaxValue + 1);

    // Incarnations are drawn odd, so no first holder's ends like this.
    private const ushort Marker = 0x7E4E;

    /// <summary>Whether a number is that of a later holder.</summary>
    public static bool IsLater(long number) => number is > byte.MaxValue and <= MaxNumber;

    /// <summary>The id in a number.</summary>
    public static ReplicaId IdOf(long number) => new((byte)(((number - 1) % byte.MaxValue) + 1));

    /// <summary>The tenure in a number.</summary>
    public static ushort Of(long number) => (ushort)((number - 1) / byte.MaxValue);

    /// <summary>The number of a member.</summary>
    public static int NumberOf(ReplicaId id, ushort tenure) => id.Value + (tenure * byte.MaxValue);

    /// <summary>The first number from some number on whose id is free; null if there is none.</summary>
    public static int? FirstFree(int from, Func<ReplicaId, bool> isTaken) => Enumerable.Range(from, byte.MaxValue)
        .Where(number => number <= MaxNumber && !isTaken(IdOf(number))).Cast<int?>().FirstOrDefault();

    /// <summary>The incarnation that a member shows to the others. Each kind of link carries one.</summary>
    public static ulong Mark(ulong incarnation, ushort tenure) =>
        tenure == 0 ? incarnation : (incarnation & ~(ulong)uint.MaxValue) | ((ulong)tenure << 16) | Marker;

    /// <summary>The tenure of the member that shows an incarnation.</summary>
    public static ushort Shown(ulong incarnation) =>
        (ushort)incarnation == Marker ? (ushort)(incarnation >> 16) : (ushort)0;
}
