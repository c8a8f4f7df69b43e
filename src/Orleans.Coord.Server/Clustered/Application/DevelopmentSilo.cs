using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// A cluster of one silo on the loopback. It is an ordinary member with a key that it makes itself, so that an
/// application meets the same code on a developer's machine as in production.
/// </summary>
internal sealed partial class DevelopmentSilo
{
    private readonly string _folder = Path.GetFullPath("coord-data");

    // The usual port lets other programs find it. Nothing depends on it, so a second application takes another.
    private readonly string _address = HostPort.Format("127.0.0.1", FreePorts.Prefer(ClusterList.DefaultPort));

    private string KeyFile => Path.Combine(_folder, "ensemble.key");

    /// <exception cref="CoordServerException">The folder cannot be written.</exception>
    public void Configure(CoordClusterOptions options)
    {
        try
        {
            OwnKey.In(_folder);
            // The folder usually lies in a project's sources.
            File.WriteAllText(Path.Combine(_folder, ".gitignore"), "*\n");
        }
        catch (Exception e) when (e is StartupException or IOException or UnauthorizedAccessException)
        {
            throw new CoordServerException(
                $"UseCoordCluster() keeps its data in {_folder}, but cannot write there: "
                + $"{e.GetBaseException().Message} Start the application in another directory, or give "
                + "UseCoordCluster members, a key and a data directory.", e);
        }

        (options.Members, options.KeyFile, options.DataDirectory) = (_address, KeyFile, Path.Combine(_folder, "data"));
        options.Settings[nameof(CoordSettings.NamespaceMemoryBytes)] = $"{256 << 20}";
    }

    /// <summary>Names the folder, before anything listens.</summary>
    /// <exception cref="CoordServerException">The application has opened Orleans' ports to a network.</exception>
    public Task StartAsync(IServiceProvider services, ILogger logger)
    {
        EndpointOptions own = services.GetRequiredService<IOptions<EndpointOptions>>().Value;
        IPAddress?[] addresses =
            [own.AdvertisedIPAddress, own.SiloListeningEndpoint?.Address, own.GatewayListeningEndpoint?.Address];
        if (Array.Find(addresses, static one => one is not null && !IPAddress.IsLoopback(one)) is { } open)
        {
            throw new CoordServerException(
                "UseCoordCluster() without arguments runs one silo on the loopback, but Orleans' EndpointOptions name "
                + $"{open}. For a network, create a key with `coord key new ensemble.key`, and call "
                + "UseCoordCluster(members, keyFile, dataDirectory).");
        }

        Runs(logger, _folder, _address, KeyFile);
        return Task.CompletedTask;
    }

    /// <summary>
    /// A debugger kills its program. Orleans would call that silo for seconds, and log each failure with its stack.
    /// </summary>
    public static Task EndFormerSiloAsync(IServiceProvider services) =>
        services.GetRequiredService<LivenessTable>().DeclareEndedAsync(CancellationToken.None);

    [LoggerMessage(
        1162, LogLevel.Information,
        "This silo is a cluster of one, for development. Its data are in {Folder}; delete that folder to begin anew. "
        + "Orleans clients on this machine connect to {Address} with the key {KeyFile}")]
    private static partial void Runs(ILogger logger, string folder, string address, string keyFile);
}
