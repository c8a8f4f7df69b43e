using System.Diagnostics.CodeAnalysis;

namespace Orleans.Coord.Client.Hosting;

/// <summary>Why a host takes no work.</summary>
[Flags]
internal enum Closures
{
    None = 0,

    /// <summary>The setting <c>Coord:Standby</c> is on.</summary>
    Standby = 1,

    /// <summary>The host's clock is wrong, or has not been checked yet.</summary>
    Clock = 2,
}

/// <summary>
/// Says whether a host takes work. It may close and open any number of times. Safe for concurrent use.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The sources have no timer, and runs may outlive the gate")]
internal sealed class WorkGate
{
    private readonly Lock _lock = new();
    private volatile Closures _closures;
    private volatile CancellationTokenSource _period = new();
    private volatile TaskCompletionSource _opened = new();

    public WorkGate() => _opened.SetResult();

    /// <summary>Raised after it has closed or opened.</summary>
    public event Action? Changed;

    public bool IsOpen => _closures == Closures.None;

    /// <summary>Cancelled while the gate is closed, or else when it next closes.</summary>
    public CancellationToken Closed => _period.Token;

    /// <summary>Adds or removes a reason. The gate is open while there is none.</summary>
    public void Set(Closures reason, bool holds)
    {
        lock (_lock)
        {
            bool wasOpen = IsOpen;
            Closures closures = holds ? _closures | reason : _closures & ~reason;
            if (wasOpen == (closures == Closures.None))
            {
                _closures = closures;
                return;
            }

            if (wasOpen)
            {
                _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
                _closures = closures;
                _ = TokenThreads.CancelAsync(_period);
            }
            else
            {
                _period = new();
                _closures = closures;
                _opened.SetResult();
            }
        }

        Changed?.Invoke();
    }

    /// <summary>Runs work each time that the gate is open, with a token that is cancelled when it closes.</summary>
    /// <exception cref="OperationCanceledException">It was stopped.</exception>
    public async Task RunWhileOpenAsync(Func<CancellationToken, Task> work, CancellationToken stop)
    {
        while (true)
        {
            stop.ThrowIfCancellationRequested();
            await _opened.Task.WaitAsync(stop).ConfigureAwait(false);
            using var end = CancellationTokenSource.CreateLinkedTokenSource(stop);

            // A callback that blocks on this token must not delay the host's other work.
            using CancellationTokenRegistration closed = Closed.Register(() => _ = TokenThreads.CancelAsync(end));
            try
            {
                await work(end.Token).ConfigureAwait(false);
                await Task.Delay(Timeout.Infinite, end.Token).ConfigureAwait(false);
            }
            catch (OperationCanceledException) when (end.IsCancellationRequested)
            {
                // The gate has closed, or the host stops.
            }
        }
    }
}
