using System.Runtime.CompilerServices;

namespace Orleans.Coord.Recipes;

/// <summary>
/// Paths under which a client has lately created a znode, so that they most likely exist. It is only a hint: a path may
/// have been deleted since, and a newer one may take its slot.
/// </summary>
internal static class KnownParents
{
    private const int Slots = 1024;

    private static readonly ConditionalWeakTable<ICoordClient, string?[]> Tables = new();

    /// <summary>Notes a path. Returns false if it was noted already.</summary>
    public static bool TryAdd(ICoordClient client, string path)
    {
        string?[] slots = Tables.GetValue(client, static _ => new string?[Slots]);
        int slot = (int)((uint)StringComparer.Ordinal.GetHashCode(path) % Slots);
        return Interlocked.Exchange(ref slots[slot], path) != path;
    }
}
