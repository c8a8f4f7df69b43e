using System.Collections.Concurrent;
using System.Diagnostics.Metrics;

namespace Orleans.Coord.Client.Hosting;

/// <summary>The metrics of singletons. None has a key as a tag: the gauges of a class count its keys.</summary>
internal static class SingletonTelemetry
{
    private const string NameTag = "coord.singleton.name";

    // The classes of all hosts in this process.
    private static readonly ConcurrentDictionary<SingletonClass, bool> Classes = new();

    private static readonly Counter<long> Failures = Telemetry.Meter.CreateCounter<long>(
        "coord.singleton.failures", "{run}", "Runs of singletons in this process that have thrown");

    static SingletonTelemetry()
    {
        Gauge("coord.singleton.running", "Singletons that run in this process", static one => one.Survey().Running);
        Gauge(
            "coord.singleton.failing", "Singletons whose last run has thrown, or that cannot run",
            static one => Math.Max(
                one.Survey().Records.Count(static key => key.Record is { IsFailing: true, Paused: null }),
                (one.Fault ?? one.Host.Fault) is null ? 0 : 1));
        Gauge(
            "coord.singleton.paused", "Singletons that are paused",
            static one => one.Survey().Records.Count(static key => key.Record.Paused is not null));
    }

    /// <summary>Reports a class until the result is disposed.</summary>
    public static IDisposable Observe(SingletonClass kind)
    {
        Classes[kind] = true;
        return new Observation(kind);
    }

    public static void Failed(string name) => Failures.Add(1, new KeyValuePair<string, object?>(NameTag, name));

    private static void Gauge(string metric, string description, Func<SingletonClass, int> count) =>
        Telemetry.Meter.CreateObservableGauge(
            metric,
            () => Classes.Keys.Select(
                one => new Measurement<int>(count(one), new KeyValuePair<string, object?>(NameTag, one.Name))),
            unit: null, description);

    private sealed class Observation(SingletonClass kind) : IDisposable
    {
        public void Dispose() => Classes.TryRemove(kind, out _);
    }
}
