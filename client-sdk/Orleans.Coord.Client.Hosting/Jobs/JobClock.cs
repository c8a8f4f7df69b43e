using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// The clock of a host's jobs. A clock that is a day ahead would run every job early, and leave records that keep it
/// silent afterwards. So this compares it with the servers' or the database's, and closes the gate while they differ.
/// </summary>
/// <remarks>A <see cref="TimeProvider"/> of the application, as in a test, is not compared with anything.</remarks>
internal sealed class JobClock
{
    /// <summary>How far two clocks may differ. A few minutes lose no run, and must not stop the jobs.</summary>
    public static readonly TimeSpan Tolerance = TimeSpan.FromMinutes(5);

    private const int FailuresBeforeTrust = 3;

    private static readonly TimeSpan Tick = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan LongestRead = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan CheckEvery = TimeSpan.FromHours(1);

    private readonly CoordDataSource _source;
    private readonly ReferenceClock? _reference;
    private readonly WorkHost _work;
    private readonly WorkGate _gate;
    private readonly ILogger _log;
    private volatile Reading? _reading;
    private volatile string? _problem;
    private volatile bool _hasJumped;
    private long _tickedAt = Stopwatch.GetTimestamp();

    /// <param name="source">The jobs' sessions, and their clock.</param>
    /// <param name="reference">The clock to compare with; null for the servers'.</param>
    /// <param name="work">Tells others about a wrong clock.</param>
    /// <param name="gate">The jobs' gate. It stays closed until the first comparison.</param>
    public JobClock(CoordDataSource source, ReferenceClock? reference, WorkHost work, WorkGate gate)
    {
        (_source, _reference, _work, _gate, _log) = (source, reference, work, gate, work.LogOf(typeof(JobService)));
        gate.Set(Closures.Clock, IsChecked);
    }

    /// <summary>Why this host runs no jobs, in a sentence; null if its clock is right.</summary>
    public string? Problem => _problem;

    /// <summary>
    /// The time. While the host's clock is wrong, it is the reference's, so no record gets a wrong one.
    /// </summary>
    public DateTimeOffset Now
    {
        get
        {
            DateTimeOffset own = _source.TimeProvider.GetUtcNow();
            if (_reading is not { } reading)
            {
                return own;
            }

            // The steady clock may jump together with the wall clock, as when a virtual machine is restored.
            DateTimeOffset expected = reading.Time + Stopwatch.GetElapsedTime(reading.Timestamp);
            bool isRight = (own - expected).Duration() <= Tolerance;
            _hasJumped |= !isRight || Stopwatch.GetElapsedTime(Volatile.Read(ref _tickedAt)) > Tolerance;
            return isRight ? own : expected;
        }
    }

    /// <summary>Whether the clock is wrong, or has jumped since it was checked. No run may begin then.</summary>
    public bool IsInDoubt => _hasJumped;

    private bool IsChecked => _source.TimeProvider == TimeProvider.System;

    /// <summary>Checks the clock at once, after each jump, and every hour, until it is stopped.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        for (int failures = 0; IsChecked;)
        {
            TimeSpan rest = CheckEvery;
            try
            {
                Judge(await ReadAsync(stop).ConfigureAwait(false));
                failures = 0;
            }
            catch (Exception e) when (!stop.IsCancellationRequested)
            {
                rest = ++failures < FailuresBeforeTrust ? Tick : 30 * Tick;
                if (failures >= FailuresBeforeTrust && _problem is null && (_reading is null || _hasJumped))
                {
                    // A check that is refused must not stop the jobs for good.
                    JobLog.UncheckedClock(_log, e);
                    Judge(new(DateTimeOffset.UtcNow, Stopwatch.GetTimestamp()));
                }
            }

            await RestAsync(rest, stop).ConfigureAwait(false);
        }
    }

    private async Task RestAsync(TimeSpan rest, CancellationToken stop)
    {
        long began = Stopwatch.GetTimestamp();
        do
        {
            await Task.Delay(Tick, stop).ConfigureAwait(false);
            _ = Now;
            Volatile.Write(ref _tickedAt, Stopwatch.GetTimestamp());
        }
        while (!_hasJumped && Stopwatch.GetElapsedTime(began) < rest);
    }

    private async Task<Reading> ReadAsync(CancellationToken stop)
    {
        CoordClient client = await _source.UsingReserve(ReserveLevel.Cluster, JobState.HostsPath)
            .WaitForConnectedAsync(stop).ConfigureAwait(false);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(LongestRead);
        if (_reference is not null)
        {
            return new(await _reference.ReadAsync(limit.Token).ConfigureAwait(false), Stopwatch.GetTimestamp());
        }

        // The protocol tells the servers' time only as that of a write.
        await client.EnsureAsync(JobState.HostsPath, limit.Token).ConfigureAwait(false);
        Stat written = await client.SetAsync(JobState.HostsPath, default, cancellationToken: limit.Token)
            .ConfigureAwait(false);
        return new(DateTimeOffset.FromUnixTimeMilliseconds(written.Mtime), Stopwatch.GetTimestamp());
    }

    private void Judge(Reading reading)
    {
        TimeSpan lead = DateTimeOffset.UtcNow - reading.Time;
        bool isWrong = lead.Duration() > Tolerance;
        Volatile.Write(ref _tickedAt, reading.Timestamp);
        (_reading, _hasJumped) = (reading, isWrong);
        if (isWrong && _problem is null)
        {
            _work.ClockProblem = _problem =
                $"The clock of {ThisProcess.Name} is {TimeSpan.FromSeconds((long)Math.Abs(lead.TotalSeconds))} "
                + $"{(lead > TimeSpan.Zero ? "ahead of" : "behind")} that of the "
                + $"{(_reference is null ? "servers" : "database")}, so it runs no jobs. Set the clock that is wrong.";
            JobLog.WrongClock(_log, _problem);
        }
        else if (!isWrong && _problem is not null)
        {
            _work.ClockProblem = _problem = null;
            JobLog.RightClock(_log);
        }

        _gate.Set(Closures.Clock, isWrong);
    }

    /// <summary>The reference's time, and the steady clock's at that moment.</summary>
    private sealed record Reading(DateTimeOffset Time, long Timestamp);
}
