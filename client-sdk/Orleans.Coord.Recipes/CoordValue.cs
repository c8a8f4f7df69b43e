namespace Orleans.Coord.Recipes;

/// <summary>
/// A shared value that many clients can change without losing a change. It is the data of one znode. The first write
/// creates the znode.
/// </summary>
/// <remarks>
/// If a connection breaks during a write and the server cannot tell what became of it, the write ends with
/// <see cref="OutcomeUnknownException"/>. Read before you try again.
/// </remarks>
public sealed class CoordValue : ICoordValue
{
    private readonly Sessions _sessions;

    /// <summary>Prepares a shared value. Sends nothing yet.</summary>
    /// <param name="client">The session to read and write with.</param>
    /// <param name="path">The znode that holds it.</param>
    public CoordValue(ICoordClient client, string path)
        : this(new Sessions(client), path)
    {
    }

    /// <summary>
    /// Like the other constructor, but uses the sessions of a data source. If one is lost, it uses the next.
    /// </summary>
    /// <param name="source">The sessions to use, one after the other.</param>
    /// <param name="path">The znode that holds it.</param>
    public CoordValue(CoordDataSource source, string path)
        : this(new Sessions(source), path)
    {
    }

    private CoordValue(Sessions sessions, string path)
    {
        Path = Paths.Checked(path);
        _sessions = sessions;
    }

    /// <summary>The znode that holds the value.</summary>
    public string Path { get; }

    /// <summary>Reads the value; null if there is none yet.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    public Task<ZnodeData?> GetAsync(CancellationToken cancellationToken = default) =>
        _sessions.RunAsync(Path, (client, token) => client.TryGetAsync(Path, token), cancellationToken);

    /// <summary>Writes the value, whatever it was.</summary>
    /// <param name="data">The new value.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <exception cref="OutcomeUnknownException">The connection was lost before the answer came.</exception>
    public async Task SetAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken = default)
    {
        while (true)
        {
            CoordResult<Stat> set = await _sessions.WriteAsync(
                Path, (client, token) => client.TrySetAsync(Path, data, token), cancellationToken)
                .ConfigureAwait(false);
            if (set.Succeeded || await TryCreateAsync(data, cancellationToken).ConfigureAwait(false))
            {
                return;
            }
        }
    }

    /// <summary>Writes the value if it has not changed since it was read. Returns false if it has.</summary>
    /// <param name="data">The new value.</param>
    /// <param name="expected">What was read; null if there was no value.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <exception cref="OutcomeUnknownException">The connection was lost before the answer came.</exception>
    public async Task<bool> TrySetAsync(
        ReadOnlyMemory<byte> data, ZnodeData? expected, CancellationToken cancellationToken = default)
    {
        if (expected is null)
        {
            return await TryCreateAsync(data, cancellationToken).ConfigureAwait(false);
        }

        CoordResult<Stat> set = await _sessions.WriteAsync(
            Path, (client, token) => client.TrySetUnchangedAsync(Path, data, expected.Stat, token), cancellationToken)
            .ConfigureAwait(false);
        return set.Succeeded;
    }

    /// <summary>
    /// Changes the value. Callers with the same client or data source take turns. Tries again whenever somebody else
    /// was faster.
    /// </summary>
    /// <param name="change">Makes the new value from the old one (null for none). It may run several times, on the
    /// caller's synchronization context or task scheduler.</param>
    /// <param name="cancellationToken">Stops waiting. The write may still happen.</param>
    /// <returns>The value written.</returns>
    /// <exception cref="OutcomeUnknownException">The connection was lost before the answer came.</exception>
    public async Task<ReadOnlyMemory<byte>> UpdateAsync(
        Func<ReadOnlyMemory<byte>?, ReadOnlyMemory<byte>> change, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(change);
        // Each has a write of its own, because the server may refuse one caller's data and accept another's.
        using ValueWriters writers = JoinWriters();
        await _sessions.RunAsync(Path, (_, token) => writers.Turn.WaitAsync(Timeout.Infinite, token), cancellationToken)
            .ConfigureAwait(true);
        try
        {
            while (true)
            {
                ZnodeData? old = await GetAsync(cancellationToken).ConfigureAwait(true);
                ReadOnlyMemory<byte> data = change(old?.Data);
                if (await TrySetAsync(data, old, cancellationToken).ConfigureAwait(true))
                {
                    return data;
                }
            }
        }
        finally
        {
            writers.Turn.Release();
        }
    }

    /// <summary>
    /// Streams the value (null if there is none): first the current one, then each new one. A slow consumer may miss
    /// values in between, but always gets the last one.
    /// </summary>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public IAsyncEnumerable<ZnodeData?> WatchAsync(CancellationToken cancellationToken = default) =>
        _sessions.StreamAsync(client => client.WatchDataAsync(Path, cancellationToken), cancellationToken);

    internal ValueWriters JoinWriters() => ValueWriters.Join(_sessions.Owner, Path);

    /// <summary>Creates the znode, and its parents if they are missing. Returns false if it exists.</summary>
    internal static async Task<bool> TryCreateAsync(
        ICoordClient client, string path, ReadOnlyMemory<byte> data, CancellationToken cancellationToken)
    {
        while (true)
        {
            CoordResult<CreatedZnode> made =
                await client.TryCreateAsync(path, data, cancellationToken: cancellationToken).ConfigureAwait(false);
            if (made.Code != CoordErrorCode.NoNode)
            {
                return made.Succeeded;
            }

            await client.EnsureAsync(Paths.ParentOf(path), cancellationToken).ConfigureAwait(false);
        }
    }

    private Task<bool> TryCreateAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken) =>
        _sessions.WriteAsync(Path, (client, token) => TryCreateAsync(client, Path, data, token), cancellationToken);
}
