using System.Buffers.Binary;
using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>Reads what other members send. A message that cannot be true is reported, and changes nothing.</summary>
internal sealed class PeerInbox(
    ReplicaOptions options, RaftNode raft, RaftWork raftWork, ReplicaTime clock, ReplicaStatus status,
    ReplicaCounters counters, WriteBuffers buffers, IPeerTransport? transport, PeerDisks disks, GroupPace pace, Lag lag,
    PeerLinks links, Proposals proposals, MembershipSteering membership, SessionLeases leases, Heartbeats heartbeats,
    DivergenceWatch divergence, CommitReports? reports, HungDisks hungDisks)
{
    private readonly Guests _guests = new(options, raft, clock, counters, transport, links);

    /// <summary>An envelope came from another member.</summary>
    /// <exception cref="DivergenceException">It shows that one of the members has lost writes.</exception>
    /// <exception cref="FeatureLevelException">It shows that this member is too old for the group.</exception>
    public void Take(ReplicaId from, ReadOnlyMemory<byte> envelope)
    {
        bool isEnvelope = Envelope.TryRead(
            envelope, out EnvelopeKind kind, out byte level, out ReadOnlyMemory<byte> body);
        if (links.Lanes is not { } lanes || from == options.Id || !isEnvelope)
        {
            links.Blame(from, "it sent something that is not an envelope");
            return;
        }

        links.Heard(from, level);
        if (kind != EnvelopeKind.Piece)
        {
            TakeWhole(from, kind, body);
        }
        else if (!lanes.TakePiece(from, raft.Configuration.Contains(from), body, out LargeBytes? whole))
        {
            links.Blame(from, "it sent a piece that belongs to no envelope");
        }
        else if (whole is not null && !TakesLarge(from, whole)
            && (EnvelopeKind)whole.Head.Span[0] is var inner and not EnvelopeKind.Piece)
        {
            TakeWhole(from, inner, whole.ToArray().AsMemory(Envelope.HeaderBytes));
        }
    }

    // A large write goes to the log as it came. Returns false if the envelope must be read as a whole.
    private bool TakesLarge(ReplicaId from, LargeBytes envelope)
    {
        const int Start = Envelope.HeaderBytes + sizeof(int);
        int length = envelope.Length - Start;
        ReadOnlySpan<byte> head = envelope.Head.Span;
        if ((EnvelopeKind)head[0] != EnvelopeKind.Forward || !raft.Leads() || !raft.Configuration.Contains(from)
            || !proposals.GoesInParts(length)
            || BinaryPrimitives.ReadInt32BigEndian(head[Envelope.HeaderBytes..]) != length
            || !Command.TryRead(head[Start..], out Command command) || !MayBeForwarded(length, command)
            || command.Kind != CommandKind.Request || command.Op == OpCode.Reconfig)
        {
            return false;
        }

        leases.Touch(command.SessionId, clock.Now.MonotonicMs);
        proposals.TrySubmit(envelope.From(Start));
        return true;
    }

    // A sender outside the configuration may have been added by now, and may even lead. So its part in the consensus
    // can count. Everything else is for members only.
    private void TakeWhole(ReplicaId from, EnvelopeKind kind, ReadOnlyMemory<byte> body)
    {
        bool isMember = raft.Configuration.Contains(from);
        switch (kind)
        {
            case var _ when !Envelope.IsWellFormed(kind, body.Span):
                links.Blame(from, $"it sent a malformed message of the kind {kind}");
                break;
            case EnvelopeKind.Raft:
                StepRaft(from, default, body);
                break;
            case EnvelopeKind.RaftInTenure:
                StepRaft(from, AddressedTenures.Read(body.Span), body[AddressedTenures.Bytes..]);
                break;
            case EnvelopeKind.Forward when raft.Leads() && isMember && divergence.WritesStopped is null:
                TakeForwards(from, body.Span);
                break;
            case EnvelopeKind.Touch when raft.Leads() && isMember:
                heartbeats.TakeTouches(from, body.Span);
                membership.HandOverIfReplaying(from);
                break;
            case EnvelopeKind.TouchAck when from == status.Leader:
                heartbeats.TakeTouchAck(body.Span);
                break;
            case EnvelopeKind.Ended when from == status.Leader:
                heartbeats.TakeEnded(body.Span);
                break;
            case EnvelopeKind.Disk when isMember:
                disks.Take(from, body.Span);
                break;
            case EnvelopeKind.DiskHung when isMember:
                hungDisks.TakeReport(from);
                break;
            case EnvelopeKind.Needed when from == status.Leader:
                disks.TakeNeeded();
                break;
            case EnvelopeKind.Digest when isMember:
                divergence.Take(from, body.Span);
                break;
            case EnvelopeKind.Committed when isMember && reports is not null:
                TakeReport(from, body.Span);
                break;
            case EnvelopeKind.Note when isMember && options.Notes is { } notes:
                TakeNote(from, notes, body.Span);
                break;
            case EnvelopeKind.Applied when isMember:
                pace.Take(from, body.Span);
                break;
            case EnvelopeKind.VouchRequest when links.IsKnown(from):
                _guests.TakeQuestion(from, new ReplicaId(body.Span[0]));
                break;
            case EnvelopeKind.Vouch when links.IsKnown(from):
                _guests.TakeVouch(new ReplicaId(body.Span[0]));
                break;
            case EnvelopeKind.PieceAck when !links.Lanes!.TakeAck(from, body.Span, clock.Now.MonotonicMs):
                links.Blame(from, "it sent a malformed acknowledgement");
                break;
        }
    }

    private void StepRaft(ReplicaId from, AddressedTenures tenures, ReadOnlyMemory<byte> bytes)
    {
        if (!MessageCodec.TryRead(bytes, out Message? message) || message.From != from)
        {
            links.Blame(from, "it sent something that is not a consensus message");
            return;
        }

        if (!links.Admits(message, tenures))
        {
            return;
        }

        if ((raft.WhyUntrue(message, clock.Now.WallMs) ?? WhyUnreadable(message)) is { } reason)
        {
            links.Blame(from, reason);
            return;
        }

        bool isAdmitted = _guests.TryAdmit(from);
        if (WhyToStop(message) is { } stop)
        {
            if (isAdmitted && links.MayStopThisMember(from))
            {
                if (stop is DivergenceException)
                {
                    options.PeerMemory?.NoteNewest(raft.Log.LastIndex);
                }

                throw stop;
            }

            links.Blame(from, "it is not a member, and its entries would stop this one");
            return;
        }

        if (message is ReadIndexRequest && raft.Leads() && !raft.Configuration.Contains(from))
        {
            // A sender that is not a member serves no clients, and must not fill the queue.
            return;
        }

        if (isAdmitted && disks.HasRoomFor(message))
        {
            raft.Step(message);
            raftWork.IsPending = true;
        }
    }

    // Every member applies what is in the log, at each start. So it must be a valid command.
    private string? WhyUnreadable(Message message)
    {
        if (message is not Append append)
        {
            return null;
        }

        foreach (Entry entry in append.Entries.Span)
        {
            byte level = LevelOf(entry);
            bool isReadable = level > options.FeatureLevel
                ? level <= links.FeatureLevelOf(append.From)
                : entry.Kind != EntryKind.Command || Command.TryRead(entry.Payload.Span, out _);
            if (!isReadable || entry.Payload.Length > CoordLimits.MaxCommandBytes)
            {
                return $"it sent entry {entry.Index}, which is not a command";
            }
        }

        return null;
    }

    // The member stops before it stores such entries, so it can start again.
    private Exception? WhyToStop(Message message)
    {
        if (raft.Contradicts(message) is { } index)
        {
            return Contradiction(message, index);
        }

        foreach (Entry entry in message is Append append && append.Term >= raft.Term ? append.Entries.Span : [])
        {
            if (LevelOf(entry) > options.FeatureLevel)
            {
                return FeatureLevelException.Above(
                    $"Entry {entry.Index} of the log", LevelOf(entry), options.FeatureLevel);
            }
        }

        return null;
    }

    private static byte LevelOf(in Entry entry) =>
        entry.Kind == EntryKind.Command ? Command.LevelOf(entry.Payload.Span) : default;

    private DivergenceException Contradiction(Message message, LogIndex index)
    {
        raft.Log.TryGetTerm(LogIndex.Max(index, raft.Log.BaseIndex), out Term known);
        string own = index < raft.Log.BaseIndex ? $"{known} or earlier" : $"{known}";
        return new DivergenceException(
            $"Member {message.From} leads term {message.Term} without entry {index} of term {own}, which this member "
            + $"({options.Id}) knows to be committed. One of the members has lost acknowledged writes: most "
            + "likely it was started with an old copy of its data directory. This member stops, so that nobody reads "
            + "what the others do not have. Keep its data directory: it has the entry. Find the member whose directory "
            + "is old (the logs of the others name it), stop it, and give it its newest directory back. If all "
            + "members were put back to disk snapshots, stop them, and run `coord recover --accept-rollback --data "
            + "FOLDER` on each, even if you have before. They then go on with this copy.");
    }

    // The owner sends again whatever is not accepted here. Apply refuses gaps and repetitions.
    private void TakeForwards(ReplicaId from, ReadOnlySpan<byte> body)
    {
        var reader = new JuteReader(body);
        while (!reader.Rest.IsEmpty)
        {
            ReadOnlySpan<byte> bytes = reader.ReadBuffer();
            if (reader.Failed || !Command.TryRead(bytes, out Command command) || !MayBeForwarded(bytes.Length, command))
            {
                links.Blame(from, "it forwarded a request that none of its clients can have sent");
                return;
            }

            if (command.Kind == CommandKind.Request)
            {
                // The sender only claims that the session is its own. The password is judged when the entry is applied.
                leases.Touch(command.SessionId, clock.Now.MonotonicMs);
            }

            buffers.Command.Clear();
            buffers.Command.WriteRaw(bytes);
            CommandCodec.Stamp(buffers.Command, clock.StampMs);
            if (command.Op == OpCode.Reconfig && command.Options.HasFlag(CommandOptions.ReconfigAllowed))
            {
                if (membership.IsTooEarlyToJudge)
                {
                    return;
                }

                CommandOptions view = membership.LeadersView(command.Body, command.Identities);
                CommandCodec.SetOptions(buffers.Command, command.Options | view);
            }

            if (!proposals.TryAppend(buffers.Command.Written))
            {
                return;
            }
        }
    }

    // Commands that no session sends come only from the leader itself.
    private static bool MayBeForwarded(int bytes, in Command command) =>
        bytes <= CoordLimits.MaxCommandBytes && command.SessionId != 0
        && command.Kind is not (CommandKind.RestorePart or CommandKind.Part);

    private void TakeNote(ReplicaId from, IMemberNotes notes, ReadOnlySpan<byte> note)
    {
        if (note.Length > IMemberNotes.MaxBytes || !notes.Take(from, note))
        {
            links.Blame(from, "it sent an invalid note");
        }
    }

    private void TakeReport(ReplicaId from, ReadOnlySpan<byte> body)
    {
        // A false report would mark its sender as an old copy for good. Only a member that serves can judge it.
        bool isTooHigh = status.CanServe
            && new JuteReader(body).ReadLong() > raft.Log.LastIndex.Value + CoordLimits.MaxEntriesAhead;
        if (!isTooHigh && reports!.Take(from, body) is { } wallMs)
        {
            clock.Heard(from, wallMs);
            if (from == status.Leader)
            {
                lag.Take(BinaryPrimitives.ReadInt64BigEndian(body));
            }
        }
        else
        {
            links.Blame(from, "it reported an impossible position in the log or time");
        }
    }
}
