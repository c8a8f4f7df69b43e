using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Diagnostics;

/// <summary>The view of the locks, and what the overview says about them.</summary>
/// <param name="surveys">Keeps what was found.</param>
/// <param name="open">Opens the tree for the page's caller.</param>
internal sealed class LockList(Surveys surveys, Func<TreeAccess> open)
{
    private const int MaxEphemerals = 5000;
    private const int MaxPeople = 50;
    private const int SlowMs = 10_000;

    // Its stat, its data, and two neighbours of its parent.
    private const int ReadsOfEphemeral = 4;

    // The answer names a path once for each waiter behind it, and JSON may need six bytes for a character.
    private const int MaxPathCharacters = 512;

    /// <summary>The answer to the page. Locks with waiters come first.</summary>
    public async Task<JsonObject> ComposeAsync(ListFilter filter)
    {
        Survey<Found> survey = await SurveyAsync("/");
        string typed = filter.Text.TrimEnd('/');
        if (ZnodePath.IsValid(Encoding.UTF8.GetBytes(typed)) && (!survey.Found.IsWhole || ClusterZnodes.Has(typed)))
        {
            // The reader may have typed only the beginning of a name.
            Survey<Found> exact = await SurveyAsync(typed);
            survey = exact.Found.Locks.Count > 0 ? exact : await SurveyAsync(Znodes.Parent(typed));
        }

        LockReport[] found =
        [
            .. survey.Found.Locks.Where(one => filter.Matches(one.Path) || one.All().Any(Matches))
                .OrderBy(static one => (!IsSlow(one), !IsContended(one))),
        ];
        return ListFilter.Answer(
            "locks", found.Take(ListFilter.MaxShown).Select(ToJson), found.Length, survey.Found.Locks.Count,
            NotesOf(survey.Found), survey.Age);

        // The names of znodes are random, so only a path can mean one.
        bool Matches(LockPerson who) => filter.Matches(who.Who) || filter.Matches(DashboardJson.Hex(who.Session))
            || (filter.Text.StartsWith('/') && filter.Matches(who.Path));
    }

    /// <summary>The longest wait at a slow lock, and whether all locks were checked.</summary>
    public async Task<IEnumerable<Trouble>> FindTroublesAsync()
    {
        Found found = (await SurveyAsync("/")).Found;
        LockReport[] slow = [.. found.Locks.Where(IsSlow).OrderBy(WaitedSince)];
        List<Trouble> troubles = [];
        if (slow is [var worst, ..])
        {
            string who = worst.Waiters.Count == 1 ? "1 waits" : $"{worst.Waiters.Count} wait";
            string holder = worst.Holders is [var only] ? $", which {only.Who} holds" : "";
            troubles.Add(new($"{who} for {worst.Path}{holder}. The longest wait is", "locks", worst.Path)
            {
                SinceMs = WaitedSince(worst),
            });
        }

        if (slow.Length > 1)
        {
            troubles.Add(new($"{slow.Length} locks are slow in all.", "locks", ""));
        }

        return found.IsWhole
            ? troubles
            : troubles.Append(new("The tree is too large to check every lock.", "locks", "") { IsNote = true });
    }

    // The candidates of an election and the consumers of a queue wait for as long as all is well.
    private static bool IsContended(LockReport report) => report.Waiters.Count > 0 && report.Kind != "queue"
        && !report.Kind.StartsWith("election", StringComparison.Ordinal);

    // Waiters that give up and come again never wait long, so the time of a sole holder counts too.
    private static bool IsSlow(LockReport report) => IsContended(report) && ClusterZnodes.OwnerOf(report.Path) is null
        && (report.Holders is [var only] ? Math.Min(only.SinceMs, WaitedSince(report)) : WaitedSince(report))
            is > 0 and var since
        && DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() - since >= SlowMs;

    private static long WaitedSince(LockReport report) => report.Waiters.Min(static waiter => waiter.SinceMs);

    private static IEnumerable<string> NotesOf(Found found)
    {
        if (found.LeftOut > 0)
        {
            yield return $"{found.LeftOut} ephemeral znodes are too many to check, or their paths too long.";
        }

        if (found.IsCutShort)
        {
            yield return "The tree is too large to search whole, so type the path of a lock or its folder.";
        }
    }

    private static JsonNode ToJson(LockReport report)
    {
        return new JsonObject
        {
            ["path"] = report.Path,
            ["kind"] = report.Kind,
            ["owner"] = ClusterZnodes.OwnerOf(report.Path),
            ["slow"] = IsSlow(report),
            ["holding"] = report.Holders.Count,
            ["waiting"] = report.Waiters.Count,
            ["holders"] = People(report.Holders),
            ["waiters"] = People(report.Waiters),
        };

        JsonArray People(IEnumerable<LockPerson> people) => new([.. people.Take(MaxPeople).Select(Person)]);

        JsonNode Person(LockPerson person) => new JsonObject
        {
            ["who"] = person.Who,
            ["path"] = person.Path,
            ["session"] = DashboardJson.Hex(person.Session),
            ["since"] = person.SinceMs,
            ["token"] = person.FencingToken.ToString(CultureInfo.InvariantCulture),
            ["reader"] = person.IsReader,
            ["behind"] = person.Behind,
            ["notices"] = LockFinder.WouldNotice(report, person),
        };
    }

    private Task<Survey<Found>> SurveyAsync(string root) => surveys.TakeAsync(open(), "locks " + root, async tree =>
    {
        (IReadOnlyList<string> paths, bool isCutShort) =
            await tree.FindEphemeralsAsync(root, ClusterZnodes.Has(root) ? null : ClusterZnodes.Has);
        string[] chosen = [.. paths.Where(static path => path.Length <= MaxPathCharacters).Take(MaxEphemerals)];
        tree.Cost += ReadsOfEphemeral * chosen.Length;
        return new Found(await new LockFinder(tree).ReadAsync(chosen), paths.Count - chosen.Length, isCutShort);
    });

    private sealed record Found(List<LockReport> Locks, int LeftOut, bool IsCutShort)
    {
        public bool IsWhole => LeftOut == 0 && !IsCutShort;
    }
}
