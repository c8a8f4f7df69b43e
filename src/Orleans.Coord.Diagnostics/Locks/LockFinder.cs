using System.Globalization;
using System.Text.RegularExpressions;

namespace Orleans.Coord.Diagnostics;

/// <summary>Reads the znodes that <see cref="LockClassifier"/> needs, and frees a holder's place.</summary>
internal sealed partial class LockFinder(TreeAccess tree)
{
    private const int Batch = 100;
    private const int WhoCharacters = 80;

    // Longer data are not a name. And reading a hundred of them would delay the server's other callers.
    private const int MaxWhoBytes = 4096;

    /// <summary>
    /// The change that frees a holder's place. It names the znode's czxid, so it spares a later holder, even one whose
    /// znode has the same name.
    /// </summary>
    public static ZnodeChange Freeing(LockPerson holder) =>
        new(ZnodeAction.Delete, holder.Path, CoordClient.AnyVersion) { Czxid = holder.FencingToken };

    /// <summary>
    /// Whether a holder is known to learn that its znode is gone. Those of kazoo, Curator and ZooKeeperNetEx do not
    /// watch it, nor does the owner of a plain ephemeral znode. They would work on beside the next holder, and learn
    /// only of their session's end.
    /// </summary>
    public static bool WouldNotice(LockReport report, LockPerson holder) =>
        holder.IsOurs || report.Kind == "semaphore (DistributedLock)";

    /// <summary>The recipes that some ephemeral znodes belong to, sorted by path.</summary>
    public async Task<List<LockReport>> ReadAsync(IEnumerable<string> ephemerals)
    {
        Dictionary<string, IReadOnlyList<LockPerson>> byParent = (await EachAsync(ephemerals, ReadPersonAsync))
            .GroupBy(static person => Znodes.Parent(person.Path), StringComparer.Ordinal)
            .ToDictionary(static g => g.Key, static g => (IReadOnlyList<LockPerson>)[.. g], StringComparer.Ordinal);

        // Neighbouring znodes distinguish a queue or a semaphore from a group.
        HashSet<string> present = [.. await EachAsync(
            LockClassifier.NeighboursOf(byParent.Keys), async path => await StatAsync(path) is null ? null : path)];
        return await EachAsync(new LockClassifier(byParent, present.Contains).Classify(), CompleteAsync);
    }

    // The names of this SDK, and its claims of a queue's entries, have a UUID of version 8.
    [GeneratedRegex("^(_c_|x-)?[0-9a-f]{8}-?[0-9a-f]{4}-?8[0-9a-f]{3}-?[0-9a-f]{4}")]
    private static partial Regex OurName();

    // In the layouts whose names have no UUID, only the default identifier tells.
    [GeneratedRegex(" on [^ ]+, pid [0-9]+$")]
    private static partial Regex OurIdentifier();

    // A job's lock also has its host's id, which is no part of the process's name.
    [GeneratedRegex("(?<=, pid [0-9]+) [0-9a-f]{10}$")]
    private static partial Regex HostId();

    private static async Task<List<TResult>> EachAsync<T, TResult>(IEnumerable<T> items, Func<T, Task<TResult?>> read)
        where TResult : class
    {
        List<TResult> all = [];
        foreach (T[] some in items.Chunk(Batch))
        {
            all.AddRange((await Task.WhenAll(some.Select(read))).OfType<TResult>());
        }

        return all;
    }

    private async Task<LockPerson?> ReadPersonAsync(string path)
    {
        if (await StatAsync(path) is not { } stat)
        {
            return null;
        }

        string text = stat.DataLength is > 0 and <= MaxWhoBytes ? await TextAsync(path) : "";
        text = HostId().Replace(text, "");
        string who = text.Length == 0 || text.Any(static c => char.IsControl(c) || c == '\uFFFD') ? Znodes.Name(path)
            : text.Length <= WhoCharacters ? text
            : text[..WhoCharacters] + "…";
        return new(path, who, stat.EphemeralOwner, stat.Ctime, stat.Czxid)
        {
            ChangedMs = stat.Mtime,
            IsOurs = OurName().IsMatch(Znodes.Name(path)) || OurIdentifier().IsMatch(text)
                || (Znodes.Name(Znodes.Parent(path)) == "taken" && OurName().IsMatch(text)),
        };
    }

    private async Task<LockReport?> CompleteAsync(LockReport report) => report with
    {
        // A holder that has waited writes its znode again when it gets the lock. A group's member writes its own data.
        Holders = report.Kind == "group"
            ? report.Holders
            : [.. report.Holders.Select(static holder => holder with { SinceMs = holder.ChangedMs })],
        Places = report.Kind == "semaphore"
            && int.TryParse(await TextAsync(report.Path), NumberStyles.None, CultureInfo.InvariantCulture, out int n)
                ? n
                : null,
    };

    // All zeros if the caller may not read it.
    private async Task<Stat?> StatAsync(string path)
    {
        try
        {
            return await tree.ExistsAsync(path);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
        {
            return default(Stat);
        }
    }

    private async Task<string> TextAsync(string path)
    {
        try
        {
            return (await tree.TryGetAsync(path))?.GetText().TrimEnd('\n') ?? "";
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
        {
            return "";
        }
    }
}
