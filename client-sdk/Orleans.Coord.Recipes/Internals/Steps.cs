namespace Orleans.Coord.Recipes;

/// <summary>Waits with limits, for steps that must not be cut short.</summary>
internal static class Steps
{
    private static readonly CoordClientOptions Defaults = new();

    /// <summary>A client's options; the defaults if it is a test's replacement.</summary>
    public static CoordClientOptions OptionsOf(ICoordClient client) =>
        client is CoordClient own ? own.Session.Options : Defaults;

    /// <summary>The error of a call that the servers did not answer in time.</summary>
    public static CoordTimeoutException Unanswered(ICoordClient client, string path, bool outcomeUnknown) => new(
        path,
        $"The call at {path} was not answered within {OptionsOf(client).OperationTimeout.TotalSeconds:0.###} s"
        + (client is CoordClient own ? $": {own.Session.Whereabouts}." : ".")
        + (outcomeUnknown ? " The write may have happened, or may still happen." : ""),
        outcomeUnknown);

    /// <summary>
    /// Waits for a step, at most <see cref="CoordClientOptions.OperationTimeout"/>. After that it goes on by itself.
    /// </summary>
    public static async Task InTimeAsync(
        Task step, ICoordClient client, string path, bool writes, CancellationToken cancellationToken = default)
    {
        CoordClientOptions options = OptionsOf(client);
        await step.WaitAsync(options.OperationTimeout, options.TimeProvider, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!step.IsCompleted)
        {
            step.Forget();
            cancellationToken.ThrowIfCancellationRequested();
            throw Unanswered(client, path, outcomeUnknown: writes);
        }

        await step.ConfigureAwait(false);
    }

    /// <summary>Turns a wait that ran out of time into an exception.</summary>
    public static async Task<T> OrThrowAsync<T>(Task<T?> attempt, string path)
        where T : class =>
        await attempt.ConfigureAwait(false) ?? throw new TimeoutException($"Not granted in time: {path}");

    /// <summary>
    /// Waits for a step that leaves something behind, such as a znode. If the caller gives up, the step continues by
    /// itself, and its result is undone.
    /// </summary>
    public static async Task<T> OrUndoAsync<T>(Task<T> step, Func<T, Task> undo, CancellationToken cancellationToken)
    {
        try
        {
            return await step.WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            UndoAsync(step, undo).Forget();
            throw;
        }
    }

    /// <summary>
    /// Does not wait for a task. If the task fails, the session has ended, and its result no longer matters.
    /// </summary>
    public static void Forget(this Task task) => _ = task.ContinueWith(
        static ended => _ = ended.Exception,
        CancellationToken.None,
        TaskContinuationOptions.OnlyOnFaulted | TaskContinuationOptions.ExecuteSynchronously,
        TaskScheduler.Default);

    private static async Task UndoAsync<T>(Task<T> step, Func<T, Task> undo) =>
        await undo(await step.ConfigureAwait(false)).ConfigureAwait(false);
}
