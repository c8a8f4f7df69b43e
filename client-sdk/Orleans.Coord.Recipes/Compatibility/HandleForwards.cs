using System.ComponentModel;

namespace Orleans.Coord.Recipes;

/// <summary>The former names of the handles' methods.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class HandleForwards
{
    [Obsolete("Use CreateGuardedTransaction."), EditorBrowsable(EditorBrowsableState.Never)]
    public static CoordTransaction GuardedTransaction(this CoordHandle handle) => handle.CreateGuardedTransaction();

    [Obsolete("Use CreateGuardedTransaction."), EditorBrowsable(EditorBrowsableState.Never)]
    public static CoordTransaction GuardedTransaction(this CoordMultiHandle handle) =>
        handle.CreateGuardedTransaction();
}
