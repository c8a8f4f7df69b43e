using System.Text.Json.Nodes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Options;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Diagnostics;

/// <summary>The result of one of our health checks.</summary>
internal sealed record CheckResult(string Name, HealthCheckResult Result)
{
    /// <summary>Whether it is the check of a log in a store, which also knows whether the tree is full.</summary>
    public bool IsOfOwner => Result.Data.ContainsKey("isOwner");

    /// <summary>What it says; null if it is healthy.</summary>
    public string? Problem =>
        Result.Status == HealthStatus.Healthy ? null : Result.Description ?? $"The check {Name} fails.";

    /// <summary>The form for the page.</summary>
    public JsonNode ToJson() => new JsonObject
    {
        ["name"] = Name, ["status"] = $"{Result.Status}", ["problem"] = Problem,
        // It is only degraded, so that no platform restarts the replicas. But no lock can be taken then.
        ["severe"] = Result.Status == HealthStatus.Unhealthy || (IsOfOwner && Problem is not null),
    };
}

/// <summary>Runs those of an application's health checks that are ours.</summary>
internal sealed class ApplicationHealth
{
    private const int ProbeMs = 10_000;

    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(2);

    private long _nextProbeAtMs;
    private volatile bool _areWritesRefused;

    /// <summary>
    /// Runs the checks. It does without <see cref="HealthCheckService"/>, which would log each failure again, every
    /// two seconds for each open page.
    /// </summary>
    public static Task<CheckResult[]> CheckAsync(IServiceProvider services, CancellationToken aborted) => Task.WhenAll(
        from check in services.GetService<IOptions<HealthCheckServiceOptions>>()?.Value.Registrations ?? []
        where IsOurs(check)
        select RunAsync(check, services, aborted));

    /// <summary>The answer to the page.</summary>
    public async Task<JsonObject> ComposeAsync(
        IServiceProvider services, CoordDataSource source, CancellationToken aborted)
    {
        CheckResult[] results = await CheckAsync(services, aborted);
        bool isRefused = !results.Any(static one => one.IsOfOwner) && await AreWritesRefusedAsync(source, aborted);
        return new JsonObject
        {
            ["checks"] = new JsonArray([.. results.Select(static one => one.ToJson())]),
            ["refusal"] = isRefused ? DashboardJson.Explain(CoordErrorCode.SystemError) : null,
            ["error"] = null,
        };
    }

    // The application may have given a check another name. Its own checks are not ours to run, nor to show.
    private static bool IsOurs(HealthCheckRegistration check) =>
        check.Name is SingletonsHealthCheck.Name or "coord-silo"
        || check.Factory.Method.Module.Assembly.GetName().Name
            is "Orleans.Coord.Client.Hosting" or "Orleans.Coord.Server";

    private static async Task<CheckResult> RunAsync(
        HealthCheckRegistration check, IServiceProvider services, CancellationToken aborted)
    {
        try
        {
            return new(
                check.Name, await check.Factory(services).CheckHealthAsync(new() { Registration = check }, aborted));
        }
        catch (Exception e) when (!aborted.IsCancellationRequested)
        {
            return new(check.Name, new(check.FailureStatus, e.Message));
        }
    }

    // Servers tell a client that they are full only by refusing a write. This one can change nothing, because there is
    // no such znode. It still takes an entry of the log, so all pages share one now and then.
    private async Task<bool> AreWritesRefusedAsync(CoordDataSource source, CancellationToken aborted)
    {
        (long next, long now) = (Volatile.Read(ref _nextProbeAtMs), Environment.TickCount64);
        if (now < next || Interlocked.CompareExchange(ref _nextProbeAtMs, now + ProbeMs, next) != next)
        {
            return _areWritesRefused;
        }

        using var limit = CancellationTokenSource.CreateLinkedTokenSource(aborted);
        limit.CancelAfter(_patience);
        try
        {
            CoordClient client = await source.GetAsync(limit.Token);
            await client.SetAsync($"{ProcessRecord.Parent}/#probe", new byte[1], int.MaxValue, limit.Token);
        }
        catch (CoordException e)
        {
            _areWritesRefused = e.Code == CoordErrorCode.SystemError && e is not NoSiloException;
        }
        catch (OperationCanceledException)
        {
            // The page's pulse shows that no server answers.
        }

        return _areWritesRefused;
    }
}
