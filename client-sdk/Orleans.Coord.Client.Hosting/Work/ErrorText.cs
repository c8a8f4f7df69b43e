namespace Orleans.Coord.Client.Hosting;

/// <summary>Describes exceptions for the statuses in the tree.</summary>
internal static class ErrorText
{
    private const int MaxLength = 500;
    private const string Separator = " ---> ";

    /// <summary>
    /// The types and messages of an exception and its inner ones. The innermost is often the only one that names the
    /// cause, so each gets its share of the room.
    /// </summary>
    public static string Of(Exception error)
    {
        List<string> chain = [];
        for (Exception? one = error; one is not null; one = one.InnerException)
        {
            chain.Add($"{one.GetType().Name}: {one.Message}");
        }

        chain = chain.Count > 4 ? [.. chain[..2], .. chain[^2..]] : chain;
        int room = MaxLength - (Separator.Length * (chain.Count - 1));
        int share = chain.Sum(static text => text.Length) > room ? room / chain.Count : room;
        return string.Join(Separator, chain.Select(text => text.Length > share ? text[..share] : text));
    }

    /// <summary>The error, unless it only says that no server answers. The client's health shows that.</summary>
    public static Exception? RefusalIn(Exception? error) =>
        error is SessionLostException or ObjectDisposedException or TimeoutException or OperationCanceledException
            or CoordException { Code: CoordErrorCode.ConnectionLoss or CoordErrorCode.OperationTimeout }
            ? null
            : error;
}
