using System.Collections.Concurrent;
using System.Diagnostics;
using Orleans.Coord.Client;

namespace Orleans.Coord.Chaos.Load;

/// <summary>What the loads on one tree share: the servers, the seed, the clock and the end.</summary>
/// <param name="Tree">The tree's name in reports.</param>
/// <param name="ConnectionString">Its servers.</param>
/// <param name="Seed">Decides the actors' choices.</param>
/// <param name="Stop">Cancelled when no further operation is to begin.</param>
internal sealed record Run(string Tree, string ConnectionString, ulong Seed, CancellationToken Stop)
{
    /// <summary>The name of the tree that every cluster has.</summary>
    public const string DefaultTree = "default";

    /// <summary>Requested by every session; faults last longer than that, too.</summary>
    public static readonly TimeSpan SessionTimeout = TimeSpan.FromSeconds(6);

    // Copies for other trees share it.
    private readonly ConcurrentQueue<string> _violations = new();

    /// <summary>By how much actors slow down, so that the silos of a cluster have processor time left.</summary>
    public int Slowness { get; init; }

    /// <summary>Promises found broken so far.</summary>
    public IReadOnlyCollection<string> Violations => _violations;

    /// <summary>Ticks of one clock for all loads: each host's view of time does not matter here.</summary>
    public static long Now => Stopwatch.GetTimestamp();

    /// <summary>A generator of its own for one actor.</summary>
    public SplitMix64 Choices(int actor) => new((Seed * 1000) + (ulong)actor);

    /// <summary>Notes a broken promise.</summary>
    public void Report(string violation) => _violations.Enqueue($"{Tree}: {violation}");

    /// <summary>Waits between two operations: so many milliseconds for each step of <see cref="Slowness"/>.</summary>
    public Task PaceAsync(int ms) => Task.Delay(Slowness * ms, CancellationToken.None);

    /// <summary>A client that is not connected yet: it looks for a server by itself.</summary>
    public CoordClient Client() => new(new CoordClientOptions
    {
        ConnectionString = ConnectionString,
        SessionTimeout = SessionTimeout,
        AttemptTimeout = TimeSpan.FromSeconds(1),
        // What becomes of an operation is what the checkers go by.
        OperationTimeout = Timeout.InfiniteTimeSpan,
        MaxReconnectDelay = TimeSpan.FromMilliseconds(500),
    });

    /// <summary>
    /// Runs an actor's life again and again until the stop, each time with a new session: sessions are lost when
    /// faults outlast them.
    /// </summary>
    public async Task LiveAsync(Func<CoordClient, Task> life)
    {
        while (!Stop.IsCancellationRequested)
        {
            await using CoordClient client = Client();
            try
            {
                await life(client);
            }
            catch (Exception e) when (IsOrdinary(e))
            {
                await Task.Delay(50, CancellationToken.None);
            }
        }
    }

    /// <summary>Errors that faults explain: nothing was promised about such an operation.</summary>
    public bool IsOrdinary(Exception e) => e switch
    {
        SessionLostException or ObjectDisposedException => true,
        OperationCanceledException => Stop.IsCancellationRequested,
        // A read under which eight connections have died is given up, too.
        CoordException { Code: CoordErrorCode.SystemError or CoordErrorCode.ConnectionLoss } => true,
        _ => false,
    };
}
