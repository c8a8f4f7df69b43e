using System.Globalization;

namespace Orleans.Coord.Clustering;

/// <summary>Names of znodes that belong to grains.</summary>
internal static class GrainNames
{
    // Escaped names never contain it.
    private const char Separator = ',';

    /// <summary>
    /// The grain's folder. There are 256, so that listings stay small. The hash is the same in every process.
    /// </summary>
    public static string BucketOf(GrainId grain) =>
        ((byte)grain.GetUniformHashCode()).ToString("x2", CultureInfo.InvariantCulture);

    /// <summary>The name of the grain's own znode.</summary>
    public static string NameOf(GrainId grain) => Uri.EscapeDataString(grain.ToString());

    /// <summary>The name of a znode for one of several things that the grain has.</summary>
    public static string NameOf(GrainId grain, string thing) => PrefixOf(grain) + Uri.EscapeDataString(thing);

    /// <summary>The part of a znode's name that names the grain.</summary>
    public static string OwnerOf(string name) => name.Split(Separator)[0];

    /// <summary>The beginning of the names of everything that the grain has.</summary>
    public static string PrefixOf(GrainId grain) => NameOf(grain) + Separator;
}
