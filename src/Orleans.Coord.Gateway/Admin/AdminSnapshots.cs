using System.Diagnostics;
using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Routing;

namespace Orleans.Coord.Gateway;

/// <summary>
/// The commands <c>snapshot</c> and <c>restore</c> of ZooKeeper's admin server. They are only for callers who log in
/// with the header <c>Authorization: SCHEME CREDENTIALS</c> and are administrators. Each command has a minimum
/// interval.
/// </summary>
internal sealed class AdminSnapshots(ISnapshotAdmin snapshots, TimeSpan interval, GatewayCounters counters)
{
    private readonly RateLimit _takes = new(interval);
    private readonly RateLimit _restores = new(interval);

    /// <summary>Adds the routes, with ZooKeeper's long and short names.</summary>
    public void Map(IEndpointRouteBuilder routes)
    {
        foreach (string name in (string[])["snapshot", "snap"])
        {
            routes.MapMethods($"/commands/{name}", [HttpMethods.Get, HttpMethods.Post], TakeAsync)
                .WithMetadata(AdminPolicy.Change("snapshot"));
        }

        foreach (string name in (string[])["restore", "rest"])
        {
            routes.MapPost($"/commands/{name}", RestoreAsync).WithMetadata(AdminPolicy.Change("restore"));
        }
    }

    // Answers with the file, unless streaming=false.
    private async Task TakeAsync(HttpContext context)
    {
        if (await RefuseAsync(context, "snapshot", _takes))
        {
            return;
        }

        if (await snapshots.TakeAsync(context.RequestAborted) is not { } download)
        {
            await context.WriteErrorAsync(
                "snapshot", StatusCodes.Status500InternalServerError,
                "No snapshot could be taken; the silo's log may say why.");
            return;
        }

        await using Stream content = download.Content;
        IHeaderDictionary headers = context.Response.Headers;
        headers["last_zxid"] = "0x" + download.Zxid.ToString("x", CultureInfo.InvariantCulture);
        headers["snapshot_size"] = content.Length.ToString(CultureInfo.InvariantCulture);
        string streaming = context.Request.Query["streaming"].ToString();
        if (streaming.Equals("false", StringComparison.OrdinalIgnoreCase))
        {
            await context.WriteErrorAsync("snapshot", StatusCodes.Status200OK, null);
            return;
        }

        context.Response.ContentType = "application/octet-stream";
        context.Response.ContentLength = content.Length;
        await content.CopyToAsync(context.Response.Body, context.RequestAborted);
    }

    // The body is a snapshot's file.
    private async Task RestoreAsync(HttpContext context)
    {
        if (await RefuseAsync(context, "restore", _restores))
        {
            return;
        }

        // The host knows whether its disk has room.
        context.AllowBody(bytes: null);
        long begun = Stopwatch.GetTimestamp();
        RestoreResult result = await snapshots.RestoreAsync(context.Request.Body, context.RequestAborted);
        if (result.Refusal is not null)
        {
            counters.FailedRestores.Add();
            await context.WriteErrorAsync("restore", StatusCodes.Status409Conflict, result.Refusal);
            return;
        }

        counters.Restores.Add(Stopwatch.GetTimestamp() - begun);
        await context.WriteJsonAsync(
            new() { ["command"] = "restore", ["error"] = null, ["last_zxid"] = result.LastZxid });
    }

    private async Task<bool> RefuseAsync(HttpContext context, string command, RateLimit limit)
    {
        if (limit.TryTake())
        {
            return false;
        }

        (limit == _restores ? counters.RestoresTooSoon : counters.TakesTooSoon).Add();
        await context.WriteErrorAsync(
            command, StatusCodes.Status429TooManyRequests,
            $"Only one {command} is allowed in {interval.TotalSeconds} s (Coord:AdminSnapshotIntervalMs)");
        return true;
    }

    private sealed class RateLimit(TimeSpan interval)
    {
        private long _nextMs = long.MinValue;

        public bool TryTake()
        {
            long next = Volatile.Read(ref _nextMs);
            long now = Environment.TickCount64;
            return now >= next
                && Interlocked.CompareExchange(ref _nextMs, now + (long)interval.TotalMilliseconds, next) == next;
        }
    }
}
