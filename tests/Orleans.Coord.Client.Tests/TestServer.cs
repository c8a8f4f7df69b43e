namespace Orleans.Coord.Client.Tests;

/// <summary>The server under test.</summary>
internal static class TestServer
{
    /// <summary>Connects to it, also on a machine that is so busy that this takes long.</summary>
    public static Task<CoordClient> ConnectAsync(string servers) => CoordClient.ConnectAsync(
        new CoordClientOptions { ConnectionString = servers, ConnectTimeout = Eventually.Patience });
}
