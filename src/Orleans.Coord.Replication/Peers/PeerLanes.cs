using System.Buffers.Binary;

namespace Orleans.Coord.Replication;

/// <summary>
/// The ways to the other members. Each has a lane for envelopes that may be large and must keep their order. Everything
/// else uses the link directly and does not wait behind them.
/// </summary>
/// <param name="transport">The links.</param>
/// <param name="level">The highest feature level that this member knows.</param>
/// <param name="firstMessage">Gives numbers that no earlier run has used.</param>
internal sealed class PeerLanes(IPeerTransport transport, byte level, Func<int> firstMessage)
{
    // For all members together, because only one leader at a time sends to members that are behind. Guests have room of
    // their own, so they cannot keep members out.
    private const long RoomOfMembers = 3L * CoordLimits.MaxPeerMessageBytes;
    private const long RoomOfGuests = CoordLimits.MaxPeerMessageBytes;

    private readonly Dictionary<ReplicaId, PieceSender> _senders = [];
    private readonly Dictionary<ReplicaId, PieceReceiver> _receivers = [];
    private readonly byte[] _ack = new byte[2 + PieceReceiver.AckBytes];
    private readonly List<ReplicaId> _lost = [];

    /// <summary>Members whose waiting envelopes are lost, as when a link breaks. The caller clears the list.</summary>
    public List<ReplicaId> Lost => _lost;

    /// <summary>Whether a large envelope is on its way to a member.</summary>
    public bool IsBusy(ReplicaId to) => _senders.TryGetValue(to, out PieceSender? sender) && sender.IsBusy;

    /// <summary>Whether a large request in these frames is on its way to a member.</summary>
    public bool Carries(ReplicaId to, ClientFrames frames) => _senders.GetValueOrDefault(to)?.Carries(frames) == true;

    /// <summary>Sends what must keep its order. Splits it if it is large.</summary>
    public void SendInOrder(ReplicaId to, ReadOnlySpan<byte> envelope, long nowMs)
    {
        if (!IsBusy(to) && envelope.Length <= PieceSender.MaxWholeBytes)
        {
            transport.Send(to, envelope);
        }
        else
        {
            SendInPieces(to, new LargeBytes([envelope.ToArray()]), nowMs);
        }
    }

    /// <summary>Does the same with a large envelope, which is released at the end.</summary>
    public void SendInPieces(ReplicaId to, LargeBytes envelope, long nowMs)
    {
        if (!_senders.TryGetValue(to, out PieceSender? sender))
        {
            sender = new PieceSender(piece => transport.Send(to, piece), firstMessage()) { Level = level };
            _senders.Add(to, sender);
        }

        if (!sender.Enqueue(envelope, nowMs))
        {
            transport.Dropped(to, envelope.Length > CoordLimits.MaxPeerMessageBytes
                ? $"the message is too large ({nameof(CoordLimits.MaxPeerMessageBytes)})"
                : $"too many bytes wait for it ({nameof(CoordLimits.MaxPieceQueueBytes)})");
            _lost.Add(to);
        }
    }

    /// <summary>Takes a piece. Returns false if it is not valid.</summary>
    /// <param name="from">The member that sent it.</param>
    /// <param name="isMember">Whether the group knows the sender.</param>
    /// <param name="body">The piece after kind and level. Nobody will change it.</param>
    /// <param name="whole">The envelope, if it is now complete.</param>
    public bool TakePiece(ReplicaId from, bool isMember, ReadOnlyMemory<byte> body, out LargeBytes? whole)
    {
        if (!_receivers.TryGetValue(from, out PieceReceiver? receiver))
        {
            _receivers.Add(from, receiver = new PieceReceiver());
        }

        receiver.IsOfMember = isMember;
        if (receiver.Take(body, RoomFor(receiver), out whole) is not { } taken)
        {
            return false;
        }

        if (receiver.LackedRoom)
        {
            transport.Dropped(from, "the incomplete messages of other members take all the room");
        }

        _ack[0] = (byte)EnvelopeKind.PieceAck;
        _ack[1] = level;
        BinaryPrimitives.WriteInt32BigEndian(_ack.AsSpan(2), taken.Message);
        BinaryPrimitives.WriteInt32BigEndian(_ack.AsSpan(6), taken.Received);
        transport.Send(from, _ack);
        return true;
    }

    /// <summary>Takes an acknowledgement. Returns false if it is not valid.</summary>
    public bool TakeAck(ReplicaId from, ReadOnlySpan<byte> body, long nowMs)
    {
        if (body.Length != PieceReceiver.AckBytes)
        {
            return false;
        }

        if (_senders.TryGetValue(from, out PieceSender? sender))
        {
            sender.Acknowledged(
                BinaryPrimitives.ReadInt32BigEndian(body), BinaryPrimitives.ReadInt32BigEndian(body[4..]), nowMs);
        }

        return true;
    }

    /// <summary>The link to a member broke.</summary>
    public void Unreachable(ReplicaId peer)
    {
        _senders.GetValueOrDefault(peer)?.Clear();
        _receivers.GetValueOrDefault(peer)?.Clear();
    }

    /// <summary>Time has passed.</summary>
    public void Tick(long nowMs)
    {
        foreach ((ReplicaId peer, PieceSender sender) in _senders)
        {
            if (!sender.Tick(nowMs))
            {
                transport.Dropped(peer, "it has stopped confirming the pieces");
                _lost.Add(peer);
            }
        }
    }

    // An envelope that has begun counts with its whole length, so each can be finished.
    private long RoomFor(PieceReceiver receiver)
    {
        long room = receiver.IsOfMember ? RoomOfMembers : RoomOfGuests;
        foreach (PieceReceiver other in _receivers.Values)
        {
            room -= other != receiver && other.IsOfMember == receiver.IsOfMember ? other.PromisedBytes : 0;
        }

        return room;
    }
}
