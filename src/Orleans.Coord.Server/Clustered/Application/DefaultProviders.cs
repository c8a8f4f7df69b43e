using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Client;
using Orleans.Storage;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Gives an application's silo grain storage, reminders and a grain directory in a tree, unless it has its own.
/// </summary>
/// <param name="connect">Makes a client's options lead to the tree.</param>
internal sealed partial class DefaultProviders(Action<CoordClientOptions> connect)
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(10);

    // A provider asks for its session when it is created. So these also notice one that the application has wrapped.
    private volatile bool _hasStates;
    private volatile bool _hasReminders;

    public void AddTo(ISiloBuilder silo, CoordClusterProviders wanted)
    {
        IServiceCollection services = silo.Services;
        if (wanted.HasFlag(CoordClusterProviders.Reminders))
        {
            silo.AddReminders();
        }

        int before = services.Count;
        if (wanted.HasFlag(CoordClusterProviders.Reminders))
        {
            silo.UseCoordReminderService(connect + (_ => _hasReminders = true));
        }

        if (wanted.HasFlag(CoordClusterProviders.GrainStorage))
        {
            silo.AddCoordGrainStorageAsDefault(connect + (_ => _hasStates = true));
        }

        if (wanted.HasFlag(CoordClusterProviders.GrainDirectory))
        {
            silo.UseCoordGrainDirectoryAsDefault(connect);
        }

        // The last registration of a service wins, so ours go first. Orleans has added a participant that finds the
        // directory by its name. Ours needs none, and the application's would be started twice.
        for (int added = services.Count - before; added > 0; added--)
        {
            ServiceDescriptor ours = services[^1];
            services.RemoveAt(services.Count - 1);
            if (ours.ServiceType != typeof(ILifecycleParticipant<ISiloLifecycle>))
            {
                services.Insert(0, ours);
            }
        }
    }

    /// <summary>Warns if the tree has states or reminders that this silo's grains will not see.</summary>
    /// <param name="services">The silo's services.</param>
    /// <param name="root">The path that the sessions see as <c>/</c>.</param>
    /// <param name="logger">Gets the warnings.</param>
    public async Task WarnOfUnusedDataAsync(IServiceProvider services, string root, ILogger logger)
    {
        _ = (services.GetService<IGrainStorage>(), services.GetService<IReminderTable>());
        if (_hasStates && _hasReminders)
        {
            return;
        }

        string service = $"/orleans/{services.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId}";
        var options = new CoordClientOptions { ConnectTimeout = _timeout, OperationTimeout = _timeout };
        connect(options);
        try
        {
            await using CoordClient client = await CoordClient.ConnectAsync(options);
            (bool IsUsed, string What, string Path)[] kinds =
            [
                (_hasStates, "grain states", $"{service}/storage/Default"),
                (_hasReminders, "reminders", $"{service}/reminders"),
            ];
            foreach ((bool isUsed, string what, string path) in kinds)
            {
                // The children are folders, which stay when they are empty.
                if (!isUsed && await client.ExistsAsync(path, ReadMode.Linearizable) is { } folder
                    && await client.CountDescendantsAsync(path) - folder.NumChildren is > 0 and int count)
                {
                    Unused(logger, count, what, root + path);
                }
            }
        }
        catch (CoordException e)
        {
            Unchecked(logger, e);
        }
    }

    [LoggerMessage(
        1160, LogLevel.Warning,
        "The tree has {Count} {What} in {Path} that this silo does not use: the application has a provider of its "
        + "own, or CoordClusterOptions.Providers leaves ours out. To use them again, undo that. Otherwise delete that "
        + "path. See docs/UPGRADING.md")]
    private static partial void Unused(ILogger logger, int count, string what, string path);

    [LoggerMessage(
        1161, LogLevel.Warning,
        "Could not check whether the tree has grain states or reminders that this silo does not use. The next start "
        + "checks again")]
    private static partial void Unchecked(ILogger logger, Exception error);
}
