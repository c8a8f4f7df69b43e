using System.Globalization;

namespace Orleans.Coord.Cli;

/// <summary>Reads the znodes that <see cref="LockClassifier"/> needs.</summary>
internal sealed class LockReader(CommandContext context)
{
    private const int Batch = 256;
    private const int WhoColumns = 40;

    /// <summary>All recipes at and below a path.</summary>
    public async Task<List<LockReport>> ReadAsync(string root)
    {
        List<LockPerson> people = await ReadPeopleAsync(root);
        Dictionary<string, IReadOnlyList<LockPerson>> byParent = people
            .GroupBy(static person => Znodes.Parent(person.Path), StringComparer.Ordinal)
            .ToDictionary(static g => g.Key, static g => (IReadOnlyList<LockPerson>)[.. g], StringComparer.Ordinal);
        HashSet<string> present = await FindPresentAsync(byParent.Keys);
        List<LockReport> found = new LockClassifier(byParent, present.Contains).Classify();
        for (int i = 0; i < found.Count; i++)
        {
            if (found[i].Kind == "semaphore")
            {
                found[i] = found[i] with { Places = await ReadPlacesAsync(found[i].Path) };
            }
        }

        return found;
    }

    private async Task<List<LockPerson>> ReadPeopleAsync(string root)
    {
        using ProgressLine progress = context.Progress("reading znodes");
        List<string> paths = await EphemeralPaths.TryReadAsync(context.Link.Settings, root, context.Cancellation)
            ?? [.. (await new TreeReader(context.Link, context.Cancellation)
            {
                SkipReserved = true,
                Progress = progress,
            }.ReadAsync(root)).Where(static node => Znodes.IsEphemeral(node.Stat)).Select(static node => node.Path)];
        var people = new List<LockPerson>();
        foreach (string[] some in paths.Chunk(Batch))
        {
            people.AddRange((await Task.WhenAll(some.Select(ReadPersonAsync))).OfType<LockPerson>());
            progress.Show(people.Count);
        }

        return people;
    }

    private async Task<LockPerson?> ReadPersonAsync(string path)
    {
        try
        {
            ZnodeData? node = await context.AskAsync((client, limit) => client.TryGetAsync(path, limit));
            return node is null ? null : Make(path, node.Stat, node.Data);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
        {
            Stat? stat = await context.Link.StatOrBlankAsync(path, context.Cancellation);
            return stat is { } there ? Make(path, there, default) : null;
        }
    }

    private static LockPerson Make(string path, Stat stat, ReadOnlyMemory<byte> data) => new(
        path,
        !data.IsEmpty && DataText.AsText(data.Span) is not null
            ? DataText.Preview(data, WhoColumns)
            : Znodes.Name(path),
        stat.EphemeralOwner,
        stat.Ctime,
        stat.Czxid);

    /// <summary>Reads which neighbours exist. They distinguish a queue or a semaphore from a group.</summary>
    private async Task<HashSet<string>> FindPresentAsync(IEnumerable<string> parents)
    {
        var present = new HashSet<string>(StringComparer.Ordinal);
        foreach (string[] some in LockClassifier.NeighboursOf(parents).Chunk(Batch))
        {
            Stat?[] stats = await Task.WhenAll(some.Select(
                path => context.Link.StatOrBlankAsync(path, context.Cancellation)));
            present.UnionWith(some.Where((_, i) => stats[i] is not null));
        }

        return present;
    }

    private async Task<int?> ReadPlacesAsync(string path)
    {
        ZnodeData? node = await context.AskAsync((client, limit) => client.TryGetAsync(path, limit));
        return node is not null
            && int.TryParse(node.Data.Span, NumberStyles.None, CultureInfo.InvariantCulture, out int places)
                ? places
                : null;
    }
}
