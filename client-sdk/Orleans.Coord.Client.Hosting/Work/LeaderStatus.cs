namespace Orleans.Coord.Client.Hosting;

/// <summary>How a leader service fares in this process. Safe for concurrent use.</summary>
/// <param name="first">Its record before its first term.</param>
/// <param name="clock">Measures the terms.</param>
/// <param name="changed">Called after each change.</param>
internal sealed class LeaderStatus(LeaderRecord first, TimeProvider clock, Action changed)
{
    private readonly Lock _gate = new();
    private volatile LeaderRecord _record = first;

    public LeaderRecord Record => _record;

    public void SetLeads(bool leads) => Change(record => record with { Leads = leads });

    /// <summary>Notes an error, and how long the term had lasted.</summary>
    public void Failed(Exception error, TimeSpan after) => Change(record => record with
    {
        Error = new(ErrorText.Of(error), clock.GetUtcNow(), ThisProcess.Name, after),
        IsFailing = true,
    });

    public void Recovered() => Change(static record => record with { IsFailing = false });

    /// <summary>
    /// Ends the failure if the result is not disposed for long enough. A candidacy that lasts shows that some leader
    /// does, whether it is this process or one before it in the line.
    /// </summary>
    public ITimer? RecoverIfItLasts() => _record is { IsFailing: true, Error: { } error }
        ? clock.CreateTimer(_ => Recovered(), null, error.Proof, Timeout.InfiniteTimeSpan)
        : null;

    private void Change(Func<LeaderRecord, LeaderRecord> change)
    {
        lock (_gate)
        {
            LeaderRecord next = change(_record);
            if (next == _record)
            {
                return;
            }

            _record = next;
        }

        changed();
    }
}
