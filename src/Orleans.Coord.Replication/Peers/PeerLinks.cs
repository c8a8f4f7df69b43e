using Orleans.Coord.Consensus;

namespace Orleans.Coord.Replication;

/// <summary>The ways to the other members, and what each has said about itself.</summary>
internal sealed class PeerLinks
{
    private readonly ReplicaOptions _options;
    private readonly RaftNode _raft;
    private readonly ReplicaTime _clock;
    private readonly IPeerTransport? _transport;
    private readonly PeerLanes? _lanes;
    private readonly Envelope _envelope;

    // What the linked members have said that they know.
    private readonly Dictionary<ReplicaId, byte> _levels = [];

    // The highest tenure in which each id has sent a consensus message. A vote for it must reach no former holder.
    private readonly ushort[] _askers = new ushort[byte.MaxValue + 1];

    /// <param name="options">What the host decides.</param>
    /// <param name="raft">The consensus core.</param>
    /// <param name="clock">The time.</param>
    /// <param name="tickets">Numbers for questions.</param>
    /// <param name="transport">The links to the other members; null for a group of one.</param>
    public PeerLinks(
        ReplicaOptions options, RaftNode raft, ReplicaTime clock, Tickets tickets, IPeerTransport? transport)
    {
        _options = options;
        _raft = raft;
        _clock = clock;
        _transport = transport;
        _envelope = new Envelope(options.FeatureLevel);
        _lanes = transport is null ? null : new PeerLanes(transport, _envelope.Level, () => (int)tickets.Next());
    }

    /// <summary>Messages from other members that could not be true.</summary>
    public long UntrueMessages { get; private set; }

    /// <summary>The lanes for what may be large; null for a group of one.</summary>
    public PeerLanes? Lanes => _lanes;

    /// <summary>Starts an envelope. Only one is written at a time.</summary>
    public Envelope Begin(EnvelopeKind kind) => _envelope.Begin(kind);

    /// <summary>Sends the envelope that was begun last. It may overtake large ones.</summary>
    public void Send(ReplicaId to) => _transport!.Send(to, _envelope.Written);

    /// <summary>Sends the envelope that was begun last, after all that were sent in order before it.</summary>
    public void SendInOrder(ReplicaId to) => _lanes!.SendInOrder(to, _envelope.Written, _clock.Now.MonotonicMs);

    /// <summary>Sends the envelope that was begun last, with a large command at its end.</summary>
    public void SendInOrder(ReplicaId to, LargeBytes command) =>
        _lanes!.SendInPieces(to, command.Behind(_envelope.Written), _clock.Now.MonotonicMs);

    /// <summary>Sends a message of the consensus core.</summary>
    public void SendRaft(Message message)
    {
        if (message is InstallSnapshot && _lanes!.IsBusy(message.To))
        {
            // The leader repeats a chunk until it is answered. On a slow link, the copies would fill the lane.
            return;
        }

        ushort to = AddressedTenures.IsOrder(message)
            ? _raft.Configuration.TenureOf(message.To)
            : _askers[message.To.Value];
        MessageCodec.Write(message, new AddressedTenures(_raft.Tenure, to).Begin(_envelope).Body);
        if (message is Append or InstallSnapshot)
        {
            SendInOrder(message.To);
        }
        else
        {
            Send(message.To);
        }
    }

    /// <summary>Whether a consensus message may be taken. See <see cref="AddressedTenures.Fit"/>.</summary>
    public bool Admits(Message message, AddressedTenures tenures)
    {
        // One message with a false tenure would turn all answers away from its sender.
        if (tenures.From > _options.PeerMemory?.HeardTenure(message.From))
        {
            return false;
        }

        _askers[message.From.Value] = Math.Max(_askers[message.From.Value], tenures.From);
        return tenures.Fit(message, _raft) || (Plants.Built && _options.Faults.HasFlag(ReplicaFaults.IgnoreTenure));
    }

    /// <summary>Reports that a member has sent something that cannot be true.</summary>
    public void Blame(ReplicaId from, string reason)
    {
        UntrueMessages++;
        _transport?.Blame(from, reason);
    }

    /// <summary>
    /// Whether this member stops if the sender shows that it is too old, or that writes are lost. An admitted guest
    /// can stop only a member that is still joining.
    /// </summary>
    public bool MayStopThisMember(ReplicaId sender) =>
        _raft.Configuration.Contains(sender) || !_raft.Configuration.Contains(_options.Id);

    /// <summary>A member has said in an envelope what it knows.</summary>
    public void Heard(ReplicaId member, byte level)
    {
        bool isNew = !_levels.ContainsKey(member);
        _levels[member] = level;
        if (isNew && _options.Notes is { Greeting: { IsEmpty: false } greeting })
        {
            SendNote(member, greeting.Span);
        }
    }

    /// <summary>Sends the envelope that was begun last to all linked members.</summary>
    public void SendToLinked()
    {
        foreach (ReplicaId member in _levels.Keys)
        {
            if (IsKnown(member))
            {
                Send(member);
            }
        }
    }

    /// <summary>Sends the envelope that was begun last to all known members, even to silent ones.</summary>
    public void SendToKnown() =>
        SendToOthers([.. Enumerable.Range(1, byte.MaxValue).Select(id => new ReplicaId((byte)id)).Where(IsKnown)]);

    /// <summary>Whether the log or the host knows a sender. If not, it is a guest.</summary>
    public bool IsKnown(ReplicaId sender) => _raft.Configuration.Contains(sender) || !_transport!.IsGuest(sender);

    /// <summary>Sends the envelope that was begun last to these members, except this one.</summary>
    public void SendToOthers(ReadOnlySpan<ReplicaId> members)
    {
        foreach (ReplicaId member in members)
        {
            if (member != _options.Id)
            {
                Send(member);
            }
        }
    }

    /// <summary>Tells all linked members something for their operators.</summary>
    public void SendNote(ReadOnlySpan<byte> note)
    {
        foreach (ReplicaId member in _levels.Keys)
        {
            SendNote(member, note);
        }
    }

    /// <summary>
    /// The feature level that a member knows; 0 for one that is not linked. A byte with its highest bit set is no
    /// level. Releases before 0.6.0 send one, and an upgrade that skips a release must not raise the level above them.
    /// </summary>
    public byte FeatureLevelOf(ReplicaId member) =>
        _levels.TryGetValue(member, out byte level) && level < 0x80 ? level : default;

    /// <summary>The link to a member broke.</summary>
    public void Unreachable(ReplicaId peer)
    {
        _lanes?.Unreachable(peer);
        _levels.Remove(peer);
    }

    private void SendNote(ReplicaId member, ReadOnlySpan<byte> note)
    {
        Invariant.Check(note.Length <= IMemberNotes.MaxBytes);
        if (_raft.Configuration.Contains(member))
        {
            Begin(EnvelopeKind.Note).Write(note);
            Send(member);
        }
    }
}
