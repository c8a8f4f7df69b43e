namespace Orleans.Coord.Tree;

/// <summary>A snapshot is not valid. The message says what is wrong with it.</summary>
public sealed class SnapshotFormatException(string message) : FormatException(message);
