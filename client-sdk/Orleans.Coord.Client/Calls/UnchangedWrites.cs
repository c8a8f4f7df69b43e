using Orleans.Coord.Jute;

namespace Orleans.Coord.Client;

/// <summary>
/// Compare-and-set by a stat that was read. A znode that was deleted and created again counts its versions from 0
/// again, so these compare its czxid too. They return the same codes as the calls that take a version.
/// </summary>
internal static class UnchangedWrites
{
    public static async Task<CoordResult<Stat>> TrySetUnchangedAsync(
        this ICoordClient client, string path, ReadOnlyMemory<byte> data, Stat read,
        CancellationToken cancellationToken = default)
    {
        if (client is not CoordClient)
        {
            return await client.TrySetAsync(path, data, read.Version, cancellationToken).ConfigureAwait(false);
        }

        TransactionOutcome outcome = await client.CreateTransaction().IfCreatedAt(path, read.Czxid)
            .Set(path, data, read.Version).TryCommitAsync(cancellationToken).ConfigureAwait(false);
        return new(Expected(outcome.Code, path), outcome.Results is [SetResult set] ? set.Stat : default);
    }

    public static async Task<CoordResult> TryDeleteUnchangedAsync(
        this ICoordClient client, string path, Stat read, CancellationToken cancellationToken = default)
    {
        if (client is not CoordClient)
        {
            return await client.TryDeleteAsync(path, read.Version, cancellationToken).ConfigureAwait(false);
        }

        TransactionOutcome outcome = await client.CreateTransaction().IfCreatedAt(path, read.Czxid)
            .Delete(path, read.Version).TryCommitAsync(cancellationToken).ConfigureAwait(false);
        return new(Expected(outcome.Code, path));
    }

    /// <summary>Deletes the znode of a stat, whatever its data is by now, but no later one of that name.</summary>
    public static Task<CoordResult> TryDeleteSameAsync(
        this ICoordClient client, string path, Stat read, CancellationToken cancellationToken = default) =>
        client.TryDeleteUnchangedAsync(path, read with { Version = CoordClient.AnyVersion }, cancellationToken);

    private static CoordErrorCode Expected(CoordErrorCode code, string path) =>
        ErrorCodes.IsError(code) ? throw CoordException.For(code, path) : code;
}
