using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Grains.Clustering;

namespace Orleans.Coord.Clustering;

/// <summary>
/// Declares killed silos dead as soon as their sessions end. Each silo has an ephemeral znode. If the znode of an
/// active silo is missing, the others try to connect to its port. If nothing listens there, its process is gone. A
/// living silo that only lost its session accepts the connection, and creates its znode again. All other failures, such
/// as those of whole machines and of frozen processes, are left to Orleans' own probes.
/// </summary>
/// <param name="clients">Sessions of its own, with a short time-out.</param>
/// <param name="path">The znode whose children are the silos.</param>
/// <param name="store">The silos' table.</param>
/// <param name="self">This silo.</param>
/// <param name="membership">What Orleans knows of the table.</param>
/// <param name="liveness">Learns who is present, and decides.</param>
/// <param name="log">The log.</param>
internal sealed partial class SiloPresence(
    CoordDataSource clients, string path, ISiloTableStore store, SiloAddress self,
    IClusterMembershipService membership, Liveness liveness, ILogger<SiloPresence> log)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    // A busy listener may refuse one connection, but hardly several in a row.
    private const int Knocks = 3;
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan _retry = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _startPatience = TimeSpan.FromSeconds(30);

    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _looked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _run = Task.CompletedTask;

    /// <summary>
    /// Starts after the silo has added its row. The silo then checks that all others answer, so dead ones must be
    /// marked first.
    /// </summary>
    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(SiloPresence), ServiceLifecycleStage.AfterRuntimeGrainServices + 1, StartAsync, StopAsync);

    public void Dispose()
    {
        _stop.Cancel();
        _stop.Dispose();
    }

    private async Task StartAsync(CancellationToken cancellationToken)
    {
        _run = Task.Run(RunAsync, CancellationToken.None);
        await _looked.Task.WaitAsync(_startPatience, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task StopAsync(CancellationToken cancellationToken)
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _run.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private async Task RunAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                CoordClient client = await clients.WaitForConnectedAsync(_stop.Token).ConfigureAwait(false);
                await WatchAsync(client).ConfigureAwait(false);
            }
            catch (SessionLostException)
            {
                // The next session takes over.
            }
            catch (Exception e) when (!_stop.IsCancellationRequested)
            {
                LogFailed(e, path);
                await Task.Delay(_retry, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
            catch (Exception) when (_stop.IsCancellationRequested)
            {
                // The silo stops.
            }
        }
    }

    // Returns if somebody deletes the folder.
    private async Task WatchAsync(CoordClient client)
    {
        string own = self.ToParsableString();
        await client.EnsurePathAsync(path, cancellationToken: _stop.Token).ConfigureAwait(false);
        await foreach (ZnodeChildren? present in client.WatchChildrenAsync(path, _stop.Token).ConfigureAwait(false))
        {
            if (present is null)
            {
                return;
            }

            IReadOnlyList<string> names = present.Names;
            liveness.NotePresent(names);
            if (!names.Contains(own))
            {
                // At the start, and when the znode of the previous session is finally gone.
                await client.TryCreateAsync(
                    $"{path}/{own}", SiloHeartbeat.Encode(DateTime.UtcNow), CreateMode.Ephemeral,
                    cancellationToken: _stop.Token).ConfigureAwait(false);
            }

            await DeclareDeadAsync(own, names).ConfigureAwait(false);
            _looked.TrySetResult();
        }
    }

    private async Task DeclareDeadAsync(string own, IReadOnlyList<string> present)
    {
        SiloTable table = await store.ReadAsync().ConfigureAwait(false);
        string[] missing = [.. table.Silos
            .Where(row => row.Status is SiloStatus.Joining or SiloStatus.Active
                && row.Address != own && !present.Contains(row.Address))
            .Select(static row => row.Address)];
        bool[] gone = await Task.WhenAll(missing.Select(IsGoneAsync)).ConfigureAwait(false);
        string[] dead = [.. missing.Where((_, index) => gone[index])];
        if (dead.Length > 0 && await store.ChangeAsync(
            newest => (table = newest).DeclareDead(row => dead.Contains(row.Address))).ConfigureAwait(false))
        {
            LogDead(string.Join(", ", dead));
        }

        if (missing.Length > 0)
        {
            // This silo or another one may have written the table, and Orleans itself would read it only later. Without
            // the version, Orleans would be content with a read that began before that write.
            await membership.Refresh(new MembershipVersion(table.Version), _stop.Token).ConfigureAwait(false);
        }
    }

    private async Task<bool> IsGoneAsync(string silo)
    {
        SiloAddress address = SiloAddress.FromParsableString(silo);
        for (int knock = 0; knock < Knocks; knock++)
        {
            Signs port = await SiloPort.ProbeAsync(address.Endpoint, _pause).ConfigureAwait(false);
            if (!liveness.MayDeclareDead(address, port))
            {
                return false;
            }

            await Task.Delay(_pause, _stop.Token).ConfigureAwait(false);
        }

        return true;
    }

    [LoggerMessage(1, LogLevel.Warning,
        "Declared dead: {Silos}. Their sessions have ended, and nothing listens at their addresses any more")]
    private partial void LogDead(string silos);

    [LoggerMessage(2, LogLevel.Warning,
        "Cannot watch the silos' presence in {Path}. Until this works again, only Orleans' probes notice killed silos")]
    private partial void LogFailed(Exception e, string path);
}
