using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client;

namespace Orleans.Coord.EveryRecipe;

/// <summary>One recipe at one size: its sessions, its callers, and the count of their operations.</summary>
internal sealed class Cell : IAsyncDisposable
{
    public const int Sessions = 8;

    private readonly List<ServiceProvider> _processes = [];
    private readonly List<Task> _callers = [];
    private readonly List<Task> _background = [];
    private readonly CancellationTokenSource _end = new();
    private volatile TaskCompletionSource<long>? _next;
    private volatile bool _isStopping;
    private long _count;

    private Cell(Action<IServiceCollection> addClient, int size) => (AddClient, Size) = (addClient, size);

    /// <summary>Gives services a data source that goes through the door under test.</summary>
    public Action<IServiceCollection> AddClient { get; }

    public int Size { get; }

    public string Path { get; } = $"/{Guid.NewGuid():N}";

    public IGrainFactory Grains => _processes[0].GetRequiredService<IGrainFactory>();

    public static async Task<Cell> OpenAsync(Action<IServiceCollection> addClient, int size)
    {
        var cell = new Cell(addClient, size);
        for (int i = 0; i < Sessions; i++)
        {
            var services = new ServiceCollection();
            addClient(services);
            cell._processes.Add(services.BuildServiceProvider());
        }

        await Task.WhenAll(Enumerable.Range(0, Sessions).Select(n => cell.Source(n).GetAsync().AsTask()));
        return cell;
    }

    /// <summary>The session of a caller. The callers are spread evenly.</summary>
    public CoordDataSource Source(int caller) => _processes[caller % Sessions].GetRequiredService<CoordDataSource>();

    /// <summary>One caller repeats an operation.</summary>
    public void Repeat(Func<Task> operation) => _callers.Add(RunAsync(async () =>
    {
        while (!_isStopping)
        {
            await operation();
            Done();
        }
    }));

    /// <summary>Runs work that the callers need, such as a watcher, until they have ended.</summary>
    public void Keep(Func<CancellationToken, Task> work) => _background.Add(RunAsync(() => work(_end.Token)));

    /// <summary>Counts an operation.</summary>
    public void Done()
    {
        long count = Interlocked.Increment(ref _count);
        _next?.TrySetResult(count);
    }

    /// <summary>Waits for an operation's end, so that a few slow operations are timed whole.</summary>
    public Task<long> CountAsync() => (_next = new(TaskCreationOptions.RunContinuationsAsynchronously)).Task;

    public async ValueTask DisposeAsync()
    {
        _isStopping = true;
        await Task.WhenAll(_callers);
        await _end.CancelAsync();
        await Task.WhenAll(_background);
        await Task.WhenAll(_processes.Select(static process => process.DisposeAsync().AsTask()));
        _end.Dispose();
    }

    private Task RunAsync(Func<Task> work) => Task.Run(async () =>
    {
        try
        {
            await work();
        }
        catch (OperationCanceledException) when (_end.IsCancellationRequested)
        {
            // The callers have ended.
        }
        catch (Exception e)
        {
            // The others might wait for this one for ever.
            await Console.Error.WriteLineAsync(e.ToString());
            Environment.Exit(1);
        }
    });
}
