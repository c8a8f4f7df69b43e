using Microsoft.Extensions.Logging;
using Orleans.Coord.Gateway;
using Orleans.Coord.Runtime.Figures;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Server.Composition;

namespace Orleans.Coord.Server.Clustered;

/// <summary>The log on members' disks: this silo's replica of the root group, and its links to the others.</summary>
/// <param name="description">What the silo is, with its id.</param>
/// <param name="orleans">The silo's Orleans; null if it has none.</param>
/// <param name="loggers">For the replica and its links.</param>
internal sealed class DiskLog(SiloDescription description, SiloOrleans? orleans, ILoggerFactory loggers) : ILogPlace
{
    private readonly ILogger _logger = loggers.CreateLogger("Orleans.Coord.Silo");
    private readonly ListedLinks? _links = description.Members is { } all ? new(description, all, loggers) : null;
    private readonly CancellationTokenSource _stop = new();
    private Task _comparing = Task.CompletedTask;
    private RunningSilo? _root;

    public RunningSilo? Replica => _root;

    public GatewayServer? Gateway => _root?.Gateway;

    public Task<Exception> Failure => _root!.Failure;

    public async Task OpenAsync()
    {
        CoordSettings settings = description.Settings;
        _root = RunningSilo.Open(settings, _links, loggers, description.Storage, description.Environment with
        {
            GrainRefusals = () => orleans?.Replicas.Refusals.Count ?? 0,
            IsInCluster = () => orleans?.IsInCluster,
        });
        StartWarnings.OfData(_logger, settings, _root);
        _ = _root.Removed.ContinueWith(_ => SiloLog.Removed(_logger), TaskScheduler.Default);
        _comparing = description.Bootstrap?.CompareListsAsync(description.Name, _logger, _stop.Token) ?? _comparing;
        if (await _root.IsMemberAsync())
        {
            return;
        }

        if (description.Bootstrap is { AsksForId: true })
        {
            SiloLog.JoinsByItself(_logger);
        }
        else
        {
            SiloLog.WaitsToBeAdded(_logger, settings.ReplicaId);
        }
    }

    public async Task StartAsync(CancellationToken cancelled)
    {
        await _root!.OpenAdminPortAsync(cancelled);
        _links?.Start(_root.Replica);
    }

    public async Task<(long Zxid, int Znodes)?> ServeAsync(CancellationToken cancelled)
    {
        Task<(long Zxid, int Znodes)> serving = _root!.ServeAsync(orleans?.Started ?? Task.CompletedTask, cancelled);
        if (description is { Settings.Join: false, Bootstrap.MayStopFounding: true }
            && await IsLostFounderAsync(serving, cancelled))
        {
            serving.Ignore();
            await DisposeAsync();
            Wal.DirectoryOwner.Release(
                description.Storage!.Path, description.Storage.Disk, _root.Replica.Directory.Incarnation);
            throw new StartupException(
                "This silo began with an empty directory while no member with data answered. Now one does, and its "
                + "group has begun already. If this silo's disk is not mounted, mount it. Otherwise start this silo "
                + "again, and it joins that group.");
        }

        return await serving;
    }

    public async Task CloseClientsAsync()
    {
        await _stop.CancelAsync();
        await _comparing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await (_root?.CloseClientsAsync() ?? Task.CompletedTask);
    }

    public async ValueTask DisposeAsync()
    {
        await CloseClientsAsync();
        await (_links?.DisposeAsync() ?? default);
        await (_root?.DisposeAsync() ?? default);
    }

    // Only a directory without any entry may give up its id by itself.
    private async Task<bool> IsLostFounderAsync(Task serving, CancellationToken cancelled)
    {
        ReplicaHost replica = _root!.Replica;
        while (await Task.WhenAny(serving, Task.Delay(1000, CancellationToken.None)) != serving && IsEmpty())
        {
            Task<bool> isTaken =
                description.Bootstrap!.IsTakenAsync(description.Name, replica.Directory.Incarnation, cancelled);
            if (await Task.WhenAny(serving, isTaken) != serving && await isTaken && IsEmpty())
            {
                return true;
            }
        }

        return false;

        bool IsEmpty() => Founding.IsEmpty(replica.Directory);
    }
}
