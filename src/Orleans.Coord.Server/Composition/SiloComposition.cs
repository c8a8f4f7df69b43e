using Microsoft.Extensions.Logging;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Server.Figures;
using Orleans.Coord.Server.Silo;
using Orleans.Coord.Tcp;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Server.Composition;

/// <summary>
/// Opens, serves and stops a silo, however it was started: the replica of the root group, its links to the other
/// members, and its Orleans, in which the grid runs.
/// </summary>
internal sealed class SiloComposition : ISiloHost
{
    private readonly MemberLinks _links;
    private readonly CancellationTokenSource _stop = new();
    private readonly Lazy<Task> _closing;
    private readonly Lazy<Task> _disposal;
    private readonly Task<Exception> _orleansFailure;
    private RunningSilo? _root;
    private Task _comparing = Task.CompletedTask;

    private SiloComposition(SiloDescription description, MemberLinks links, SiloOrleans? orleans)
    {
        (Description, _links, Grains) = (description, links, orleans);
        _orleansFailure = orleans?.Failure ?? new TaskCompletionSource<Exception>().Task;
        _closing = new(CloseOnceAsync);
        _disposal = new(DisposeOnceAsync);
        orleans?.Attach(description, links);
    }

    /// <summary>What the silo is, with its id.</summary>
    public SiloDescription Description { get; }

    /// <summary>The Orleans in which its grains run; null if it has none.</summary>
    public SiloOrleans? Grains { get; }

    /// <summary>The replica of the root group, and its gateway.</summary>
    public RunningSilo Root => _root!;

    /// <summary>Completes with the reason if the replica or Orleans has to stop by itself.</summary>
    public Task<Exception> Failure => field ??= Task.WhenAny(Root.Failure, _orleansFailure).Unwrap();

    /// <summary>Completes when Orleans has joined its cluster too. That can be long after the replica serves.</summary>
    public Task Started => Grains?.Started ?? Task.CompletedTask;

    IReadOnlyList<ReplicaId> ISiloHost.Voters => Description.Voters;

    EnsembleCertificate? ISiloHost.Key => Description.Security.KeyCertificate;

    PeerCounters? ISiloHost.LinkCounters => _links.Counters;

    long? ISiloHost.GrainLinkDrops => _links.GrainLinkDrops;

    long ISiloHost.GrainRefusals => Grains?.Replicas.Refusals.Count ?? 0;

    bool? ISiloHost.IsStorageAnswering => _links.IsStorageAnswering;

    bool? ISiloHost.IsInCluster => Grains?.IsInCluster;

    Task<Exception> ISiloHost.Failure => _orleansFailure;

    /// <summary>Settles the silo's id, takes ownership of its data, and recovers the replica from them.</summary>
    /// <param name="wanted">What the silo is to be.</param>
    /// <param name="loggers">For all its parts.</param>
    /// <param name="application">The application's Orleans, if the silo is in one.</param>
    /// <param name="cancelled">Ends the waiting for a database or for other silos, now and later.</param>
    /// <exception cref="StartupException">A setting, a port or the data cannot be used.</exception>
    public static async Task<SiloComposition> OpenAsync(
        SiloDescription wanted, ILoggerFactory loggers, SiloOrleans? application = null,
        CancellationToken cancelled = default)
    {
        ILogger log = loggers.CreateLogger("Orleans.Coord.Silo");
        SiloComposition? silo = null;
        try
        {
            SiloDescription description = await wanted.SettleAsync(log, cancelled);
            (MemberLinks links, SiloOrleans? orleans) = description.NewParts(application, loggers, cancelled);
            silo = new SiloComposition(description, links, orleans);
            await silo.OpenRootAsync(loggers, log, cancelled);
            return silo;
        }
        catch (Exception e)
        {
            await (silo?.DisposeAsync() ?? default);
            if (e is StorageException or FeatureLevelException or ArgumentException)
            {
                // The gateway's options check themselves, and their message begins with the setting.
                throw new StartupException((e is ArgumentException ? "Setting Coord:" : "") + e.Message, e);
            }

            throw;
        }
    }

