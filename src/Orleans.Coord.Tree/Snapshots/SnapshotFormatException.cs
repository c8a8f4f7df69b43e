namespace Orleans.Coord.Tree;

/// <summary>A snapshot is not valid. The message says what is wrong with it.</summary>
public sealed class SnapshotFormatException : FormatException
{
    /// <summary>Creates an exception without a text.</summary>
    public SnapshotFormatException()
    {
    }

    /// <summary>Creates an exception that says what is wrong.</summary>
    public SnapshotFormatException(string message)
        : base(message)
    {
    }
}
