using System.Text;
using System.Text.Json.Nodes;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Locks, elections and the other recipes: who holds them, since when, and who waits for whom. Finds them among the
/// ephemeral znodes, like the command <c>coord locks</c>.
/// </summary>
internal sealed class DashboardLocks(ITreeReader tree, TreeCaller caller, CancellationToken cancellationToken)
{
    private const int MaxEphemerals = 5000;

    // The answer names a path once for each waiter behind it, and JSON may need six bytes for a character.
    private const int MaxPathCharacters = 512;
    private const int Batch = 100;
    private const int WhoCharacters = 60;

    // Longer data are not a name. And reading a hundred of them would delay the replica's other callers.
    private const int MaxWhoBytes = 4096;

    // Ephemeral znodes whose access control lists hide even their stat from the caller.
    private int _hidden;

    /// <summary>Finds all of them.</summary>
    public async Task<JsonObject> ReadAsync(ServerStatistics? server)
    {
        // The list takes several turns. A znode that is created again meanwhile may appear twice.
        string[] paths = [.. (server?.Sessions ?? []).SelectMany(static session => session.Ephemerals).Distinct()];
        string[] chosen = [.. paths.Where(static path => path.Length <= MaxPathCharacters).Take(MaxEphemerals)];
        if (server is null || await PeopleAsync(chosen) is not { } people)
        {
            return new JsonObject { ["error"] = DashboardJson.NotServed };
        }

        Dictionary<string, IReadOnlyList<LockPerson>> byParent = people
            .GroupBy(static person => Znodes.Parent(person.Path), StringComparer.Ordinal)
            .ToDictionary(static g => g.Key, static g => (IReadOnlyList<LockPerson>)[.. g], StringComparer.Ordinal);
        HashSet<string> present = await PresentAsync(byParent.Keys);
        return DashboardJson.Locks(
            new LockClassifier(byParent, present.Contains).Classify(), paths.Length - chosen.Length + _hidden);
    }

    // Null while the replica does not serve.
    private async Task<List<LockPerson>?> PeopleAsync(string[] paths)
    {
        var people = new List<LockPerson>(paths.Length);
        foreach (string[] some in paths.Chunk(Batch))
        {
            if (await tree.ReadAsync(
                    caller, [.. some.Select(static path => (OpCode.Exists, path))], cancellationToken) is not { } found)
            {
                return null;
            }

            _hidden += found.Count(static one => one.Code == CoordErrorCode.NoAuth);
            (string Path, Stat Stat)[] there =
            [
                .. some.Zip(found).Where(static one => one.Second.Code == CoordErrorCode.Ok)
                    .Select(static one => (one.First, new JuteReader(one.Second.Body.Span).ReadStat())),
            ];
            ILookup<bool, (string Path, Stat Stat)> byName =
                there.ToLookup(static one => one.Stat.DataLength <= MaxWhoBytes);
            people.AddRange(byName[false].Select(static one => Make(one.Path, one.Stat, null)));
            if (await tree.ReadAsync(
                    caller, [.. byName[true].Select(static one => (OpCode.GetData, one.Path))], cancellationToken)
                is not { } data)
            {
                return null;
            }

            people.AddRange(byName[true].Select((one, i) => Make(one.Path, one.Stat, data[i])));
        }

        return people;
    }

    private static LockPerson Make(string path, Stat stat, TreeReply? data) =>
        new(path, TextOf(data) ?? Znodes.Name(path), stat.EphemeralOwner, stat.Ctime, stat.Czxid);

    // What the owner wrote about itself; null if that is not text.
    private static string? TextOf(TreeReply? data)
    {
        string text = data is { Code: CoordErrorCode.Ok }
            ? Encoding.UTF8.GetString(new JuteReader(data.Body.Span).ReadBuffer())
            : "";
        return text.Length == 0 || text.Any(static c => char.IsControl(c) || c == '\uFFFD') ? null
            : text.Length <= WhoCharacters ? text
            : text[..WhoCharacters] + "…";
    }

    // Neighbouring znodes distinguish a queue or a semaphore from a group.
    private async Task<HashSet<string>> PresentAsync(IEnumerable<string> parents)
    {
        var present = new HashSet<string>(StringComparer.Ordinal);
        foreach (string[] some in LockClassifier.NeighboursOf(parents).Chunk(Batch))
        {
            IReadOnlyList<TreeReply>? stats = await tree.ReadAsync(
                caller, [.. some.Select(static path => (OpCode.Exists, path))], cancellationToken);
            present.UnionWith(some.Where((_, i) => stats?[i].Code is CoordErrorCode.Ok or CoordErrorCode.NoAuth));
        }

        return present;
    }
}
