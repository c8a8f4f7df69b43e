using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace Orleans.Coord.Recipes;

/// <summary>
/// Metrics and spans of recipes that wait or hold. Only spans have the path, because an application may use millions of
/// paths. Without a listener a call only checks four flags.
/// </summary>
internal static class RecipeTelemetry
{
    private const string RecipeTag = "coord.recipe";
    private const string OutcomeTag = "coord.outcome";
    private const string PathTag = "coord.path";

    private static readonly InstrumentAdvice<double> Buckets =
        new InstrumentAdvice<double>
        {
            HistogramBucketBoundaries =
                [0.001, 0.005, 0.01, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 300, 1800, 3600],
        };

    private static readonly Histogram<double> Waits = Telemetry.Meter.CreateHistogram(
        "coord.recipe.wait.duration", "s", "Time from asking for a lock or place to the outcome", tags: null, Buckets);

    private static readonly Histogram<double> Holds = Telemetry.Meter.CreateHistogram(
        "coord.recipe.hold.duration", "s", "Time from a grant to its release or loss", tags: null, Buckets);

    private static readonly Counter<long> Losses = Telemetry.Meter.CreateCounter<long>(
        "coord.recipe.losses", "{loss}", "Locks and places that were lost before their release");

    private static bool IsOn => Waits.Enabled || Holds.Enabled || Losses.Enabled || Telemetry.Source.HasListeners();

    /// <summary>Runs a wait, and reports it and what it was granted. A result of null means no grant.</summary>
    public static Task<T> WaitAsync<TState, T>(string recipe, string path, TState state, Func<TState, Task<T>> wait) =>
        IsOn ? ObserveAsync(recipe, path, state, wait) : wait(state);

    public static void Lost(string recipe) => Losses.Add(1, new KeyValuePair<string, object?>(RecipeTag, recipe));

    private static async Task<T> ObserveAsync<TState, T>(
        string recipe, string path, TState state, Func<TState, Task<T>> wait)
    {
        ActivityContext caller = Activity.Current?.Context ?? default;
        long start = Stopwatch.GetTimestamp();
        using Activity? span = Telemetry.Source.StartActivity($"coord.wait {recipe}")?.SetTag(PathTag, path);
        var tags = new TagList { { RecipeTag, recipe } };
        string outcome = "error";
        try
        {
            T result = await wait(state).ConfigureAwait(false);
            outcome = result is null ? "timeout" : "granted";
            foreach (HeldZnode held in ZnodesOf(result))
            {
                held.Hold = new Hold(recipe, result is HeldLocks ? Paths.ParentOf(held.Path) : path, held, caller);
            }

            return result;
        }
        catch (Exception e) when (e is OperationCanceledException or TimeoutException)
        {
            outcome = e is TimeoutException ? "timeout" : "cancelled";
            throw;
        }
        catch (Exception e)
        {
            tags.Add("error.type", Telemetry.TypeOf(e));
            span?.SetStatus(ActivityStatusCode.Error, e.Message);
            throw;
        }
        finally
        {
            tags.Add(OutcomeTag, outcome);
            Record(Waits, Stopwatch.GetElapsedTime(start), span, tags);
        }
    }

    private static IEnumerable<HeldZnode> ZnodesOf(object? granted) => granted switch
    {
        HeldZnode one => [one],
        HeldLocks several => several.Handles.Cast<HeldZnode>(),
        ClaimedItem item => [item.Claim],
        _ => [],
    };

    private static void Record(Histogram<double> times, TimeSpan time, Activity? span, in TagList tags)
    {
        times.Record(time.TotalSeconds, tags);
        foreach (KeyValuePair<string, object?> tag in span is null ? default : tags)
        {
            span!.SetTag(tag.Key, tag.Value);
        }
    }

    /// <summary>One observed grant. Its span is made at its end, so that a holder keeps no trace alive.</summary>
    internal sealed class Hold
    {
        private readonly string _recipe;
        private readonly string _path;
        private readonly long _token;
        private readonly ActivityContext _caller;
        private readonly long _start = Stopwatch.GetTimestamp();
        private int _hasEnded;

        public Hold(string recipe, string path, HeldZnode held, ActivityContext caller)
        {
            (_recipe, _path, _token, _caller) = (recipe, path, held.FencingToken, caller);
            held.Lost.UnsafeRegister(static hold => ((Hold)hold!).End(isLost: true), this);
        }

        /// <summary>Only the first call counts.</summary>
        public void End(bool isLost)
        {
            if (Interlocked.Exchange(ref _hasEnded, 1) != 0)
            {
                return;
            }

            TimeSpan time = Stopwatch.GetElapsedTime(_start);
            using Activity? span = Telemetry.Source.StartActivity(
                $"coord.hold {_recipe}", ActivityKind.Internal, _caller, startTime: DateTimeOffset.UtcNow - time);
            span?.SetTag(PathTag, _path).SetTag("coord.fencing_token", _token);
            Record(Holds, time, span, new() { { RecipeTag, _recipe }, { OutcomeTag, isLost ? "lost" : "released" } });
            if (isLost)
            {
                Lost(_recipe);
                span?.SetStatus(ActivityStatusCode.Error, "It was lost before its release");
            }
        }
    }
}
