namespace Orleans.Coord.Server.Silo;

/// <summary>
/// How long a thread has run turns instead of polling its sockets. Thousands of sockets may have expensive requests at
/// the same moment. If the thread ran a turn for each, the last socket would wait for seconds, unseen by the replica's
/// fair lines. Times are in microseconds, on any steady clock.
/// </summary>
internal struct PollingDebt
{
    /// <summary>Fewer connections cannot keep a thread for long.</summary>
    public const int ManyConnections = 100;

    // A switch between threads would cost as much as such a turn.
    private const long CheapUs = 40;

    // One long turn proves nothing, because the system may have stopped the thread.
    private const long MostCountedUs = 1_000;
    private const long MostDebtUs = 5_000;
    private const long RestUs = 100_000;

    private long _debtUs;
    private long _lastEndUs;
    private long _restEndUs;

    /// <summary>Whether the thread must leave turns to another one now.</summary>
    public readonly bool MustOnlyPoll(long nowUs) => nowUs < _restEndUs;

    /// <summary>Notes turns that the thread has run, including the sending of their replies.</summary>
    public void Add(long startUs, long endUs)
    {
        long pauseUs = startUs - _lastEndUs;
        _debtUs = Math.Max(0, _debtUs + Math.Min(endUs - startUs, MostCountedUs) - CheapUs - pauseUs);
        _lastEndUs = endUs;
        if (_debtUs > MostDebtUs)
        {
            (_debtUs, _restEndUs) = (0, endUs + RestUs);
        }
    }
}
