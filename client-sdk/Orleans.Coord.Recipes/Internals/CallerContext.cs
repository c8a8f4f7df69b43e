namespace Orleans.Coord.Recipes;

/// <summary>
/// Where a caller's own code continues after an <c>await</c>: its synchronization context, or else its task scheduler,
/// as in a grain. A recipe that calls the caller's delegates from a loop of its own runs them there.
/// </summary>
internal sealed class CallerContext
{
    private readonly SynchronizationContext? _context;
    private readonly TaskScheduler _scheduler;

    /// <summary>Captures the context of the calling code.</summary>
    public CallerContext()
    {
        _context = SynchronizationContext.Current;
        _scheduler = _context is null ? TaskScheduler.Current : TaskScheduler.FromCurrentSynchronizationContext();
    }

    private bool IsCurrent => _context is null
        ? _scheduler == TaskScheduler.Default || _scheduler == TaskScheduler.Current
        : _context == SynchronizationContext.Current;

    public Task RunAsync(Func<Task> work) => IsCurrent
        ? work()
        : Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.DenyChildAttach, _scheduler).Unwrap();

    public Task InvokeAsync(Action work) => RunAsync(() =>
    {
        work();
        return Task.CompletedTask;
    });
}
