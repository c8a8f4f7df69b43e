using System.Text.Json.Nodes;

namespace Orleans.Coord.Diagnostics;

/// <summary>The applications' processes, for the overview.</summary>
/// <param name="surveys">Keeps what was found.</param>
/// <param name="open">Opens the tree for the page's caller.</param>
/// <param name="isApplication">Whether an application asks, which sees nothing outside its own root.</param>
internal sealed class ProcessList(Surveys surveys, Func<TreeAccess> open, bool isApplication)
{
    private const int MaxShown = 200;
    private const int MaxTroubles = 5;

    /// <summary>The processes of the application with a root; none if the caller may not read them.</summary>
    public static async Task<List<ProcessReport>> ReadAsync(TreeAccess tree, string root)
    {
        try
        {
            return await new ProcessBoard(tree).ListAsync(root is "" ? "/" : root);
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
        {
            return [];
        }
    }

    /// <summary>The answer to the page. The log's owner comes first.</summary>
    public async Task<JsonObject> ComposeAsync()
    {
        List<ProcessReport> all = await SurveyAsync();
        IEnumerable<JsonNode> first = all.OrderBy(static one => one.Record.Silo?.OwnsLog != true).Take(MaxShown)
            .Select(RowOf);
        return ListFilter.Answer("processes", first, all.Count, all.Count, []);

        static JsonObject RowOf(ProcessReport process)
        {
            JsonObject row = process.ToJson();
            row["filter"] = WorkFilter.On(process.Record.Name);
            return row;
        }
    }

    /// <summary>The clocks that keep processes from running jobs.</summary>
    public async Task<IEnumerable<Trouble>> FindTroublesAsync() => (await SurveyAsync())
        .Where(static one => one.Record is { Standby: false, ClockProblem: not null }).Take(MaxTroubles)
        .Select(static one => new Trouble(one.Record.ClockProblem!, "jobs", WorkFilter.On(one.Record.Name)));

    private async Task<List<ProcessReport>> SurveyAsync()
    {
        string[] roots = await ApplicationRoots.FindAsync(surveys, open, isApplication);
        return (await surveys.TakeAsync(open(), "processes", async tree =>
        {
            List<ProcessReport> all = [];
            foreach (string root in roots)
            {
                all.AddRange(await ReadAsync(tree, root));
            }

            return all;
        })).Found;
    }
}
