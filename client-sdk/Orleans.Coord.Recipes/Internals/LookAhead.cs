namespace Orleans.Coord.Recipes;

/// <summary>
/// Finds out who is before a contender, and watches them. Orleans.Coord does both in one request. With ZooKeeper, the
/// session lists the whole line for all of its waiters, and then each reads the znodes that it wants to watch.
/// </summary>
/// <param name="client">The contender's session.</param>
/// <param name="path">The lock's znode.</param>
/// <param name="serverKnowsNames">Whether the server's rule knows all names of the lock's layout.</param>
internal sealed class LookAhead(ICoordClient client, string path, bool serverKnowsNames)
{
    /// <summary>Returns null if the contender is not in the line.</summary>
    /// <param name="name">The contender's name, or a beginning that no other has.</param>
    /// <param name="wait">Whether to watch. If not, only <see cref="PlaceInLine.Ahead"/> is set.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<PlaceInLine?> AskAsync(string name, bool wait, CancellationToken cancellationToken)
    {
        if (serverKnowsNames && client is CoordClient { HasLockTurns: true } own)
        {
            CoordResult<PlaceInLine> turn = await client.InsistAsync(
                () => own.TryGetTurnAsync(path, name, wait, cancellationToken)).ConfigureAwait(false);
            switch (turn.Code)
            {
                case CoordErrorCode.Ok or CoordErrorCode.NoNode:
                    return turn.Value;
                case CoordErrorCode.BadArguments or CoordErrorCode.Unimplemented:
                    // The line is very long, or the session has moved to an older server.
                    break;
                default:
                    throw CoordException.For(turn.Code, path);
            }
        }

        while (true)
        {
            List<Contender> line =
                await SharedRead<List<Contender>>.ReadAsync(client, path, ListAsync, cancellationToken)
                    .ConfigureAwait(false);
            if (line.Find(other => other.Name.StartsWith(name, StringComparison.Ordinal))
                is not { Name: { } found } self)
            {
                return null;
            }

            self.TryFindBlockers(line, out string? last, out string? lastButOne);
            if (last is null || !wait)
            {
                return new(last is null ? 0 : 1, default);
            }

            if (await WatchAsync((found, last, lastButOne), cancellationToken).ConfigureAwait(false) is { } place)
            {
                return place;
            }
        }
    }

    private async Task<List<Contender>> ListAsync() =>
        Contender.AllOf((await client.ListAsync(path, CancellationToken.None).ConfigureAwait(false))?.Names ?? []);

    // Returns null if one of them is gone by now.
    private async Task<PlaceInLine?> WatchAsync(
        (string Own, string Last, string? LastButOne) names, CancellationToken cancellationToken)
    {
        // A read sets a watch only if the znode exists. That is enough, because a line uses no name twice.
        Task<Watched<Stat>?> mine = WatchAsync(names.Own);
        Task<Watched<Stat>?> nearest = WatchAsync(names.Last);
        await Task.WhenAll(mine, nearest).ConfigureAwait(false);
        if (await mine.ConfigureAwait(false) is not { } own || await nearest.ConfigureAwait(false) is not { } last)
        {
            return null;
        }

        if (names.LastButOne is null || last.Value.EphemeralOwner == client.SessionId)
        {
            return new(names.LastButOne is null ? 1 : 2, own, last);
        }

        return await WatchAsync(names.LastButOne).ConfigureAwait(false) is { } next ? new(2, own, last, next) : null;

        async Task<Watched<Stat>?> WatchAsync(string name) =>
            await client.ReadAndWatchAsync(Paths.Join(path, name), cancellationToken).ConfigureAwait(false)
                is { } found
                ? new(found.Value.Stat, found.Changed)
                : null;
    }
}
