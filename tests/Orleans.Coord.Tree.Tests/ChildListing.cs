namespace Orleans.Coord.Tree.Tests;

internal static class ChildListing
{
    /// <summary>How many places a pass over all children looks at.</summary>
    public static int PlaceCount(this ChildTable table) => Enumerable.Range(0, table.Places)
        .Select(place => table[place]).Distinct()
        .Sum(bucket => Enumerable.Range(0, bucket.Parts).Sum(part => bucket.Part(part).Length));
}
