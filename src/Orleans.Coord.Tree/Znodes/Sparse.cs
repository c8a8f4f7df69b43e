namespace Orleans.Coord.Tree;

/// <summary>
/// Limits count the items of a collection, not its room. So a collection of one session or one path must shrink again.
/// Otherwise a client could fill and empty one after the other, and take any amount of memory.
/// </summary>
internal static class Sparse
{
    private const int SmallCapacity = 8;

    /// <summary>Whether a collection uses so little of its room that it must shrink.</summary>
    public static bool Is(int count, int capacity) => capacity > SmallCapacity && count < capacity / 4;
}
