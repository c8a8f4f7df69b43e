namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Tells which votes against another silo may be older than an outage of the table. Orleans queues a vote until the
/// table answers, and does not probe again. If the quorum needed the accused silo, the vote would be written just when
/// that silo is back, and end it. Orleans drops a vote that is refused, and votes again while its probes still fail.
/// </summary>
/// <param name="probe">The time-out of Orleans' probes.</param>
/// <param name="time">Measures the calls.</param>
internal sealed class StaleVotes(TimeSpan probe, TimeProvider time)
{
    // Orleans' connections may need some seconds longer to recover than the group's.
    private static readonly TimeSpan _recovery = TimeSpan.FromSeconds(10);

    // After failures, Orleans waits for up to a minute before it takes the next vote from its queue.
    private static readonly TimeSpan _longestBackoff = TimeSpan.FromSeconds(75);

    private readonly Lock _gate = new();
    private long? _outageAt;
    private long? _firstVoteAt;

    /// <summary>Runs a call to the table. One that fails, or takes longer than a probe, shows an outage.</summary>
    public async Task<T> ObserveAsync<T>(Func<Task<T>> call)
    {
        long began = time.GetTimestamp();
        bool isAnswered = false;
        try
        {
            T result = await call();
            isAnswered = true;
            return result;
        }
        finally
        {
            if (!isAnswered || time.GetElapsedTime(began) > probe)
            {
                lock (_gate)
                {
                    (_outageAt, _firstVoteAt) = (time.GetTimestamp(), null);
                }
            }
        }
    }

    /// <summary>Whether a vote that arrives now must be refused.</summary>
    public bool Refuses()
    {
        lock (_gate)
        {
            if (_outageAt is not { } outage || (_firstVoteAt is null && time.GetElapsedTime(outage) > _longestBackoff))
            {
                return false;
            }

            // Orleans empties its queue at once when the first vote has reached the table.
            _firstVoteAt ??= time.GetTimestamp();
            return time.GetElapsedTime(outage) < _recovery || time.GetElapsedTime(_firstVoteAt.Value) < 2 * probe;
        }
    }
}
