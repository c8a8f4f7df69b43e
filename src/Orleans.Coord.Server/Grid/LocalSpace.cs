using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Gateway;
using Orleans.Coord.Grains;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Runtime.Grid;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Server.Composition;

namespace Orleans.Coord.Server.Grid;

/// <summary>
/// One namespace on this silo: the members that the catalog puts here, and its port, if any. A member that has
/// caught up serves the clients, also those who name the namespace on the default tree's port. At all other times a
/// <see cref="ConnectionCarrier"/> does.
/// </summary>
/// <param name="silo">The silo's settings.</param>
/// <param name="first">The namespace, when this silo learns of it.</param>
/// <param name="services">Those of the Orleans silo.</param>
/// <param name="loggers">The namespace's loggers.</param>
internal sealed class LocalSpace(CoordSettings silo, Space first, IServiceProvider services, ILoggerFactory loggers)
    : IConnectionCarrier, IAsyncDisposable
{
    private volatile Space _space = first;
    private volatile LocalMember[] _members = [];
    private volatile MemberStatus[] _reports = [];
    private volatile RunningSilo? _serving;
    private volatile LocalMember? _forGrains;
    private RunningSilo? _reachable;
    private GatewayServer? _carrier;
    private long _reportedMs;
    private bool _hasWarned;

    /// <summary>The members on this silo. There are two only while one of them is wiped, or leaves.</summary>
    public IReadOnlyList<LocalMember> Members => _members;

    /// <summary>The newest reports on them; none if a member has not answered for long.</summary>
    public IReadOnlyList<MemberStatus> Reports =>
        Environment.TickCount64 - Volatile.Read(ref _reportedMs) > GridWatch.OldAfterMs ? [] : _reports;

    /// <summary>The gateway of the member that serves clients here; null if none does.</summary>
    public GatewayServer? Gateway => _forGrains is { IsFit: true } member ? member.Running?.Gateway : null;

    /// <summary>The member that grains may use here, even if its port is taken; null if there is none.</summary>
    public LocalReplica? Replica => _forGrains is { IsFit: true } member ? member.Local : null;

    /// <summary>The namespace, in the newest catalog that this silo follows.</summary>
    public Space Space => _space;

    /// <summary>The namespace's port, without this silo's offset.</summary>
    public int Port => _space.Port;

    /// <summary>The namespace's name.</summary>
    public string Name => _space.Name;

    /// <summary>Finds a member for a connection.</summary>
    public ConnectionCarrier Carrier => field ??= new(_space, services.GetRequiredService<IGrainFactory>());

    /// <summary>Whether this silo listens on the namespace's port.</summary>
    public bool IsListening => _serving is not null || _carrier is not null;

    /// <summary>Whether a silo listens for clients at all. An application's needs a ClientPort for that.</summary>
    public static bool OpensPorts(IServiceProvider services) =>
        services.GetRequiredService<SiloOrleans>().Description.Environment.HasGateway;

    /// <summary>Starts and stops what the catalog asks for. One task at a time calls this.</summary>
    public async Task TendAsync(Space space, CancellationToken cancelled)
    {
        _space = space;
        foreach (LocalMember retired in _members.Where(member => space.HasRetired(member.Id)))
        {
            await retired.DisposeAsync();
        }

        _members =
        [
            .. _members.Where(member => !space.HasRetired(member.Id)),
            .. space.Members.Where(member => member.Silo == silo.ReplicaId && _members.All(own => own.Id != member.Id))
                .Select(member => new LocalMember(silo, member.Id, services, loggers)),
        ];
        List<MemberStatus> reports = [];
        // After a restore of the default tree, the catalog may not know a member that runs.
        foreach (LocalMember member in _members.Where(member => space.Find(member.Id) is not null))
        {
            reports.Add(await member.TendAsync(space, cancelled));
        }

        _reports = [.. reports];
        Volatile.Write(ref _reportedMs, Environment.TickCount64);
        await TendPortAsync(space, cancelled);
    }

    Task IConnectionCarrier.CarryAsync(ClientWire wire, IPEndPoint client, Action spoke, CancellationToken stopping) =>
        Gateway?.ServeAsync(wire, client) ?? Carrier.CarryAsync(wire, client, spoke, stopping);

    public async ValueTask DisposeAsync()
    {
        _serving = null;
        await StopCarrierAsync();
        foreach (LocalMember member in _members)
        {
            await member.DisposeAsync();
        }
    }

    private async Task TendPortAsync(Space space, CancellationToken cancelled)
    {
        // The founder of a restored namespace is alone at first, and would acknowledge writes that have only one copy.
        bool hasCopies = space.Members.Count(static member => member.Role == MemberRole.Voter) > space.Size / 2;
        _forGrains = Array.Find(_members, member => member.IsFit && hasCopies);
        RunningSilo? fit = _forGrains?.Running;
        if (Interlocked.Exchange(ref _reachable, fit) != fit)
        {
            // Its clients need no port, so their sessions age from here on.
            fit?.Replica.Pump.Inspect(static replica => replica.Reachable(true));
        }

        if (space.Port == Space.NoPort || !OpensPorts(services)
            || (fit is null ? _carrier is not null : fit == _serving))
        {
            return;
        }

        await (Interlocked.Exchange(ref _serving, null)?.Gateway!.StopAsync() ?? Task.CompletedTask);
        await StopCarrierAsync();
        CoordSettings settings = silo.ForNamespace(space.Port, space.MemoryBytes);
        IPEndPoint address = ListenAddress.Parse(settings);
        bool isOpen = FreePorts.IsFree(address.Port, address.Address)
            && await (fit is null ? TryCarryAsync(settings, address) : TryServeAsync(fit, address, cancelled));
        if (!isOpen && !_hasWarned)
        {
            GridLog.PortBusy(loggers.CreateLogger(GridLog.Category), space.Name, address.Port);
        }

        _hasWarned = !isOpen;
    }

    private async Task<bool> TryServeAsync(RunningSilo member, IPEndPoint address, CancellationToken cancelled)
    {
        try
        {
            // The namespace may have had no port when the member started.
            member.Gateway!.EndPoint = address;
            await member.ServeAsync(Task.CompletedTask, cancelled);
            _serving = member;
        }
        catch (StartupException)
        {
            // The next round tries again.
        }

        return _serving is not null;
    }

    private async Task<bool> TryCarryAsync(CoordSettings settings, IPEndPoint address)
    {
        _carrier = new GatewayServer(
            new GatewayOptions
            {
                EndPoint = address,
                AnonymousNetworks = AnonymousClients.NetworksOf(settings),
                AlsoOnIPv6Loopback = settings.ClientAddress == "localhost",
                Tls = ClientTls.OptionsOf(settings.ClientTls, address.Address),
                Key = services.GetRequiredService<SiloEnvironment>().Key,
                MaxConnections = settings.UsableConnections,
                MaxConnectionsPerAddress = SiloGateway.PerAddress(settings),
            },
            Carrier, loggers);
        try
        {
            await _carrier.StartAsync();
        }
        catch (BindException)
        {
            await StopCarrierAsync();
        }

        return _carrier is not null;
    }

    private ValueTask StopCarrierAsync() => Interlocked.Exchange(ref _carrier, null)?.DisposeAsync() ?? default;
}
