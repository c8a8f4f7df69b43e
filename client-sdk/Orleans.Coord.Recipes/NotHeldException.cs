namespace Orleans.Coord.Recipes;

/// <summary>
/// A fenced transaction was refused, because its lock, leadership, lease or run was lost or released. Trying again
/// with the same handle cannot succeed.
/// </summary>
public sealed class NotHeldException : CoordException
{
    /// <summary>Creates an exception. Meant for tests of programs that use the recipes.</summary>
    /// <param name="path">The lock's path.</param>
    /// <param name="inner">Its cause; null for none.</param>
    public NotHeldException(string path, Exception? inner = null)
        : base(CoordErrorCode.NoNode, path, $"{path} is no longer held, so the transaction was refused", inner)
    {
    }
}
