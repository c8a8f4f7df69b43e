using System.Text.Json;

namespace Orleans.Coord.Client;

/// <summary>
/// Takes a request to the grid's planner. It is an ephemeral znode, whose data the planner replaces with the answer.
/// There is one at a time.
/// </summary>
internal static class PlannerRequests
{
    private const string Path = "/zookeeper/config/grid-request";

    // For a caller without the right to create the other one. Only a cluster on one machine grants such a request.
    private const string LocalPath = "/zookeeper/grid-request";

    /// <summary>Returns why the planner refuses, or null once the catalog has the change.</summary>
    /// <param name="client">A client of the default tree without a root.</param>
    /// <param name="request">The request, as JSON.</param>
    /// <param name="cancellationToken">Stops waiting. The change may be made all the same.</param>
    public static async Task<string?> SubmitAsync(
        CoordClient client, byte[] request, CancellationToken cancellationToken)
    {
        for (string path = Path; ;)
        {
            CoordResult<CreatedZnode> made;
            try
            {
                made = await client.TryCreateAsync(
                    path, request, CreateMode.Ephemeral, [Acl.ReadOnly], cancellationToken: cancellationToken)
                    .ConfigureAwait(false);
            }
            catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth && path == Path)
            {
                path = LocalPath;
                continue;
            }

            if (made.Value is not { } own)
            {
                await PauseAsync(client, cancellationToken).ConfigureAwait(false);
                continue;
            }

            using JsonDocument answer = await AwaitAnswerAsync(client, path, cancellationToken).ConfigureAwait(false);
            // The answer may be meant for a caller who has given up.
            if (answer.RootElement.GetProperty("request").GetInt64() == own.Stat.Czxid)
            {
                return answer.RootElement.TryGetProperty("refusal", out JsonElement why) ? why.GetString() : null;
            }
        }
    }

    /// <summary>Waits before the next look at the planner's work.</summary>
    public static Task PauseAsync(CoordClient client, CancellationToken cancellationToken) =>
        Task.Delay(TimeSpan.FromMilliseconds(20), client.Session.Options.TimeProvider, cancellationToken);

    private static async Task<JsonDocument> AwaitAnswerAsync(
        CoordClient client, string path, CancellationToken cancellationToken)
    {
        try
        {
            while (true)
            {
                ZnodeData seen = await client.GetAsync(path, cancellationToken).ConfigureAwait(false);
                if (seen.Stat.Version > 0)
                {
                    return JsonDocument.Parse(seen.Data);
                }

                await PauseAsync(client, cancellationToken).ConfigureAwait(false);
            }
        }
        finally
        {
            // The session may go on, and its znode would keep other callers out.
            using var limit = new CancellationTokenSource(client.Session.Options.ConnectTimeout);
            await ((Task)client.TryDeleteAsync(path, cancellationToken: limit.Token))
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
