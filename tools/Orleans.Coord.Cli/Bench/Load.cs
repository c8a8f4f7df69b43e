using System.Diagnostics;
using System.Globalization;

namespace Orleans.Coord.Cli;

/// <summary>How much load, and for how long.</summary>
/// <param name="Clients">How many sessions, each with its own connection.</param>
/// <param name="Depth">Concurrent requests of each session.</param>
/// <param name="Bytes">Data of each znode.</param>
/// <param name="Znodes">The total number of znodes.</param>
/// <param name="Time">The longest time for each kind of request.</param>
internal sealed record LoadOptions(int Clients, int Depth, int Bytes, int Znodes, TimeSpan Time);

/// <summary>
/// Loads the servers with one kind of request at a time. The znodes are ephemeral and their parent is a container, so
/// nothing is left behind even if this process is killed.
/// </summary>
internal sealed class Load(CommandContext context, LoadOptions options, string root) : IAsyncDisposable
{
    private const int WarmUpRequests = 2000;

    private readonly List<CoordClient> _clients = [];
    private readonly byte[] _data = new byte[options.Bytes];

    // How many znodes each lane created. A lane sends one request at a time, and uses only its own znodes.
    private readonly int[] _made = new int[options.Clients * options.Depth];

    /// <summary>Connects, and creates the parent.</summary>
    /// <exception cref="CliException">No server answers in time.</exception>
    public async Task OpenAsync()
    {
        await context.AskAsync((client, limit) => client.CreateAsync(
            root, ReadOnlyMemory<byte>.Empty, CreateMode.Container, cancellationToken: limit));
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(context.Cancellation);
        limit.CancelAfter(context.Link.Settings.Timeout);
        for (int i = 0; i < options.Clients; i++)
        {
            _clients.Add(new CoordClient(context.Link.Settings.ToClientOptions()));
        }

        try
        {
            await Task.WhenAll(_clients.Select(client => client.WaitForConnectedAsync(limit.Token)));
            // The first calls in this process are slow because its code is not compiled yet. Keep them out of the
            // figures.
            await Task.WhenAll(Enumerable.Range(0, WarmUpRequests).Select(
                i => _clients[i % _clients.Count].ExistsAsync(root, limit.Token)));
        }
        catch (OperationCanceledException) when (!context.Cancellation.IsCancellationRequested)
        {
            throw new CliException(
                $"The servers did not start {options.Clients} sessions in time. Use fewer with --clients, or wait "
                + "longer with --timeout.", ExitCode.Unreachable);
        }
    }

    /// <summary>Creates the znodes, writes them, reads them, and deletes them.</summary>
    public async Task<List<LoadResult>> MeasureAsync() =>
    [
        await RunAsync("create", once: true, (client, path, stop) =>
            client.CreateAsync(path, _data, CreateMode.Ephemeral, cancellationToken: stop)),
        await RunAsync("set", once: false, (client, path, stop) =>
            client.SetAsync(path, _data, cancellationToken: stop)),
        await RunAsync("get", once: false, (client, path, stop) => client.GetAsync(path, stop)),
        await RunAsync("delete", once: true, (client, path, stop) => client.DeleteAsync(path, cancellationToken: stop)),
    ];

    /// <summary>Ends the sessions, which deletes their znodes. Then deletes the parent.</summary>
    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_clients.Select(static client => client.DisposeAsync().AsTask()));
        try
        {
            // Ctrl-C ends the load, not the clean-up.
            await context.Link.AskAsync(
                (client, limit) => client.DeleteRecursiveAsync(root, cancellationToken: limit), CancellationToken.None);
        }
        catch (Exception e) when (Failures.Explain(e) is { } why)
        {
            context.Note($"{root} still exists ({why.Message}). The server deletes an empty container by itself");
        }
    }

    private async Task<LoadResult> RunAsync(
        string operation, bool once, Func<CoordClient, string, CancellationToken, Task> ask)
    {
        using ProgressLine progress = context.Progress(operation);
        long start = Stopwatch.GetTimestamp();
        long deadline = start + (long)(options.Time.TotalSeconds * Stopwatch.Frequency);
        var lanes = new Lane[_made.Length];
        await Task.WhenAll(lanes.Select((_, number) => Task.Run(async () =>
        {
            lanes[number] = new Lane();
            await SendAsync(number, lanes[number], deadline, once, ask, number == 0 ? progress : null);
        })));
        TimeSpan elapsed = Stopwatch.GetElapsedTime(start);
        context.Cancellation.ThrowIfCancellationRequested();
        for (int i = 0; i < _made.Length && operation == "create"; i++)
        {
            _made[i] = lanes[i].Times.Count;
        }

        return new(
            operation, elapsed, [.. lanes.SelectMany(static lane => lane.Times).Order()],
            lanes.Sum(static lane => lane.Failures));
    }

    private async Task SendAsync(
        int number, Lane lane, long deadline, bool once, Func<CoordClient, string, CancellationToken, Task> ask,
        ProgressLine? progress)
    {
        int znodes = _made[number] > 0 ? _made[number] : Math.Max(1, options.Znodes / _made.Length);
        for (int i = 0; !once || i < znodes; i++)
        {
            long begun = Stopwatch.GetTimestamp();
            // Each lane sends at least one request, however slow the servers are. Later operations need its znode.
            if ((begun >= deadline && i > 0) || context.Cancellation.IsCancellationRequested)
            {
                return;
            }

            try
            {
                string path = string.Create(CultureInfo.InvariantCulture, $"{root}/{number}-{i % znodes}");
                await ask(_clients[number % _clients.Count], path, context.Cancellation);
                lane.Times.Add(Stopwatch.GetElapsedTime(begun));
            }
            catch (CoordException)
            {
                lane.Failures++;
            }
            catch (OperationCanceledException)
            {
                return;
            }

            progress?.Show((long)lane.Times.Count * _made.Length);
        }
    }

    private sealed class Lane
    {
        public List<TimeSpan> Times { get; } = [];

        public long Failures { get; set; }
    }
}
