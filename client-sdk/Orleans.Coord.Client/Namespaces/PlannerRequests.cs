using System.Text.Json;

namespace Orleans.Coord.Client;

/// <summary>Why the planner has not changed the catalog.</summary>
/// <param name="Text">The reason, for people.</param>
/// <param name="Cause">One of the constants, or another word if asking again does not help.</param>
internal sealed record PlannerRefusal(string Text, string? Cause)
{
    public const string NoRight = "NoRight";
    public const string SilosAbsent = "SilosAbsent";
    public const string NameHeld = "NameHeld";
}

/// <summary>
/// Takes a request to the grid's planner. It is an ephemeral znode, whose data the planner replaces with the answer.
/// There is one at a time.
/// </summary>
internal static class PlannerRequests
{
    private const string Path = "/zookeeper/config/grid-request";

    // For a caller without the right to create the other one. Only a cluster on one machine grants such a request.
    private const string LocalPath = "/zookeeper/grid-request";

    private static readonly TimeSpan _awaitSilos = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan _betweenAttempts = TimeSpan.FromMilliseconds(250);

    /// <summary>Submits a request again while it has to wait. In between, the planner is free for others.</summary>
    /// <param name="submit">One attempt.</param>
    /// <param name="most">After this time, the last refusal is returned.</param>
    /// <param name="time">The clock.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public static async Task<PlannerRefusal?> RepeatAsync(
        Func<Task<PlannerRefusal?>> submit, TimeSpan most, TimeProvider time, CancellationToken cancellationToken)
    {
        PlannerRefusal? refusal = await submit().ConfigureAwait(false);
        for (long began = time.GetTimestamp(); MayWait(time.GetElapsedTime(began));)
        {
            await Task.Delay(_betweenAttempts, time, cancellationToken).ConfigureAwait(false);
            refusal = await submit().ConfigureAwait(false);
        }

        return refusal;

        bool MayWait(TimeSpan waited) => (waited < most || most == Timeout.InfiniteTimeSpan)
            && (refusal?.Cause == PlannerRefusal.NameHeld
                || (refusal?.Cause == PlannerRefusal.SilosAbsent && waited < _awaitSilos));
    }

    /// <summary>Returns why the planner refuses, or null once the catalog has the change.</summary>
    /// <param name="client">A client of the default tree without a root.</param>
    /// <param name="request">The request, as JSON.</param>
    /// <param name="cancellationToken">Stops waiting. The change may be made all the same.</param>
    public static async Task<PlannerRefusal?> SubmitAsync(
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
                return RefusalIn(answer.RootElement);
            }
        }
    }

    /// <summary>Waits before the next look at the planner's work.</summary>
    public static Task PauseAsync(CoordClient client, CancellationToken cancellationToken) =>
        Task.Delay(TimeSpan.FromMilliseconds(20), client.Session.Options.TimeProvider, cancellationToken);

    private static PlannerRefusal? RefusalIn(JsonElement answer)
    {
        if (!answer.TryGetProperty("refusal", out JsonElement why) || why.GetString() is not { } text)
        {
            return null;
        }

        return new(text, answer.TryGetProperty("cause", out JsonElement cause) ? cause.GetString() : null);
    }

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
