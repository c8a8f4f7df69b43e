using System.ComponentModel;

namespace Orleans.Coord.Client;

/// <summary>The former names of the client's methods.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class ClientForwards
{
    [Obsolete("Use CreateTransaction."), EditorBrowsable(EditorBrowsableState.Never)]
    public static CoordTransaction Transaction(this CoordClient client) => client.CreateTransaction();

    [Obsolete("Use CreateMultiRead."), EditorBrowsable(EditorBrowsableState.Never)]
    public static CoordMultiRead MultiRead(this CoordClient client) => client.CreateMultiRead();
}
