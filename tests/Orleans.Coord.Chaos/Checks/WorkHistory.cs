using System.Collections.Concurrent;

namespace Orleans.Coord.Chaos.Checks;

/// <summary>Checks that work follows its host's life: none begins before the start, and a stop repeats none.</summary>
internal sealed class WorkHistory
{
    /// <summary>The kind of a fact: a run of three seconds begins. Its value is the occurrence.</summary>
    public const string RunBegins = "run-begins";

    /// <summary>The kind of a fact: a job or a singleton works, although its application has not started.</summary>
    public const string BeforeStart = "before-start";

    /// <summary>The kind of a fact: an application's start has come to the service that fails.</summary>
    public const string StartFails = "start-fails";

    private readonly ConcurrentQueue<Fact> _facts = new();
    private readonly ConcurrentQueue<Fact> _stopped = new();

    public static bool Concerns(Fact fact) => fact.Kind is RunBegins or BeforeStart or StartFails;

    public void Add(Fact fact)
    {
        if (Concerns(fact))
        {
            _facts.Enqueue(fact);
        }
    }

    /// <summary>The facts of a kind since a moment. Those of the worker have the silo 0.</summary>
    public IEnumerable<Fact> Since(long moment, string kind) =>
        _facts.Where(fact => fact.Kind == kind && fact.Begun > moment);

    /// <summary>The host of this run was stopped cleanly while the run was under way.</summary>
    public void StoppedDuring(Fact run) => _stopped.Enqueue(run);

    public IEnumerable<string> Check() => Since(0, BeforeStart)
        .Select(fact => $"{fact.Name} worked in an application that had not started").Distinct()
        .Concat(
            from run in _stopped
            where Since(run.Begun, RunBegins)
                .Any(again => again.Value == run.Value && IsOfWorker(again) == IsOfWorker(run))
            select $"the run of {run.Value} was under way at a clean stop, and was repeated");

    /// <summary>The worker and the silos each have a job of their own.</summary>
    public static bool IsOfWorker(Fact run) => run.Silo == 0;
}
