using System.Collections.Concurrent;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Gateway;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Grains.Sessions;
using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Runtime.Backup;
using Orleans.Coord.Runtime.Grid;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Runtime.Sockets;
using Orleans.Coord.Server.Composition;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Server.Grid;

/// <summary>
/// A silo's part in the grid, for as long as it is active in its Orleans cluster. It follows the catalog: runs the
/// members that belong here, listens on every namespace's port, and deletes the data of retired members. Without a
/// catalog it only looks for one, once a second.
/// </summary>
/// <param name="settings">Checked settings.</param>
/// <param name="replica">This silo's member of the root group.</param>
/// <param name="services">Those of the Orleans silo.</param>
/// <param name="loggers">The silo's loggers.</param>
internal sealed class GridSilo(
    CoordSettings settings, ReplicaHost replica, IServiceProvider services, ILoggerFactory loggers)
    : IGridSilo
{
    private static readonly TimeSpan _rootStart = TimeSpan.FromSeconds(10);

    private readonly ILogger _logger = loggers.CreateLogger(GridLog.Category);
    private readonly NamespaceLoggers _loggers = new(loggers);
    private readonly MemoryShares _memory = new(settings);
    private readonly GridPace _pace = new();
    private readonly Endings _endings = new(settings);
    private readonly SharedByMembers _shared = services.GetRequiredService<SharedByMembers>();
    private readonly ConcurrentDictionary<long, LocalSpace> _spaces = new();
    private readonly ConcurrentDictionary<string, LocalSpace> _named = new();

    // Each namespace is tended by a task of its own, so a slow recovery or a hanging disk holds up no other.
    private readonly Dictionary<long, Task> _tending = [];
    private Catalog? _sweptFor;
    private long _sweptUpTo;
    private (Catalog? Catalog, long AtMs) _followed;
    private volatile bool _hasReadCatalog;

    private NamespaceAdmin Admin => field ??= new(settings, _named);

    private DeletedBackups? Backups => field ??= settings.Backup.To.Length == 0
        ? null
        : new(settings.Backup, services.GetRequiredService<SiloEnvironment>().OpenBackups, _logger);

    /// <summary>Lets an Orleans silo carry namespaces. Nothing asks for the grid before the root group runs.</summary>
    public static void AddTo(IServiceCollection services, Func<IServiceProvider, ILoggerFactory> loggersOf)
    {
        services.AddSingleton(provider =>
        {
            var silo = provider.GetRequiredService<SiloOrleans>();
            return new GridSilo(silo.Description.Settings, silo.Replica!, provider, loggersOf(provider));
        });
        services.AddSingleton(static provider => ActivatorUtilities.CreateInstance<HeartbeatLinks>(
            provider, provider.GetRequiredService<SiloOrleans>().Description.Settings.ReplicaId,
            (Action<Action>)Round.Run));
        services.AddSingleton(static provider => new SharedByMembers(
            new ClockThread(provider.GetRequiredService<HeartbeatLinks>().Together),
            new SocketPoller(new SharedRounds()), provider.GetRequiredService<SiloOrleans>().Replica!.Pump.Budgets));
        services.AddSingleton<NamespaceCallers>();
        services.AddSingleton<IGridSilo>(static provider => provider.GetRequiredService<GridSilo>());
    }

    public LocalReplica? FindMember(long key)
    {
        foreach (LocalMember member in _spaces.GetValueOrDefault(GridKeys.IdOf(key))?.Members ?? [])
        {
            if (Tenures.IdOf(member.Id).Value == (byte)key)
            {
                return member.Local;
            }
        }

        return null;
    }

    public byte[] Report()
    {
        if (RequestContext.Get(PlannerLoop.UnstoredKey) is null)
        {
            replica.Grid?.Asked();
        }

        KeyValuePair<long, LocalSpace>[] spaces = [.. _spaces.OrderBy(static pair => pair.Key)];
        return GridZnodes.Write(new SiloReport(
            settings.ReplicaId, settings.Zone, _memory.OfferedBytes,
            [.. new[] { settings.ClientPort, settings.ClientTls.Port }.Where(static port => port > 0)],
            settings.PortOffset, [.. spaces.SelectMany(static pair => pair.Value.Reports)],
            [.. spaces.Where(static pair => pair.Value.IsListening).Select(static pair => pair.Value.Port)],
            PlannerLoop.TrustsLocalUser(settings), LocalSpace.OpensPorts(services),
            _endings.Report(_spaces.ContainsKey), Volatile.Read(ref _sweptUpTo)));
    }

    public bool IsPortFree(int port) =>
        FreePorts.IsFree(port + settings.PortOffset, ListenAddress.Parse(settings).Address);

    public void HandOver(long space, int member)
    {
        foreach (LocalMember own in _spaces.GetValueOrDefault(space)?.Members ?? [])
        {
            own.Running?.Replica.Pump.Inspect(replica => replica.HandOver(voter => voter.Value == member));
        }
    }

    // Before the catalog is read, callers get a lost connection, and try again.
    public bool Knows(string name) => !_hasReadCatalog || _named.ContainsKey(name);

    public Space? Find(string name) => _named.GetValueOrDefault(name)?.Space;

    public LocalReplica? FindServing(string name) => _named.GetValueOrDefault(name)?.Replica;

    public async Task<SessionLink?> CarryAsync(string name) =>
        _named.TryGetValue(name, out LocalSpace? space) ? await space.Carrier.OpenAsync(socket: null, default) : null;

    public bool TryServe(long space, CarriedClient client)
    {
        GatewayServer? gateway = _spaces.GetValueOrDefault(space)?.Gateway;
        _ = gateway?.ServeAsync(
            new StreamWire(client.Requests, client.Replies, client.Identities, client.Broken), client.Address);
        return gateway is not null;
    }

    /// <summary>Follows the catalog until it is stopped, and then ends the members.</summary>
    public async Task RunAsync(CancellationToken stop)
    {
        // Until it serves, it has the catalog of its last snapshot. That is safe, but would start former members.
        await Task.WhenAny(replica.Pump.Serving, Task.Delay(_rootStart, stop));
        replica.Namespaces = Admin;
        replica.Pump.AfterTurn = _pace.AfterTurn;
        var root = new RootTree(replica);
        var planner = new PlannerLoop(
            settings, root, services.GetRequiredService<IGrainFactory>(), services.GetRequiredService<ReplicaSilos>(),
            _logger);
        await Task.WhenAll(
            RepeatAsync(planner.RunOnceAsync, stop), RepeatAsync(cancel => FollowAsync(root, cancel), stop),
            Backups is null ? Task.CompletedTask : RepeatAsync(cancel => Backups.RunOnceAsync(root, cancel), stop));

        replica.Namespaces = null;
        replica.Pump.AfterTurn = null;
        await Task.WhenAll(_tending.Values).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.WhenAll(_spaces.Values.Select(static space => Task.Run(() => space.DisposeAsync().AsTask())));
        _shared.Sockets.Dispose();
    }

    private async Task RepeatAsync(Func<CancellationToken, Task> round, CancellationToken stop)
    {
        string? told = null;
        while (!stop.IsCancellationRequested)
        {
            Task changed = _pace.Changed;
            try
            {
                await round(stop);
            }
            catch (Exception e)
            {
                // Any error may be gone at the next attempt. It is logged once.
                if (!stop.IsCancellationRequested && e.Message != told)
                {
                    told = e.Message;
                    bool isExpected = e is GridRefusedException or StorageException or IOException or BackupException;
                    GridLog.Failed(_logger, isExpected ? e.Message : e.ToString());
                }
            }

            await _pace.PauseAsync(changed, isIdle: _hasReadCatalog && _spaces.IsEmpty, stop);
        }
    }

    private async Task FollowAsync(RootTree root, CancellationToken cancelled)
    {
        (Catalog catalog, _) = await root.ReadCatalogAsync(cancelled);
        await _memory.ShareAsync(catalog, replica, cancelled);
        // A hurried round leaves the namespaces alone whose members serve.
        bool isHurried = ReferenceEquals(catalog, _followed.Catalog)
            && Environment.TickCount64 - _followed.AtMs < GridPace.PeriodMs * 3 / 4;
        _followed = isHurried ? _followed : (catalog, Environment.TickCount64);
        _endings.Follow(catalog);
        List<Task> ended = [];
        foreach (long id in _tending.Keys.Union(catalog.Namespaces.Select(static space => space.Id)).ToArray())
        {
            if (_tending.GetValueOrDefault(id) is { IsCompleted: false }
                || (isHurried && _spaces.GetValueOrDefault(id)?.Reports.All(Serves) == true))
            {
                continue;
            }

            if (_tending.Remove(id, out Task? last))
            {
                ended.Add(last);
            }

            if (catalog.Find(id) is { } space)
            {
                LocalSpace local = _spaces.GetValueOrDefault(id) ?? Begin(space);
                _named[space.Name] = local;
                _tending[id] = Task.Run(() => local.TendAsync(space, cancelled), CancellationToken.None);
            }
            else if (_spaces.ContainsKey(id))
            {
                bool isDeleted = catalog.Deleted.Contains(id);
                _tending[id] = Task.Run(() => EndAsync(id, isDeleted, cancelled), CancellationToken.None);
            }
        }

        _hasReadCatalog = true;
        Admin.Follow(catalog);
        Sweep(catalog);
        await Task.WhenAll(ended);
    }

    private static bool Serves(MemberStatus member) =>
        member.State is MemberCondition.Follower or MemberCondition.Leader;

    private LocalSpace Begin(Space space)
    {
        _pace.Hurry();
        return _spaces[space.Id] = new LocalSpace(settings, space, services, _loggers.Of(space.Name));
    }

    private async Task EndAsync(long id, bool isDeleted, CancellationToken cancelled)
    {
        LocalSpace space = _spaces[id];
        // A new namespace may have the name already.
        if (_named.TryRemove(KeyValuePair.Create(space.Name, space)))
        {
            services.GetRequiredService<NamespaceCallers>().Forget(space.Name);
        }

        await space.DisposeAsync();
        _endings.Add(id, space.Members);
        _spaces.TryRemove(id, out _);
        if (isDeleted && space.Members.Count > 0 && Backups is not null)
        {
            await Backups.NoteAsync(space.Space, cancelled).WaitAsync(cancelled);
        }
    }

    // Deletes the data of retired members, once they have stopped. Folders that the catalog does not know stay.
    private void Sweep(Catalog catalog)
    {
        string parent = MemberFolders.ParentFolder(settings);
        if (ReferenceEquals(catalog, _sweptFor))
        {
            return;
        }

        bool isDone = true;
        Exception? failure = null;
        foreach (string folder in Directory.Exists(parent) ? Directory.GetDirectories(parent) : [])
        {
            if (MemberFolders.OwnerOf(folder) is not var (space, member) || !catalog.HasRetired(space, member))
            {
                continue;
            }

            if (_spaces.GetValueOrDefault(space)?.Members.Any(own => own.Id == member) == true)
            {
                isDone = false;
                continue;
            }

            try
            {
                Directory.Delete(folder, recursive: true);
                GridLog.Deleted(_logger, folder);
            }
            // .NET throws the last of these for a path that is too long.
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
            {
                failure ??= new IOException($"{folder} is no longer needed, but cannot be deleted. {e.Message}", e);
            }
        }

        Volatile.Write(ref _sweptUpTo, catalog.Deleted.LastOrDefault());
        if (failure is not null)
        {
            throw failure;
        }

        // A member that is being prepared may still make its folder.
        _sweptFor = isDone && _spaces.All(pair => pair.Value.Members.All(own => !catalog.HasRetired(pair.Key, own.Id)))
            ? catalog
            : null;
    }
}
