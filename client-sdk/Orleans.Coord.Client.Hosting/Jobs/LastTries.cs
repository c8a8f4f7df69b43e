using System.Diagnostics.CodeAnalysis;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Lets an occurrence's last try run alone in its process. A crash counts against every run that is under way, because
/// nobody knows which one has caused it. Runs that began together again each time would all fail with the guilty one.
/// </summary>
/// <remarks>Each wait has a limit, because a run may last for hours.</remarks>
/// <param name="clock">Measures the limits.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle")]
internal sealed class LastTries(TimeProvider clock)
{
    // How long a last try keeps the next one waiting. These are the suspects, so this is the wait that matters.
    private static readonly TimeSpan ForLastTry = TimeSpan.FromMinutes(10);

    // How long a last try waits for ordinary runs to end, and how long it then keeps new ones from beginning.
    private static readonly TimeSpan ForOthers = TimeSpan.FromSeconds(10);

    private readonly Lock _gate = new();
    private readonly SemaphoreSlim _alone = new(1);
    private readonly HashSet<Turn> _admitted = [];
    private readonly HashSet<Turn> _heldBack = [];
    private int _holds;

    /// <summary>Waits until a run may begin. Dispose the result when its work has ended.</summary>
    public Task<IDisposable> EnterAsync(bool isLastTry, CancellationToken cancellationToken) =>
        isLastTry ? EnterAloneAsync(cancellationToken) : EnterWithOthersAsync(cancellationToken);

    private async Task<IDisposable> EnterWithOthersAsync(CancellationToken cancellationToken)
    {
        var turn = new Turn(Leave);
        lock (_gate)
        {
            if (_holds == 0)
            {
                _admitted.Add(turn);
                return turn;
            }

            _heldBack.Add(turn);
        }

        return await turn.AfterAsync(turn.Admitted.Task, cancellationToken).ConfigureAwait(false);
    }

    private async Task<IDisposable> EnterAloneAsync(CancellationToken cancellationToken)
    {
        await _alone.WaitAsync(cancellationToken).ConfigureAwait(false);
        Task others;
        lock (_gate)
        {
            _holds++;
            others = Task.WhenAll(_admitted.Select(static other => other.Ended.Task));
        }

        var hold = new Turn(_ => EndHold());
        var alone = new Turn(_ => _alone.Release());
        var turn = new Turn(_ =>
        {
            hold.Dispose();
            alone.Dispose();
        });
        await turn.AfterAsync(Task.WhenAny(others, Task.Delay(ForOthers, clock, cancellationToken)), cancellationToken)
            .ConfigureAwait(false);
        _ = EndAfterAsync(hold, ForOthers);
        _ = EndAfterAsync(alone, ForLastTry);
        return turn;
    }

    private async Task EndAfterAsync(Turn turn, TimeSpan limit)
    {
        await turn.Ended.Task.WaitAsync(limit, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        turn.Dispose();
    }

    // Those that were held back count as running at once, so the next last try waits for them, and none starves.
    private void EndHold()
    {
        lock (_gate)
        {
            if (--_holds == 0)
            {
                foreach (Turn turn in _heldBack)
                {
                    _admitted.Add(turn);
                    turn.Admitted.SetResult();
                }

                _heldBack.Clear();
            }
        }
    }

    private void Leave(Turn turn)
    {
        lock (_gate)
        {
            _admitted.Remove(turn);
            _heldBack.Remove(turn);
        }
    }

    private sealed class Turn(Action<Turn> end) : IDisposable
    {
        public TaskCompletionSource Admitted { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        /// <summary>Returns this after a wait. If that is cancelled, it ends the turn.</summary>
        public async Task<IDisposable> AfterAsync(Task wait, CancellationToken cancellationToken)
        {
            try
            {
                await wait.WaitAsync(cancellationToken).ConfigureAwait(false);
                cancellationToken.ThrowIfCancellationRequested();
                return this;
            }
            catch (OperationCanceledException)
            {
                Dispose();
                throw;
            }
        }

        public void Dispose()
        {
            if (Ended.TrySetResult())
            {
                end(this);
            }
        }
    }
}
