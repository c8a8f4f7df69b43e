using System.Globalization;
using System.Text;

namespace Orleans.Coord.Cli;

/// <summary>
/// The counter from which a copied parent must go on numbering its children. Otherwise new entries of a queue would
/// sort before the old ones. No request sets a counter, so the copy creates and deletes a child until it is reached.
/// </summary>
/// <param name="Below">The parent's path below the root of the subtree.</param>
/// <param name="Children">How many children are copied. Each raises the counter by one.</param>
/// <param name="Next">The number that the next child must get.</param>
internal readonly record struct SequenceCounter(string Below, long Children, long Next)
{
    private const int Digits = 10;
    private const int MostSteps = 10_000_000;
    private const int StepsPerTransaction = 1000;
    private const int BytesPerTransaction = 500_000;
    private const string Child = "/.coord-counter";

    /// <summary>How many children must come and go.</summary>
    public long Steps => Next - Children;

    /// <summary>The counters of a dump, which shows them only by its names.</summary>
    /// <remarks>Ten digits without a leading zero are more likely a time or an id than a server's number.</remarks>
    public static List<SequenceCounter> Of(IEnumerable<DumpedZnode> znodes) => ByNames(znodes, most: 999_999_999);

    /// <summary>The counters of a subtree that the servers still have.</summary>
    public static async Task<List<SequenceCounter>> ReadAsync(
        CommandContext context, string root, IEnumerable<DumpedZnode> znodes)
    {
        var counters = new List<SequenceCounter>();
        foreach (SequenceCounter named in ByNames(znodes, int.MaxValue))
        {
            long next = NextOf(await context.AskAsync(
                (client, limit) => client.ExistsAsync(Znodes.Under(root, named.Below), limit)));
            // If the counter is behind the names, the server did not make them.
            if (next >= named.Next)
            {
                counters.Add(named with { Next = next });
            }
        }

        return counters;
    }

    /// <exception cref="CliException">Raising the counters would take too long.</exception>
    public static void Check(string root, List<SequenceCounter> counters)
    {
        if (counters.Sum(static counter => counter.Steps) > MostSteps)
        {
            SequenceCounter highest = counters.MaxBy(static counter => counter.Steps);
            throw new CliException(
                $"{Znodes.Under(root, highest.Below)} would have sequential children up to {highest.Next - 1:N0}, and "
                + "its counter cannot be raised that far. New children would sort before the old ones. Nothing was "
                + "written. Empty the queue first, or restore a snapshot. If the order does not matter, add "
                + "--no-counters.");
        }
    }

    /// <summary>The size of one step in a transaction.</summary>
    public long BytesPerStep(string root) => (2L * Encoding.UTF8.GetByteCount(root + Below + Child)) + 80;

    /// <summary>Adds steps to a transaction, so that nobody ever sees their child.</summary>
    public void Raise(CoordTransaction transaction, string root, long steps)
    {
        string child = Znodes.Under(root, Below + Child);
        for (long step = 0; step < steps; step++)
        {
            transaction.Create(child).Delete(child);
        }
    }

    /// <summary>Raises the counter of a copy that is written. It goes on where an earlier call has stopped.</summary>
    public async Task RaiseAsync(Link link, string root, CancellationToken cancellation)
    {
        SequenceCounter counter = this;
        string path = Znodes.Under(root, Below);
        long most = Math.Clamp(BytesPerTransaction / BytesPerStep(root), 1, StepsPerTransaction);
        Stat? copy = await link.AskAsync((client, limit) => client.ExistsAsync(path, limit), cancellation);
        for (long left = Next - NextOf(copy); left > 0; left -= most)
        {
            await link.AskAsync(
                (client, limit) =>
                {
                    CoordTransaction steps = client.CreateTransaction();
                    counter.Raise(steps, root, Math.Min(left, most));
                    return steps.CommitAsync(limit);
                },
                cancellation);
        }
    }

    // A stat's cversion counts creations and deletions of children, and the counter only the creations.
    private static long NextOf(Stat? parent) =>
        parent is { } stat ? unchecked((uint)(stat.Cversion + stat.NumChildren)) / 2 : 0;

    // The znodes are read twice, so that only the parents of numbered names are remembered.
    private static List<SequenceCounter> ByNames(IEnumerable<DumpedZnode> znodes, int most)
    {
        var found = new Dictionary<string, SequenceCounter>(StringComparer.Ordinal);
        IEnumerable<string> paths = znodes.Select(static znode => znode.Below).Where(static below => below.Length > 0);
        foreach (string path in paths)
        {
            if (path.Length > Digits
                && int.TryParse(path.AsSpan(^Digits), NumberStyles.None, CultureInfo.InvariantCulture, out int number)
                && number <= most)
            {
                string parent = ParentOf(path);
                found[parent] = new(parent, 0, Math.Max(number + 1L, found.GetValueOrDefault(parent).Next));
            }
        }

        foreach (string parent in paths.TakeWhile(_ => found.Count > 0).Select(ParentOf))
        {
            if (found.TryGetValue(parent, out SequenceCounter counter))
            {
                found[parent] = counter with { Children = counter.Children + 1 };
            }
        }

        return [.. found.Values.Where(static counter => counter.Steps > 0)];

        static string ParentOf(string below) => below[..below.LastIndexOf('/')];
    }
}
