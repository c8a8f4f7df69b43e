using System.Text.Json.Nodes;

namespace Orleans.Coord.Diagnostics;

/// <summary>A job or a singleton, or one key of it.</summary>
/// <param name="Class">Its class.</param>
/// <param name="Key">Its key; null if it has none.</param>
/// <param name="Host">The process that has it; null for none.</param>
/// <param name="Problem">What is wrong with it, in a sentence; null for nothing.</param>
/// <param name="IsPaused">Whether somebody has paused it.</param>
internal sealed record WorkItem(
    WorkClass Class, string? Key, string? Host = null, string? Problem = null, bool IsPaused = false)
{
    /// <summary>Whether it has failed, and has not recovered since.</summary>
    public bool HasFailed { get; init; }

    /// <summary>The error that its card shows; null for none.</summary>
    public string? Error { get; init; }

    /// <summary>What the page calls it, and what finds it in the filter.</summary>
    public string Label => Key is null ? Class.Name : $"{Class.Name}/{Key}";
}

/// <summary>A job, or a class of singletons.</summary>
/// <param name="Path">Its znode; for singletons, the folder of their service.</param>
/// <param name="Name">Its name.</param>
/// <param name="Hosts">How many processes have it.</param>
/// <param name="IsKeyed">Whether its keys are added at run time.</param>
internal sealed record WorkClass(string Path, string Name, int Hosts, bool IsKeyed)
{
    /// <summary>For a leader service, whose path is its election's, the root of its application.</summary>
    public string? LeaderRoot { get; init; }
}

/// <summary>
/// The view of jobs or of singletons, and what the overview says about them. A survey reads all keys, and may be some
/// seconds old. The few that the page shows are read again for each answer.
/// </summary>
/// <param name="view">The view's name.</param>
/// <param name="surveys">Keeps what was found.</param>
/// <param name="open">Opens the tree for the page's caller.</param>
/// <param name="isApplication">Whether an application asks, which sees nothing outside its own root.</param>
internal abstract class WorkList(string view, Surveys surveys, Func<TreeAccess> open, bool isApplication)
{
    private const int MaxTroubles = 5;

    /// <summary>The answer to the page. A key that was typed in full comes first, and then those in trouble.</summary>
    public async Task<JsonObject> ComposeAsync(ListFilter filter)
    {
        Survey<Found> survey = await SurveyAsync();
        (List<WorkItem> all, List<string> unread) = survey.Found;
        var wanted = new WorkFilter(filter);
        WorkItem[] found =
        [
            .. all.Where(wanted.Matches).OrderBy(one => (!wanted.Names(one), one.Problem is null, one.Class.IsKeyed)),
        ];
        JsonObject answer = ListFilter.Answer(
            view, await DescribeAsync(open(), [.. found.Take(ListFilter.MaxShown)]), found.Length, all.Count,
            unread.Take(MaxTroubles), survey.Age);
        answer["classes"] = new JsonArray([.. all.Where(static one => one.Class.IsKeyed)
            .GroupBy(static one => one.Class).OrderBy(static keys => keys.All(static one => one.Problem is null))
            .Take(ListFilter.MaxShown).Select(Summary)]);
        return answer;
    }

    /// <summary>One problem of each class that has any.</summary>
    public async Task<IEnumerable<Trouble>> FindTroublesAsync()
    {
        (List<WorkItem> items, List<string> unread) = (await SurveyAsync()).Found;
        List<Trouble> all =
        [
            .. from item in items
               where item.Problem is not null
               group item by item.Class into keys
               select TroubleOf(keys),
            // An application must be able to read its own work. An administrator may have logged in without a user.
            .. unread.Take(1).Select(text => new Trouble(text, view, "") { IsNote = !isApplication }),
        ];
        return all.Count <= MaxTroubles ? all
            : all.Take(MaxTroubles).Append(new($"{all.Count - MaxTroubles} more {view} are in trouble.", view, ""));
    }

    /// <summary>Adds all that the application with a root has. The root is empty, or begins with a slash.</summary>
    protected abstract Task FindAsync(TreeAccess tree, string root, Found found);

    /// <summary>Reads the cards of a few.</summary>
    protected abstract Task<IEnumerable<JsonNode>> DescribeAsync(TreeAccess tree, WorkItem[] items);

    private static string TroubledKeys(WorkClass of) => $"{WorkFilter.Of(of.Name)} is:troubled";

    private static JsonNode Summary(IGrouping<WorkClass, WorkItem> keys) => new JsonObject
    {
        ["path"] = keys.Key.Path,
        ["name"] = keys.Key.Name,
        ["filter"] = WorkFilter.Of(keys.Key.Name),
        ["hosts"] = keys.Key.Hosts,
        ["keys"] = keys.Count(),
        ["troubled"] = keys.Count(static one => one.Problem is not null),
        ["paused"] = keys.Count(static one => one.IsPaused),
        ["spread"] = new JsonArray([.. keys.Select(static one => one.Host).OfType<string>()
            .GroupBy(static host => host).OrderByDescending(static host => host.Count()).Take(ListFilter.MaxShown)
            .OrderBy(static host => host.Key, StringComparer.Ordinal)
            .Select(static host => new JsonObject
            {
                ["host"] = host.Key, ["keys"] = host.Count(), ["filter"] = WorkFilter.On(host.Key),
            })]),
    };

    private Trouble TroubleOf(IGrouping<WorkClass, WorkItem> keys)
    {
        (int count, string cause) = (keys.Count(), keys.First().Problem!);
        string text = count > 1 ? $"{count} keys of {keys.Key.Name} are in trouble. {cause}" : cause;
        return new(text, view, keys.Key.IsKeyed ? TroubledKeys(keys.Key) : keys.First().Label) { Cause = cause };
    }

    private async Task<Survey<Found>> SurveyAsync()
    {
        string[] roots = await ApplicationRoots.FindAsync(surveys, open, isApplication);
        return await surveys.TakeAsync(open(), view, async tree =>
        {
            Found found = new([], []);
            foreach (string root in roots)
            {
                try
                {
                    await FindAsync(tree, root, found);
                }
                catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
                {
                    found.Unread.Add($"You may not read the {view} in {e.Path}.");
                }
            }

            return found;
        });
    }

    /// <summary>What a survey has found, and sentences about what it could not read.</summary>
    protected sealed record Found(List<WorkItem> Items, List<string> Unread);
}
