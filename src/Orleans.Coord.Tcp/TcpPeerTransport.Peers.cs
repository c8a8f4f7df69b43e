using System.Net;

namespace Orleans.Coord.Tcp;

/// <content>Who the other members are. Links come and go with them.</content>
public sealed partial class TcpPeerTransport
{
    private readonly Lock _changing = new();
    private readonly List<Task> _running = [];
    private readonly bool[] _isRefused = new bool[byte.MaxValue + 1];
    private IReadOnlyDictionary<ReplicaId, DnsEndPoint> _wanted;

    /// <inheritdoc/>
    public bool IsTrusted => _context.Options is { Tls: not null } or { Key: not null } or { TrustNetwork: true };

    /// <inheritdoc/>
    public bool IsGuest(ReplicaId sender) => AdmissionOf(sender) != Admission.Peer;

    /// <inheritdoc/>
    public void SetPeers(IReadOnlyDictionary<ReplicaId, DnsEndPoint> peers, IReadOnlySet<ReplicaId> refused)
    {
        ArgumentNullException.ThrowIfNull(peers);
        ArgumentNullException.ThrowIfNull(refused);
        Invariant.Check(!peers.ContainsKey(ReplicaId.None));
        lock (_changing)
        {
            _wanted = peers;
            for (int value = 1; value <= byte.MaxValue; value++)
            {
                _isRefused[value] = refused.Contains(new ReplicaId((byte)value));
            }

            if (_observer is not null && !_stopping.IsCancellationRequested)
            {
                Link(peers);
            }
        }
    }

    /// <summary>Whether there is a link with a member, in either direction.</summary>
    internal bool Hears(ReplicaId peer) => IsLinkedTo(peer) || _incoming?.IsLinkedFrom(peer) == true;

    private static string HostOf(IPAddress address) =>
        (address.IsIPv4MappedToIPv6 ? address.MapToIPv4() : address).ToString();

    private Admission AdmissionOf(ReplicaId peer)
    {
        if (Volatile.Read(ref _linkOf[peer.Value]) is { IsGuest: false })
        {
            return Admission.Peer;
        }

        bool isOther = peer != _context.Options.Self && peer != ReplicaId.None;
        return !isOther || Volatile.Read(ref _isRefused[peer.Value]) ? Admission.Refused
            : _context.Options.AdmitGuests ? Admission.Guest
            : Admission.Refused;
    }

    private void HeardOf(Hello hello, Admission judgedAs, EndPoint? remote)
    {
        int value = hello.From.Value;
        if (judgedAs == Admission.Peer && Volatile.Read(ref _linkOf[value]) is { IsGuest: false } link)
        {
            link.Wake();
            return;
        }

        lock (_changing)
        {
            // The members may have changed during the greeting, when this link could not be dropped yet.
            if (AdmissionOf(hello.From) != judgedAs)
            {
                _incoming!.Drop(hello.From);
                return;
            }

            bool admit = remote is IPEndPoint && judgedAs == Admission.Guest;
            if (!admit || _stopping.IsCancellationRequested)
            {
                return;
            }

            var address = new DnsEndPoint(HostOf(((IPEndPoint)remote!).Address), hello.Port);
            if (_linkOf[value] is { } known && known.Address.Equals(address))
            {
                known.HeardAt = Environment.TickCount64;
                known.Wake();
                return;
            }

            int guests = _outgoing.Count(other => other.IsGuest);
            if (_linkOf[value] is null && guests >= _context.Options.MaxGuests)
            {
                _context.Counters.ConnectionsRefused.Add();
                PeerLog.TooManyGuests(_context.Logger, guests, hello.From);
                _incoming!.Drop(hello.From);
                return;
            }

            PeerLog.Guest(_context.Logger, hello.From, address.Host, address.Port);
            Drop(hello.From);
            Add(new OutgoingLink(hello.From, address, _context, _observer!) { IsGuest = true }, hello.From);
            _outgoing = [.. _linkOf.OfType<OutgoingLink>()];
        }
    }

    // This member does not try for ever to reach a guest that is gone.
    private void DropGuests()
    {
        foreach (OutgoingLink link in _outgoing)
        {
            bool isGone = link is { IsGuest: true, IsUp: false } && !_incoming!.IsLinkedFrom(link.Peer)
                && Environment.TickCount64 - link.HeardAt > _context.Options.GuestTimeout.TotalMilliseconds;
            if (!isGone)
            {
                continue;
            }

            lock (_changing)
            {
                if (_linkOf[link.Peer.Value] == link)
                {
                    PeerLog.GuestGone(_context.Logger, link.Peer);
                    Drop(link.Peer);
                    _outgoing = [.. _linkOf.OfType<OutgoingLink>()];
                }
            }
        }
    }

    // Links that are still wanted stay untouched. A new address means a new link, and so does a guest that becomes a
    // peer.
    private void Link(IReadOnlyDictionary<ReplicaId, DnsEndPoint> peers)
    {
        for (int value = 1; value <= byte.MaxValue; value++)
        {
            var peer = new ReplicaId((byte)value);
            DnsEndPoint? address = peer == _context.Options.Self ? null : peers.GetValueOrDefault(peer);
            bool stays = _linkOf[value] is { } link
                && (link.IsGuest ? address is null && !_isRefused[value] : link.Address.Equals(address));
            if (!stays)
            {
                // A guest's data was never judged, so it has to greet again.
                Drop(peer);
            }

            if (address is not null && _linkOf[value] is null)
            {
                Add(new OutgoingLink(peer, address, _context, _observer!), peer);
            }
        }

        _outgoing = [.. _linkOf.OfType<OutgoingLink>()];
    }

    private void Add(OutgoingLink link, ReplicaId peer)
    {
        Volatile.Write(ref _linkOf[peer.Value], link);
        _running.RemoveAll(static task => task.IsCompleted);
        _running.Add(link.Start(_stopping.Token));
    }

    private void Drop(ReplicaId peer)
    {
        if (_linkOf[peer.Value] is { } link)
        {
            Volatile.Write(ref _linkOf[peer.Value], null);
            _isReported[peer.Value] = false;
            _running.Add(link.LeaveAsync());
            _incoming!.Drop(peer);
            PeerLog.Left(_context.Logger, peer);
        }
    }
}
