namespace Orleans.Coord.Testing;

/// <summary>Clients that wait as long as a busy machine needs.</summary>
public static class PatientClient
{
    public static Task<CoordClient> ConnectAsync(string servers)
    {
        var options = new CoordClientOptions { ConnectionString = servers };
        Configure(options);
        return CoordClient.ConnectAsync(options);
    }

    public static void Configure(CoordClientOptions options) =>
        options.ConnectTimeout = options.OperationTimeout = Eventually.Patience;
}
