namespace Orleans.Coord.Recipes;

/// <summary>Work on one znode that can succeed only once. So only one of an owner's callers does it.</summary>
internal sealed class SharedStep : PathState<SharedStep>
{
    private Task _step = Task.CompletedTask;

    /// <summary>Starts the step and returns true, or returns false and the step that is under way.</summary>
    public static bool TryStart(object owner, string path, Func<Task> start, out Task step)
    {
        using SharedStep shared = Join(owner, path);
        lock (shared.Gate)
        {
            bool isOwn = shared._step.IsCompleted;
            if (isOwn)
            {
                shared._step = start();
                KeepAsync(Join(owner, path)).Forget();
            }

            step = shared._step;
            return isOwn;
        }
    }

    private static async Task KeepAsync(SharedStep shared)
    {
        using (shared)
        {
            await shared._step.ConfigureAwait(false);
        }
    }
}
