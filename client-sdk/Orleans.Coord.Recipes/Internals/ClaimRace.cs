using System.Text;

namespace Orleans.Coord.Recipes;

/// <summary>
/// Consumers in several sessions all want a queue's first free entry. If each tries one entry at a time, every round of
/// writes has one winner, however many consumers there are. So a consumer that keeps losing sends claims for the next
/// few entries together. Each also creates the same marker znode, so only the first that finds its entry free succeeds.
/// That keeps the queue's order, and all consumers get an entry in one round.
/// </summary>
/// <param name="entries">The parent of the entries.</param>
/// <param name="taken">The parent of the claims.</param>
internal sealed class ClaimRace(string entries, string taken)
{
    // Claims together cost one more round than a single one, so they begin after two losses in a row.
    private const int Fewest = 4;
    private const int Most = 32;

    private volatile int _width = 1;

    /// <summary>How many entries to try next. It follows the number of rivals.</summary>
    public int Width => _width is >= Fewest and var width ? width : 1;

    /// <summary>Notes how an attempt has ended.</summary>
    /// <param name="passed">How many entries others had before the one that it got; null if it got none.</param>
    public void Note(int? passed)
    {
        int width = _width;
        _width = passed is null ? Math.Min(Most, 2 * width) : passed < width / 2 ? width * 7 / 8 : width;
    }

    /// <summary>
    /// Reserves the first of these entries that is free; null if it got none. Like the writes of <see cref="OwnNode"/>,
    /// it ends only when the outcome is known.
    /// </summary>
    /// <param name="client">The consumer's session.</param>
    /// <param name="names">The entries, in order.</param>
    /// <param name="tried">Gets the names that the caller need not try again.</param>
    public async Task<Reservation?> TryReserveAsync(ICoordClient client, string[] names, HashSet<string> tried)
    {
        string marker = Paths.Join(taken, Paths.Unique());
        Task<TransactionOutcome>[] claims;
        using (new RequestBatch(client))
        {
            claims = Array.ConvertAll(names, name => client.CreateTransaction()
                .Create(marker, Encoding.UTF8.GetBytes(name), CreateMode.Ephemeral)
                .Check(Paths.Join(entries, name))
                .Create(Paths.Join(taken, name), default, CreateMode.Ephemeral)
                .TryCommitAsync(CancellationToken.None));
        }

        Task all = Task.WhenAll(claims);
        await all.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

        int passed = claims.TakeWhile(static claim => claim is
            { IsCompletedSuccessfully: true, Result.Code: CoordErrorCode.NoNode or CoordErrorCode.NodeExists }).Count();
        tried.UnionWith(names.Take(passed));
        if (passed == names.Length)
        {
            Note(passed: null);
            return null;
        }

        // The marker names the entry, also if the answer to its claim was lost.
        bool unsure = !all.IsCompletedSuccessfully;
        if (await OwnNode.ReadMadeAsync(client, marker, unsure).ConfigureAwait(false) is not { } made)
        {
            // A claim was refused, for instance because of a quota. A single one finds out why.
            _width = 1;
            return null;
        }

        Note(passed);
        tried.Add(made.GetText());
        return new(made.GetText(), Paths.Join(taken, made.GetText()), marker, made.Stat.Czxid);
    }

    /// <summary>A claim that does not count as an attempt yet, and its marker. Both have this czxid.</summary>
    internal sealed record Reservation(string Name, string Claim, string Marker, long Czxid)
    {
        /// <summary>Deletes both znodes, in the transaction that makes the real claim.</summary>
        public void EndIn(CoordTransaction claiming) => claiming.IfCreatedAt(Claim, Czxid).Delete(Claim).Delete(Marker);

        /// <summary>Deletes both znodes if they are still there.</summary>
        public Task UndoAsync(ICoordClient client) =>
            Task.WhenAll(OwnNode.DeleteAsync(client, Claim, Czxid), OwnNode.DeleteAsync(client, Marker));
    }
}
