namespace Orleans.Coord.Recipes;

/// <summary>
/// Numbers that are never used twice. Each is higher than all before it, with gaps. Each takes one write, however many
/// callers ask at the same time: the number is the zxid of that write.
/// </summary>
public sealed class CoordSequence : ICoordSequence
{
    private readonly Sessions _sessions;

    /// <summary>Prepares a sequence. Sends nothing yet.</summary>
    /// <param name="client">The session to write with.</param>
    /// <param name="path">The znode that is written; created if it is missing.</param>
    public CoordSequence(ICoordClient client, string path)
        : this(new Sessions(client), path)
    {
    }

    /// <summary>
    /// Like the other constructor, but uses the sessions of a data source. If one is lost, it uses the next.
    /// </summary>
    /// <param name="source">The sessions to use, one after the other.</param>
    /// <param name="path">The znode that is written; created if it is missing.</param>
    public CoordSequence(CoordDataSource source, string path)
        : this(new Sessions(source), path)
    {
    }

    private CoordSequence(Sessions sessions, string path)
    {
        Path = Paths.Checked(path);
        _sessions = sessions;
    }

    /// <summary>The znode that is written.</summary>
    public string Path { get; }

    /// <summary>Takes the next number. If a connection is lost, a number may be skipped.</summary>
    /// <param name="cancellationToken">Cancels the call. Nobody ever gets the number.</param>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public Task<long> NextAsync(CancellationToken cancellationToken = default) =>
        // Whether a write without an answer has happened or not, nobody has got its number.
        _sessions.RunAsync(
            Path, (client, token) => client.InsistAsync(() => NextAsync(client, token)), cancellationToken);

    private async Task<long> NextAsync(ICoordClient client, CancellationToken cancellationToken)
    {
        while (true)
        {
            CoordResult<Stat> set = await client.TrySetAsync(Path, default, cancellationToken).ConfigureAwait(false);
            if (set.Succeeded)
            {
                return set.Value.Mzxid;
            }

            await client.EnsurePathAsync(Path, cancellationToken).ConfigureAwait(false);
        }
    }
}
