using Spectre.Console;

namespace Orleans.Coord.Cli;

/// <summary>
/// Shows the progress of long work as a bar, which disappears at the end. Quick work shows nothing.
/// </summary>
/// <param name="console">Makes the console to draw on; null to show nothing.</param>
/// <param name="what">The work, in a few words.</param>
internal sealed class ProgressLine(Func<IAnsiConsole>? console, string what) : IDisposable
{
    private static readonly TimeSpan _firstAfter = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _every = TimeSpan.FromMilliseconds(100);

    private readonly TaskCompletionSource _ended = new();
    private Thread? _drawing;
    private long _done;

    /// <summary>The number of items to process; 0 while it is unknown.</summary>
    public long Total { get; set; }

    /// <summary>Shows how many items are done.</summary>
    public void Show(long done)
    {
        Volatile.Write(ref _done, done);
        if (console is not null && _drawing is null)
        {
            // On its own thread, the bar also moves while the work waits for a server.
            _drawing = new Thread(Draw) { IsBackground = true };
            _drawing.Start();
        }
    }

    /// <summary>Shows the progress while the caller goes through items, and stops it at Ctrl-C.</summary>
    public IEnumerable<T> Over<T>(IEnumerable<T> items, CancellationToken cancellation)
    {
        long done = 0;
        foreach (T item in items)
        {
            cancellation.ThrowIfCancellationRequested();
            Show(++done);
            yield return item;
        }
    }

    /// <summary>Clears the line.</summary>
    public void Dispose()
    {
        _ended.TrySetResult();
        _drawing?.Join();
    }

    private void Draw()
    {
        if (_ended.Task.Wait(_firstAfter))
        {
            return;
        }

        Progress progress = console!().Progress().AutoClear(true).AutoRefresh(false)
            .Columns(new ProgressBarColumn { Width = 24 }, new TaskDescriptionColumn(), new ElapsedTimeColumn());
        progress.Start(screen =>
        {
            ProgressTask task = screen.AddTask(Markup.Escape(what));
            do
            {
                (long done, long total) = (Volatile.Read(ref _done), Total);
                (task.IsIndeterminate, task.MaxValue) = (total == 0, Math.Max(total, done + 1));
                task.Value = done;
                task.Description = Markup.Escape($"{what}: {done:N0}" + (total > 0 ? $" of {total:N0}" : ""));
                screen.Refresh();
            }
            while (!_ended.Task.Wait(_every));
        });
    }
}
