namespace Orleans.Coord.Recipes;

/// <summary>
/// Lets a session's waiters share their reads of a line. If each listed it alone, memory and traffic would grow with
/// the square of their number. One read is under way at a time, and all who come meanwhile share the next one. So no
/// answer is older than its caller's own earlier requests.
/// </summary>
/// <typeparam name="T">The answer. Reads of one path with the same type must be the same read.</typeparam>
internal sealed class SharedRead<T> : PathState<SharedRead<T>>
{
    private Task _last = Task.CompletedTask;
    private Task<T>? _unsent;

    public static async Task<T> ReadAsync(
        ICoordClient client, string path, Func<Task<T>> read, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        using SharedRead<T> shared = Join(client, path);
        return await shared.NextAsync(read).WaitAsync(cancellationToken).ConfigureAwait(false);
    }

    private Task<T> NextAsync(Func<Task<T>> read)
    {
        lock (Gate)
        {
            if (_unsent is not null)
            {
                return _unsent;
            }

            Task<T> next = _last.IsCompleted ? read() : _unsent = ReadAfterAsync(_last, read);
            next.Forget();
            _last = next;
            return next;
        }
    }

    private async Task<T> ReadAfterAsync(Task earlier, Func<Task<T>> read)
    {
        await earlier.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ForceYielding);
        lock (Gate)
        {
            _unsent = null;
        }

        return await read().ConfigureAwait(false);
    }
}
