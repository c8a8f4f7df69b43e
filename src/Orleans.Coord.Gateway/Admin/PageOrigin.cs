namespace Orleans.Coord.Gateway;

/// <summary>Distinguishes requests of our own page from requests that other sites make a browser send.</summary>
internal static class PageOrigin
{
    /// <summary>Whether a request comes from the server's own page, or from no page at all.</summary>
    /// <param name="self">The server as the browser names it, <c>http://HOST:PORT</c>.</param>
    /// <param name="origin">The header <c>Origin</c>; empty if there is none.</param>
    /// <param name="site">The header <c>Sec-Fetch-Site</c>; empty if there is none.</param>
    public static bool IsOwn(string self, string origin, string site) =>
        // No page can set Sec-Fetch-Site. It also holds behind a proxy, which changes the scheme or the host.
        site == "same-origin" || ((origin.Length == 0 || origin == self) && site is "" or "none");
}
