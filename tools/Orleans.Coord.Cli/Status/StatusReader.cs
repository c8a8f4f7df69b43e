using System.Diagnostics;

namespace Orleans.Coord.Cli;

/// <summary>
/// Asks all servers in parallel. If a server allows no four-letter words, this opens a session instead.
/// </summary>
internal static class StatusReader
{
    /// <summary>
    /// The state of each server, in the order of the settings. A silo without a member of a namespace answers for
    /// another silo's, so it is left out: that member would count twice, and might seem to be a second leader.
    /// </summary>
    public static async Task<ServerStatus[]> ReadAsync(ConnectionSettings settings, CancellationToken cancellation)
    {
        ServerStatus[] all =
            await Task.WhenAll(settings.Servers.Select(server => ReadOneAsync(settings, server, cancellation)));
        ServerStatus? standIn = Array.Exists(all, static one => one.Report is { IsCarried: false })
            ? null
            : Array.Find(all, static one => one.Report is { IsCarried: true });
        return Array.FindAll(all, one => one.Report is not { IsCarried: true } || ReferenceEquals(one, standIn));
    }

    private static async Task<ServerStatus> ReadOneAsync(
        ConnectionSettings settings, ServerAddress server, CancellationToken cancellation)
    {
        ServerStatus status = await ServerStatus.ReadAsync(settings, server, cancellation);
        if (!status.IsSilent)
        {
            return status;
        }

        long start = Stopwatch.GetTimestamp();
        await using var link = new Link(settings with { Servers = [server] });
        try
        {
            CoordClient client = await link.OpenAsync(cancellation);
            return status with { Zxid = client.LastZxid, RoundTrip = Stopwatch.GetElapsedTime(start) };
        }
        catch (CliException)
        {
            return status with
            {
                Problem = "accepts connections but starts no session",
                Remedy = settings.Tls is null
                    ? "It may require TLS (--ca, --cert and --key), or have no quorum. Its log says which."
                    : "It may have no TLS on that port, or no quorum. Its log says which.",
            };
        }
    }
}