    /// <inheritdoc cref="RunningSilo.ServeAsync"/>
    public async Task<(long Zxid, int Znodes)> ServeAsync(CancellationToken cancelled)
    {
        Task<(long Zxid, int Znodes)> serving = Root.ServeAsync(cancelled);
        if (Description.Settings is { ReplaceLostMember: true, Join: false }
            && await IsLostFounderAsync(serving, cancelled))
        {
            serving.Ignore();
            await CloseAsync();
            Wal.DirectoryOwner.Release(Description.Storage!.Path, Description.Storage.Disk);
            throw new StartupException(
                "This silo began with an empty directory while no other member answered. Now they do, and they know "
                + $"member {Description.Settings.ReplicaId} with other data. If its disk is not mounted, mount it. "
                + "Otherwise start this silo again, and it replaces that member.");
        }

        return await serving;
    }

    /// <summary>Links the replica to the others, and lets Orleans start. <see cref="ServeAsync"/> does that.</summary>
    public async Task StartAsync(ReplicaHost replica)
    {
        await _links.StartAsync(replica);
        Grains?.Start();
    }

    /// <summary>Hands leadership over, closes the clients' connections, and releases the data.</summary>
    public Task CloseAsync() => _closing.Value;

    /// <summary>Closes the silo, and then its links and its own Orleans.</summary>
    public ValueTask DisposeAsync() => new(_disposal.Value);

    bool? ISiloHost.IsLinkedTo(ReplicaId member) => _links.IsLinkedTo(member);

    ReplicaOptions ISiloHost.Complete(ReplicaOptions options) =>
        _links.Complete(options with { HasGrid = Description.CarriesNamespaces });

    IPeerTransport? ISiloHost.OpenLinks(ReplicaHost replica, PeerMemory memory, Beginning beginning)
    {
        IPeerTransport? transport = _links.Open(replica, memory, beginning);
        Grains?.Prepare();
        return transport;
    }

    async ValueTask ISiloHost.StopAsync()
    {
        await (Grains?.StopServingAsync() ?? Task.CompletedTask);
        await _links.StopAsync();
    }

    private async Task OpenRootAsync(ILoggerFactory loggers, ILogger log, CancellationToken cancelled)
    {
        CoordSettings settings = Description.Settings;
        bool isInMemory = Description.IsInMemory;
        SiloLog.Starts(log, Description.Title, isInMemory ? "memory" : Path.GetFullPath(settings.DataDirectory));
        StartWarnings.OfSettings(log, Description);
        if (Description.Database is { } database)
        {
            await database.UntilItAnswersAsync(
                () => ReplicaClaim.RequireSameStorageAsync(settings, database).WaitAsync(cancelled), cancelled);
        }

        ReplicaStorage storage = await _links.OpenStorageAsync() ?? Description.Storage!;
        if (!isInMemory)
        {
            ReplicaClaim.RememberStorage(settings);
        }

        _root = RunningSilo.Open(settings, this, loggers, storage, Description.Environment);
        Grains?.Publish(_root);
        StartWarnings.OfData(log, settings, _root);
        _ = _root.Removed.ContinueWith(_ => SiloLog.Removed(log), TaskScheduler.Default);
        _comparing = Description.Bootstrap?.CompareListsAsync(Description.Name, log, _stop.Token) ?? _comparing;
        if (await _root.IsMemberAsync())
        {
            return;
        }

        if (Description.JoinsByItself)
        {
            SiloLog.JoinsByItself(log);
        }
        else
        {
            SiloLog.WaitsToBeAdded(log, settings.ReplicaId);
        }
    }

    // Only a directory without any entry may give up its id by itself.
    private async Task<bool> IsLostFounderAsync(Task serving, CancellationToken cancelled)
    {
        ReplicaHost replica = Root.Replica;
        while (await Task.WhenAny(serving, Task.Delay(1000, CancellationToken.None)) != serving && IsEmpty())
        {
            Task<bool> isTaken =
                Description.Bootstrap!.IsTakenAsync(Description.Name, replica.Directory.Incarnation, cancelled);
            if (await Task.WhenAny(serving, isTaken) != serving && await isTaken && IsEmpty())
            {
                return true;
            }
        }

        return false;

        bool IsEmpty() => replica.Directory.Log.LastIndex.Value == 0 && replica.Directory.Snapshots.Latest is null;
    }

    private async Task CloseOnceAsync()
    {
        await _stop.CancelAsync();
        await _comparing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await (_root?.DisposeAsync() ?? default);
    }

    private async Task DisposeOnceAsync()
    {
        await CloseAsync();
        await _links.DisposeAsync();
        await (Grains?.DisposeAsync() ?? default);
        _stop.Dispose();
    }
}
