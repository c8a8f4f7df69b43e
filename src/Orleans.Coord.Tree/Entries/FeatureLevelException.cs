namespace Orleans.Coord.Tree;

/// <summary>
/// The group has reached a feature level that this member does not know. The member stops, because it would apply
/// entries differently from the others. The message says which level it is, and what to do.
/// </summary>
public sealed class FeatureLevelException(string message) : Exception(message)
{
    /// <summary>Creates the exception for something with a level that this member does not apply.</summary>
    /// <param name="what">What has that level, as the beginning of a sentence.</param>
    /// <param name="level">Its level.</param>
    /// <param name="known">The highest level that this member applies.</param>
    public static FeatureLevelException Above(string what, byte level, byte known) => new(
        $"{what} has feature level {(int)level}, but this member is limited to level {(int)known}. It stops, so that "
        + "its state does not differ from the others'. Start it with the version that the other members run (and "
        + "without Coord:FeatureLevel, if that is set).");
}
