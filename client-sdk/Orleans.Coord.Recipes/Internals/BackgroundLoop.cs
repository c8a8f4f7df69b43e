namespace Orleans.Coord.Recipes;

/// <summary>Repeats a recipe's work in the background, until the recipe is disposed or the work fails.</summary>
internal sealed class BackgroundLoop : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private int _disposed;

    public BackgroundLoop(Func<CancellationToken, Task> round) =>
        Completion = Background.RunAsync(() => RunAsync(round));

    public Task Completion { get; }

    public bool IsDisposed => Volatile.Read(ref _disposed) != 0;

    /// <summary>Waits until a task or the loop ends, and throws what that one has thrown.</summary>
    public Task WaitForAsync(Task task, CancellationToken cancellationToken) =>
        Task.WhenAny(task, Completion).WaitAsync(cancellationToken).Unwrap();

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) == 0)
        {
            await _stop.CancelAsync().ConfigureAwait(false);
            await Completion.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _stop.Dispose();
        }
    }

    private async Task RunAsync(Func<CancellationToken, Task> round)
    {
        try
        {
            while (!_stop.IsCancellationRequested)
            {
                await round(_stop.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (_stop.IsCancellationRequested)
        {
            // Disposed.
        }
    }
}
