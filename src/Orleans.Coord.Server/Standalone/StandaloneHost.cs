using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Server.Silo;
using Orleans.Coord.Tcp;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Server.Standalone;

/// <summary>The standalone host: one silo alone, or an ensemble whose members the settings name.</summary>
internal sealed class StandaloneHost : ISiloHost
{
    // The root, /zookeeper, and its children config and quota.
    private const int EmptyTreeZnodes = 4;

    private readonly CoordSettings _settings;
    private readonly ILoggerFactory _loggers;
    private readonly Members? _members;
    private readonly PeerSecurity _security;
    private readonly string _name;
    private readonly CancellationTokenSource _stop = new();
    private TcpPeerTransport? _links;
    private Task _agreeing = Task.CompletedTask;

    /// <param name="settings">Checked settings.</param>
    /// <param name="loggers">For the links.</param>
    /// <param name="name">The name of the group; null for <c>Coord:EnsembleName</c>.</param>
    /// <exception cref="StartupException">
    /// The setting for the members cannot be read, or the members cannot authenticate each other.
    /// </exception>
    public StandaloneHost(CoordSettings settings, ILoggerFactory loggers, string? name = null)
    {
        (_settings, _loggers, _name) = (settings, loggers, name ?? settings.EnsembleName);
        _members = Members.Parse(settings);
        _security = _members is null
            ? new PeerSecurity(null, null, null)
            : PeerSecurity.OfMembers(settings, _members.AddressOf(settings.Replica));
    }

    public string Description =>
        (_members is null ? "one silo" : $"silo {_settings.ReplicaId} of an ensemble") + ", standalone host";

    public string? Warning => _security.Warning;

    public IReadOnlyList<ReplicaId> Voters =>
        _settings.Join ? [] : _members is null ? [_settings.Replica] : [.. _members.ById.Keys];

    public bool AddsMembers => false;

    public PeerCounters? LinkCounters => _links?.Counters;

    public Task<Exception> Failure { get; } = new TaskCompletionSource<Exception>().Task;

    public bool? IsLinkedTo(ReplicaId member) => _links?.IsLinkedTo(member);

    public ReplicaOptions Complete(ReplicaOptions options) => _members is null
        ? options
        : _security.AddLogin(options) with
        {
            FirstMembers = options.Voters.Count == 0 ? null : _members.TextOf(options.Voters),
            Peers = _members.Others(_settings.Replica),
        };

    public IPeerTransport? OpenLinks(ReplicaHost replica, PeerMemory memory, Beginning beginning)
    {
        if (_members is null)
        {
            return null;
        }

        DnsEndPoint own = _members.AddressOf(_settings.Replica);
        IPAddress address = PeerSecurity.IsLoopback(own.Host)
            ? IPAddress.TryParse(own.Host, out IPAddress? given) ? given : IPAddress.Loopback
            : Socket.OSSupportsIPv6 ? IPAddress.IPv6Any : IPAddress.Any;
        return _links = new TcpPeerTransport(
            new PeerTransportOptions
            {
                Self = _settings.Replica,
                Cluster = _name,
                Incarnation = replica.Directory.Incarnation,
                Generation = replica.Directory.Generation,
                LastIndex = () => replica.Directory.Log.LastIndex.Value,
                IsOnlyVoter = replica.Pump.IsOnlyVoter,
                FeatureLevel = () => replica.Pump.FeatureLevel,
                Founders = beginning.Founders,
                FirstTree = beginning.FirstTree,
                IsFirstRun = beginning.IsFirstRun,
                Listen = new IPEndPoint(address, own.Port),
                OpenStream = replica.Sockets.Open,
                Peers = _members.Others(_settings.Replica),
                IsUnused = () => IsUnused(replica),
                ServeKeyHolder = new KeyHolders(_settings, _name, replica, memory).TryServe,
                AdmitGuests = true,
                TrustNetwork = _settings.TrustNetwork,
                Tls = _security.Tls,
                Key = _security.Key,
            },
            memory,
            _loggers);
    }

    public Task StartAsync(ReplicaHost replica)
    {
        try
        {
            _links?.Start(replica.Pump);
            _agreeing = _links is null ? _agreeing : KeepAddressesAsync(replica, _links);
            return Task.CompletedTask;
        }
        catch (PeerBindException e)
        {
            throw new StartupException(e.Message, e);
        }
    }

    public async ValueTask StopAsync()
    {
        await _stop.CancelAsync();
        await _agreeing.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await (_links?.DisposeAsync() ?? default);
    }

    public ValueTask DisposeAsync() => StopAsync();

    // Waits for a turn. A replica that does not answer counts as used, which changes nothing.
    private static bool IsUnused(ReplicaHost host)
    {
        Task<bool> answer = host.Pump.AskAsync(
            static replica => replica.Machine.ZnodeCount <= EmptyTreeZnodes);
        return Task.WaitAny([answer], TimeSpan.FromSeconds(1)) == 0 && answer.IsCompletedSuccessfully && answer.Result;
    }

    // Ends when the silo stops, or its replica fails.
    private async Task KeepAddressesAsync(ReplicaHost host, TcpPeerTransport links)
    {
        // A silo that has joined a cluster has the others' addresses from the group, not from its operator.
        IEnumerable<EnsembleMember> listed = _members!.ById.Values.Where(
            member => !(_settings.HasCluster && _settings.Join) || member.Replica == _settings.Replica);
        var agreement = new AddressAgreement(
            _settings.Replica, listed,
            static () => (ThisMachine.Addresses.FirstOrDefault() ?? IPAddress.Loopback).ToString());
        host.PeerSettings.TakeAddresses = (member, note) => agreement.Take(member, note, Environment.TickCount64);
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds(1));
        while (await timer.WaitForNextTickAsync(_stop.Token))
        {
            await host.AskAsync(replica =>
            {
                EnsembleConfig config = replica.Machine.Ensemble;
                MemberNotes.SendAddresses(replica, agreement.Look(config, replica.CanServe));
                return replica.CanServe && replica.Raft.Role == RaftRole.Leader
                    && agreement.NextList(config, links.IsLinkedTo, Environment.TickCount64) is { } list
                    && replica.ChangeMembers(new ReconfigRequest(null, null, list, config.Version));
            }).WaitAsync(_stop.Token);
        }
    }
}
