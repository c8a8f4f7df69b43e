namespace Orleans.Coord.Recipes;

/// <summary>
/// The two time limits of one call. The caller's time-out limits only the wait for others: when it is over, the call
/// looks once more, and returns null if somebody else still comes first. From then on the servers have
/// <see cref="CoordClientOptions.OperationTimeout"/> to answer. So a slow server does not make a free lock look taken,
/// and a silent one is an error.
/// </summary>
internal sealed class WaitLimit : IDisposable
{
    // A time-out above 24 days counts as none.
    private static readonly TimeSpan LongestTimer = TimeSpan.FromMilliseconds(int.MaxValue);

    private readonly CancellationToken _caller;
    private readonly CancellationTokenSource? _others;
    private readonly CancellationTokenSource? _answers;
    private readonly CancellationTokenRegistration _cancelling;
    private readonly CancellationTokenRegistration _starting;

    /// <summary>Waits until the token is cancelled. This one needs no disposing.</summary>
    public WaitLimit(CancellationToken cancellationToken) => _caller = Token = cancellationToken;

    /// <param name="timeout">How long to wait for others; zero for not at all.</param>
    /// <param name="options">The client's options.</param>
    /// <param name="cancellationToken">The caller's token.</param>
    public WaitLimit(TimeSpan timeout, CoordClientOptions options, CancellationToken cancellationToken)
        : this(cancellationToken)
    {
        Checked(timeout);
        cancellationToken.ThrowIfCancellationRequested();
        if (timeout == Timeout.InfiniteTimeSpan || timeout > LongestTimer)
        {
            return;
        }

        var answers = new CancellationTokenSource(Timeout.InfiniteTimeSpan, options.TimeProvider);
        (_answers, Token) = (answers, answers.Token);
        _cancelling = cancellationToken.UnsafeRegister(_ => answers.Cancel(), null);
        _others = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        _starting = _others.Token.UnsafeRegister(_ => answers.CancelAfter(options.OperationTimeout), null);
        if (timeout == TimeSpan.Zero)
        {
            _others.Cancel();
        }
        else
        {
            _others.CancelAfter(timeout);
        }
    }

    /// <summary>The token for requests. Cancelled when the caller gives up, or the servers' time is over.</summary>
    public CancellationToken Token { get; }

    /// <summary>Whether there is time left to wait for others.</summary>
    public bool MayWait => !IsOver && _others?.IsCancellationRequested != true;

    /// <summary>Makes it a single attempt that has no time limit of its own for the servers.</summary>
    public bool IsOver { get; init; }

    /// <summary>Refuses a negative time-out.</summary>
    public static TimeSpan Checked(TimeSpan timeout) => timeout >= TimeSpan.Zero || timeout == Timeout.InfiniteTimeSpan
        ? timeout
        : throw new ArgumentOutOfRangeException(nameof(timeout), timeout, "It must be infinite, or not negative");

    /// <summary>Waits for something that others do, or until <see cref="MayWait"/> is false.</summary>
    public async Task UntilAsync(Task change)
    {
        await change.WaitAsync(_others?.Token ?? _caller).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _caller.ThrowIfCancellationRequested();
        if (change.IsCompleted)
        {
            await change.ConfigureAwait(false);
        }
    }

    public void Dispose()
    {
        _cancelling.Dispose();
        _starting.Dispose();
        _others?.Dispose();
        _answers?.Dispose();
    }
}
