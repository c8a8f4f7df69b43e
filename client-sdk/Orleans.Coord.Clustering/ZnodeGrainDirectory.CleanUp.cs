using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Client;

namespace Orleans.Coord.Clustering;

// Removes the entries of dead silos.
internal sealed partial class ZnodeGrainDirectory
{
    // The number of grains that are removed at once.
    private const int Batch = 64;

    private readonly ILogger _log =
        (clients.LoggerFactory ?? NullLoggerFactory.Instance).CreateLogger<ZnodeGrainDirectory>();

    /// <summary>
    /// Removes the entries of dead silos, however long that takes. It never throws, because Orleans would never call
    /// it again. If it leaves something behind, that is replaced when its grain is called.
    /// </summary>
    public async Task UnregisterSilos(List<SiloAddress> siloAddresses)
    {
        foreach (SiloAddress silo in siloAddresses)
        {
            string list = ListOf(silo);
            string[] buckets = [];
            await CleanAsync(list, async (client, limit) =>
                buckets = [.. await NamesAsync(client, list, limit).ConfigureAwait(false)]).ConfigureAwait(false);

            // Every silo that notices a death does this at the same time. In different orders they share the work.
            Random.Shared.Shuffle(buckets);
            foreach (string bucket in buckets)
            {
                await CleanAsync($"{list}/{bucket}", (client, limit) => RemoveBucketAsync(client, silo, bucket, limit))
                    .ConfigureAwait(false);
            }

            await CleanAsync(list, (client, limit) => client.TryDeleteAsync(list, cancellationToken: limit))
                .ConfigureAwait(false);
        }
    }

    // Repeats a step until it is done, or has failed for a reason that waiting does not cure.
    private async Task CleanAsync(string path, Func<CoordClient, CancellationToken, Task> step)
    {
        while (true)
        {
            try
            {
                await _sessions.RepeatAsync(async (client, limit) =>
                {
                    await step(client, limit).ConfigureAwait(false);
                    return (true, true);
                }).ConfigureAwait(false);
                return;
            }
            catch (TimeoutException)
            {
                LogSlow(_log, path);
            }
            catch (ObjectDisposedException)
            {
                // This silo has stopped.
                return;
            }
            catch (Exception e)
            {
                LogLeft(_log, path, e);
                return;
            }
        }
    }

    private async Task RemoveBucketAsync(
        CoordClient client, SiloAddress silo, string bucket, CancellationToken cancellationToken)
    {
        string folder = $"{ListOf(silo)}/{bucket}";
        IReadOnlyList<string> names = await NamesAsync(client, folder, cancellationToken).ConfigureAwait(false);
        foreach (string[] some in names.Chunk(Batch))
        {
            await Task.WhenAll(some.Select(name => RemoveAsync(client, silo, bucket, name, cancellationToken)))
                .ConfigureAwait(false);
        }

        await client.TryDeleteAsync(folder, cancellationToken: cancellationToken).ConfigureAwait(false);
    }

    private async Task RemoveAsync(
        CoordClient client, SiloAddress silo, string bucket, string name, CancellationToken cancellationToken)
    {
        string path = $"{root}/grains/{bucket}/{GrainNames.OwnerOf(name)}";
        string listed = $"{ListOf(silo)}/{bucket}/{name}";
        while (await ReadAsync(client, path, cancellationToken).ConfigureAwait(false) is { } found
            && found.ListedPath == listed)
        {
            if (await TryRemoveAsync(client, found, cancellationToken).ConfigureAwait(false))
            {
                return;
            }
        }

        // Another silo was faster, or an operator has deleted only the entry.
        await client.TryDeleteAsync(listed, cancellationToken: cancellationToken).ConfigureAwait(false);
    }

    private static async Task<IReadOnlyList<string>> NamesAsync(
        CoordClient client, string path, CancellationToken cancellationToken)
    {
        ZnodeChildren? children = await client.TryGetChildrenAsync(path, ReadMode.Linearizable, cancellationToken)
            .ConfigureAwait(false);
        return children?.Names ?? [];
    }

    [LoggerMessage(645, LogLevel.Warning,
        "Removing a dead silo's grains from {Path} takes long. This silo keeps trying")]
    private static partial void LogSlow(ILogger logger, string path);

    [LoggerMessage(646, LogLevel.Warning,
        "Could not remove a dead silo's grains from {Path}. Each is replaced when it is called again")]
    private static partial void LogLeft(ILogger logger, string path, Exception error);
}
