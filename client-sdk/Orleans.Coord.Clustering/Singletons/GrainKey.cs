using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Clustering;

/// <summary>
/// One singleton grain, on one silo. An attempt only wakes the grain. The term runs wherever Orleans has the
/// activation: a call may have placed it, or a failure may have sent it on. That silo's loop adopts the term.
/// </summary>
internal sealed class GrainKey(GrainSingletons kind, string name) : SingletonKey(kind, name)
{
    // Calls fail for a moment whenever a silo leaves. Only this many in a row are worth a warning.
    private const int FailuresBeforeWarning = 12;

    private static readonly TimeSpan Retry = TimeSpan.FromMilliseconds(250);

    // A call to a dead silo is not answered until the cluster knows. The next call may find another silo before that.
    private static readonly TimeSpan CallPatience = TimeSpan.FromSeconds(1);

    // A grain that has come here against the plan stays for a while, and twice as long each time it is back.
    private static readonly TimeSpan FirstStay = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan LongestStay = TimeSpan.FromHours(1);

    private Action<string>? _migrate;
    private SingletonTerm? _leaving;
    private (TimeSpan Since, TimeSpan Length, string? AwayFrom) _stay;
    private int _failedWakes;

    private TimeProvider Clock => Class.Host.Clock;

    /// <inheritdoc cref="GrainSingletons.BeginTerm"/>
    public SingletonTerm BeginTerm(Action<string> migrate, bool isNew)
    {
        if (isNew)
        {
            string? chosen = Hosts.FirstOrDefault();
            TimeSpan length = chosen is not null && chosen == _stay.AwayFrom ? 2 * _stay.Length : FirstStay;
            _stay = (Loop.Now, length < LongestStay ? length : LongestStay, chosen == Class.Host.Id ? null : chosen);
        }

        _migrate = migrate;
        return new(this, Loop.Adopt(this));
    }

    public void EndTerm(SingletonTerm term) => term.Attempt.End(_leaving == term ? WorkEnd.SentOn : WorkEnd.Term);

    // The cause of the failure may be on this silo. Each silo gets its turn.
    public override void Failed(SingletonTerm term)
    {
        lock (Loop.Gate)
        {
            if (Hosts.Length > 1)
            {
                TryMove(term, Hosts[(Array.IndexOf(Hosts, Class.Host.Id) + 1) % Hosts.Length]);
            }
        }
    }

    public override async Task HandOverAsync(WorkAttempt attempt)
    {
        CancellationToken stop = Class.Host.Stopping;

        // It looks now and then, because the stay ends when another silo is chosen.
        while (StayLeft(attempt) is { Ticks: > 0 } stay)
        {
            await attempt.Ended.WaitAsync(stay < FirstStay ? WorkLoop.SleepFor(stay) : FirstStay, Clock, stop)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            stop.ThrowIfCancellationRequested();
        }

        using Semaphores.Place place = await kind.Moves.EnterAsync(stop).ConfigureAwait(false);
        string chosen;
        lock (Loop.Gate)
        {
            if (!attempt.IsHandingOver || attempt.Stop.IsCancellationRequested || Term is not { } term
                || !TryMove(term, chosen = Hosts[0]))
            {
                return;
            }
        }

        await FollowMoveAsync(attempt, chosen).ConfigureAwait(false);
    }

    protected override async Task<WorkEnd> StartAsync(WorkAttempt attempt)
    {
        if (await TryWakeAsync(Class.Host.Id).ConfigureAwait(false))
        {
            LookAgainAfter(Retry);
        }
        else
        {
            // The failed start keeps its place for a moment. So many keys that fail make few calls.
            await Task.Delay(Retry, Clock, attempt.Stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        return WorkEnd.Done;
    }

    private TimeSpan StayLeft(WorkAttempt attempt)
    {
        lock (Loop.Gate)
        {
            return attempt.IsHandingOver && Hosts is [var chosen, ..] && chosen == _stay.AwayFrom
                ? _stay.Since + _stay.Length - Loop.Now
                : TimeSpan.Zero;
        }
    }

    private bool TryMove(SingletonTerm term, string silo)
    {
        if (_leaving == term || Term != term)
        {
            return false;
        }

        _leaving = term;
        _migrate!(silo);
        return true;
    }

    // A grain leaves only when its calls have ended. One that takes long must not hold up the other moves.
    private async Task FollowMoveAsync(WorkAttempt attempt, string chosen)
    {
        await attempt.Ended.WaitAsync(CallPatience, Clock, Class.Host.Stopping)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (attempt.Ended.IsCompleted && !await TryWakeAsync(chosen).ConfigureAwait(false))
        {
            // The chosen silo cannot run it, so this one does again.
            await TryWakeAsync(Class.Host.Id).ConfigureAwait(false);
        }
    }

    private async Task<bool> TryWakeAsync(string silo)
    {
        CancellationToken stop = Class.Host.Stopping;
        stop.ThrowIfCancellationRequested();
        Task call = kind.WakeAsync(Name, silo);
        call.Ignore();
        await call.WaitAsync(CallPatience, Clock, stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (call.Exception?.InnerException is not { } error)
        {
            _failedWakes = 0;
            return true;
        }

        LogLevel level = ++_failedWakes < FailuresBeforeWarning || stop.IsCancellationRequested
            ? LogLevel.Debug
            : Class.Host.Causes.LevelOf($"{Class.Name} wake", error);
        string title = Class.TitleOf(Name);
        SingletonLog.NotWoken(Class.Host.Log, level, title, error);
        return false;
    }
}
