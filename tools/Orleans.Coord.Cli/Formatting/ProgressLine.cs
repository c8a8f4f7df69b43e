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

    private readonly Lock _gate = new();
    private TaskCompletionSource _ended = new();
    private Thread? _drawing;
    private long _count;
    private long _done;
    private long _whole;

    /// <summary>The number of items to process; 0 while it is unknown.</summary>
    public long Total { get; set; }

    /// <summary>Where <see cref="Say"/> prints.</summary>
    public TextWriter Notes { get; init; } = TextWriter.Null;

    /// <summary>A bar and notes on the standard error of this process.</summary>
    public static ProgressLine OfProcess(string what) =>
        new(Console.IsErrorRedirected ? null : Terminal.OfProcess().RichError, what) { Notes = Console.Error };

    /// <summary>Prints a line of its own. The bar is gone until there is progress again.</summary>
    public void Say(string line)
    {
        Dispose();
        Notes.WriteLine("coord: " + line);
    }

    /// <summary>Shows how many items are done.</summary>
    public void Show(long done) => Show(done, done, Total);

    /// <summary>Shows how many items are done, with a bar for another measure, such as the bytes of a file.</summary>
    /// <param name="count">The number of items.</param>
    /// <param name="done">How much of the work is done.</param>
    /// <param name="whole">The amount of work; 0 if it is unknown.</param>
    public void Show(long count, long done, long whole)
    {
        (_count, _done, _whole) = (count, done, whole);
        lock (_gate)
        {
            if (console is not null && _drawing is null)
            {
                // On its own thread, the bar also moves while the work waits for a server.
                _drawing = new Thread(Draw) { IsBackground = true };
                _drawing.Start();
            }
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
        lock (_gate)
        {
            _ended.SetResult();
            _drawing?.Join();
            (_ended, _drawing) = (new(), null);
        }
    }

    private void Draw()
    {
        if (_ended.Task.Wait(_firstAfter))
        {
            return;
        }

        IAnsiConsole terminal = console!();
        Progress progress = terminal.Progress().AutoClear(true).AutoRefresh(false)
            .Columns(new ProgressBarColumn { Width = 24 }, new TaskDescriptionColumn(), new ElapsedTimeColumn());
        progress.Start(screen =>
        {
            // A process that is killed would leave the cursor hidden.
            terminal.Cursor.Show();
            ProgressTask task = screen.AddTask(Markup.Escape(what));
            do
            {
                (long done, long whole) = (Volatile.Read(ref _done), Volatile.Read(ref _whole));
                (task.IsIndeterminate, task.MaxValue) = (whole == 0, Math.Max(whole, done + 1));
                task.Value = done;
                task.Description = Markup.Escape($"{what}: {_count:N0}" + (Total > 0 ? $" of {Total:N0}" : ""));
                screen.Refresh();
            }
            while (!_ended.Task.Wait(_every));
        });
    }
}
