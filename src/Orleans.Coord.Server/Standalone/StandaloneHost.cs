using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Silo;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Server.Standalone;

/// <summary>The standalone host: one silo alone, or an ensemble whose members the settings name.</summary>
internal sealed class StandaloneHost : ISiloHost
{
    private readonly CoordSettings _settings;
    private readonly ILoggerFactory _loggers;
    private readonly Members? _members;
    private readonly PeerSecurity _security;
    private TcpPeerTransport? _links;

    /// <param name="settings">Checked settings.</param>
    /// <param name="loggers">For the links.</param>
    /// <exception cref="StartupException">
    /// The setting for the members cannot be read, or the members cannot authenticate each other.
    /// </exception>
    public StandaloneHost(CoordSettings settings, ILoggerFactory loggers)
    {
        (_settings, _loggers) = (settings, loggers);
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

    public ReplicaOptions Complete(ReplicaOptions options) => _members is null ? options : options with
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
                Cluster = _settings.EnsembleName,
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
            return Task.CompletedTask;
        }
        catch (PeerBindException e)
        {
            throw new StartupException(e.Message, e);
        }
    }

    public ValueTask StopAsync() => _links?.DisposeAsync() ?? default;

    public ValueTask DisposeAsync() => StopAsync();
}
