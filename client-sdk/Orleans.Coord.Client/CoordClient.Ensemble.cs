using System.Runtime.CompilerServices;

namespace Orleans.Coord.Client;

/// <content>The ensemble's configuration.</content>
public sealed partial class CoordClient
{
    /// <summary>The znode with the ensemble's configuration. The client's root does not apply to it.</summary>
    internal const string ConfigurationPath = "/zookeeper/config";

    private CoordClient Unrooted => new(_session, new Chroot("/"));

    /// <inheritdoc/>
    public async Task<CoordEnsemble> GetConfigAsync(CancellationToken cancellationToken = default) =>
        CoordEnsemble.Parse(await Unrooted.GetAsync(ConfigurationPath, cancellationToken).ConfigureAwait(false));

    /// <inheritdoc/>
    public async IAsyncEnumerable<CoordEnsemble> WatchConfigAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        await foreach (ZnodeData? data in
            Unrooted.WatchDataAsync(ConfigurationPath, cancellationToken).ConfigureAwait(false))
        {
            if (data is not null)
            {
                yield return CoordEnsemble.Parse(data);
            }
        }
    }

    /// <inheritdoc/>
    public Task<CoordEnsemble> ReconfigAsync(
        IEnumerable<string>? joining = null,
        IEnumerable<long>? leaving = null,
        long version = AnyVersion,
        CancellationToken cancellationToken = default) =>
        ReconfigAsync(new(Join(joining), Join(leaving), null, version), cancellationToken);

    /// <inheritdoc/>
    public Task<CoordEnsemble> ReplaceConfigAsync(
        IEnumerable<string> members, long version = AnyVersion, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(members);
        return ReconfigAsync(new(null, null, Join(members), version), cancellationToken);
    }

    /// <summary>Reads the text of the last committed configuration; for the command line.</summary>
    internal async Task<ReadOnlyMemory<byte>> ReadConfigurationAsync(CancellationToken cancellationToken) =>
        (await Unrooted.GetAsync(ConfigurationPath, ReadMode.Linearizable, cancellationToken)
            .ConfigureAwait(false)).Data;

    /// <summary>Asks this server to transfer leadership, or to end a session; for the command line.</summary>
    /// <exception cref="CoordException">The caller lacks permission, or the server does not support this.</exception>
    internal Task<T> SendAdminAsync<TOperation, T>(TOperation operation, CancellationToken cancellationToken)
        where TOperation : struct, IOperation<T> =>
        SendOrThrowAsync<TOperation, T>(operation, ConfigurationPath, cancellationToken);

    private static string? Join<T>(IEnumerable<T>? items) => items is null ? null : string.Join(',', items);

    private async Task<CoordEnsemble> ReconfigAsync(ReconfigOperation change, CancellationToken cancellationToken) =>
        CoordEnsemble.Parse(await SendOrThrowAsync<ReconfigOperation, ZnodeData>(
            change, ConfigurationPath, cancellationToken).ConfigureAwait(false));
}
