using System.Buffers;
using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;

namespace Orleans.Coord.Consensus;

/// <summary>
/// A message as bytes, the same for every transport: version, kind, sender, receiver, term, then the kind's own fields,
/// all little-endian. Reading trusts nothing: any bytes give either a message or false.
/// </summary>
public static class MessageCodec
{
    /// <summary>
    /// The most bytes of entries in one message, besides its last entry. No leader sends more. Decoding millions of
    /// entries would take so long that the receiver would seem dead.
    /// </summary>
    internal const int MaxBatchBytes = 2 << 20;

    private const byte Version = 1;
    private const int HeadBytes = 4 + sizeof(long);
    private const int CommitOffset = HeadBytes + (2 * sizeof(long));
    private const int EmptyAppendBytes = CommitOffset + sizeof(long) + sizeof(int);

    // These numbers are on the wire, so they never change.
    private enum Kind : byte
    {
        RequestVote = 1,
        RequestVoteResponse = 2,
        PreVote = 3,
        PreVoteResponse = 4,
        AppendResponse = 6,
        Heartbeat = 7,
        HeartbeatResponse = 8,
        InstallSnapshot = 9,
        InstallSnapshotResponse = 10,
        TimeoutNow = 11,
        ReadIndexRequest = 12,
        ReadIndexResponse = 13,
        Append = 14,
    }

    /// <summary>The role of a message that <see cref="Write"/> has written.</summary>
    internal static MessageRoles RoleOf(ReadOnlySpan<byte> message) => message switch
    {
        [_, (byte)Kind.Heartbeat or (byte)Kind.HeartbeatResponse, ..] => MessageRoles.Heartbeat,
        [_, (byte)Kind.AppendResponse, ..] when message[HeadBytes] == 1 => MessageRoles.Acknowledgement,
        [_, (byte)Kind.Append, ..] when message.Length > EmptyAppendBytes => MessageRoles.Entries,
        // Without a commit, it asks whether the logs match.
        [_, (byte)Kind.Append, ..] when BinaryPrimitives.ReadInt64LittleEndian(message[CommitOffset..]) > 0 =>
            MessageRoles.Commit,
        _ => MessageRoles.Other,
    };

    /// <summary>Appends the message's bytes to <paramref name="output"/>.</summary>
    public static void Write(Message message, IBufferWriter<byte> output)
    {
        var to = new Writer(output);
        to.Byte(Version);
        to.Byte((byte)KindOf(message));
        to.Byte(message.From.Value);
        to.Byte(message.To.Value);
        to.Long(message.Term.Value);
        WriteBody(message, ref to);
    }

    /// <summary>
    /// Reads one message that fills <paramref name="bytes"/>. Returns false if they are not one. Payloads may lie in
    /// <paramref name="bytes"/>, so the buffer must not change.
    /// </summary>
    public static bool TryRead(ReadOnlyMemory<byte> bytes, [NotNullWhen(true)] out Message? message)
    {
        var from = new Reader(bytes);
        byte version = from.Byte();
        var kind = (Kind)from.Byte();
        var sender = new ReplicaId(from.Byte());
        var receiver = new ReplicaId(from.Byte());
        var term = new Term(from.Count());
        message = null;
        if (version != Version || sender == ReplicaId.None || receiver == ReplicaId.None || from.Failed)
        {
            return false;
        }

        Message? read = ReadBody(kind, sender, receiver, term, ref from);
        message = from.Failed || !from.IsAtEnd ? null : read;
        return message is not null;
    }

    private static Kind KindOf(Message message) => message switch
    {
        RequestVote => Kind.RequestVote,
        RequestVoteResponse => Kind.RequestVoteResponse,
        PreVote => Kind.PreVote,
        PreVoteResponse => Kind.PreVoteResponse,
        Append => Kind.Append,
        AppendResponse => Kind.AppendResponse,
        Heartbeat => Kind.Heartbeat,
        HeartbeatResponse => Kind.HeartbeatResponse,
        InstallSnapshot => Kind.InstallSnapshot,
        InstallSnapshotResponse => Kind.InstallSnapshotResponse,
        TimeoutNow => Kind.TimeoutNow,
        ReadIndexRequest => Kind.ReadIndexRequest,
        ReadIndexResponse => Kind.ReadIndexResponse,
    };

    private static void WriteBody(Message message, ref Writer to)
    {
        switch (message)
        {
            case RequestVote m:
                to.Long(m.LastLogIndex.Value);
                to.Long(m.LastLogTerm.Value);
                to.Flag(m.IsTransfer);
                break;
            case PreVote m:
                to.Long(m.LastLogIndex.Value);
                to.Long(m.LastLogTerm.Value);
                break;
            case RequestVoteResponse m:
                to.Flag(m.Granted);
                break;
            case PreVoteResponse m:
                to.Flag(m.Granted);
                break;
            case Append m:
                WriteAppend(m, ref to);
                break;
            case AppendResponse m:
                to.Flag(m.Success);
                to.Long(m.Index.Value);
                to.Long(m.HintIndex.Value);
                to.Long(m.HintTerm.Value);
                break;
            case Heartbeat m:
                to.Long(m.LeaderCommit.Value);
                to.Long(m.ReadRound);
                break;
            case HeartbeatResponse m:
                to.Long(m.ReadRound);
                break;
            case InstallSnapshot m:
                WriteInstall(m, ref to);
                break;
            case InstallSnapshotResponse m:
                to.Long(m.Index.Value);
                to.Long(m.NextOffset);
                break;
            case ReadIndexRequest m:
                to.Long((long)m.Incarnation);
                to.Long((long)m.Context);
                break;
            case ReadIndexResponse m:
                to.Long((long)m.Incarnation);
                to.Long((long)m.Context);
                to.Long(m.Index?.Value ?? -1);
                break;
            default:
                Invariant.Check(message is TimeoutNow);
                break;
        }
    }

    private static Message? ReadBody(Kind kind, ReplicaId sender, ReplicaId receiver, Term term, ref Reader from) =>
        kind switch
        {
            Kind.RequestVote => new RequestVote(sender, receiver, term, from.Index(), from.Term(), from.Flag()),
            Kind.PreVote => new PreVote(sender, receiver, term, from.Index(), from.Term()),
            Kind.RequestVoteResponse => new RequestVoteResponse(sender, receiver, term, from.Flag()),
            Kind.PreVoteResponse => new PreVoteResponse(sender, receiver, term, from.Flag()),
            Kind.Append => ReadAppend(sender, receiver, term, ref from),
            Kind.AppendResponse => new AppendResponse(
                sender, receiver, term, from.Flag(), from.Index(), from.Index(), from.Term()),
            Kind.Heartbeat => new Heartbeat(sender, receiver, term, from.Index(), from.Count()),
            Kind.HeartbeatResponse => new HeartbeatResponse(sender, receiver, term, from.Count()),
            Kind.InstallSnapshot => ReadInstall(sender, receiver, term, ref from),
            Kind.InstallSnapshotResponse => new InstallSnapshotResponse(
                sender, receiver, term, from.Index(), from.Count()),
            Kind.TimeoutNow => new TimeoutNow(sender, receiver, term),
            Kind.ReadIndexRequest => new ReadIndexRequest(
                sender, receiver, term, (ulong)from.Long(), (ulong)from.Long()),
            Kind.ReadIndexResponse => new ReadIndexResponse(
                sender, receiver, term, (ulong)from.Long(), (ulong)from.Long(), from.OptionalIndex()),
            _ => null,
        };

    private static void WriteAppend(Append message, ref Writer to)
    {
        to.Long(message.PrevLogIndex.Value);
        to.Long(message.PrevLogTerm.Value);
        to.Long(message.LeaderCommit.Value);
        to.Int(message.Entries.Length);
        var packer = default(EntryPacker);
        foreach (ref readonly Entry entry in message.Entries.Span)
        {
            to.Packed(entry, ref packer);
        }
    }

    private static Append? ReadAppend(ReplicaId sender, ReplicaId receiver, Term term, ref Reader from)
    {
        LogIndex previous = from.Index();
        Term previousTerm = from.Term();
        LogIndex commit = from.Index();
        int count = from.Length(EntryPacker.MinBytes);
        from.Require(count <= MaxBatchBytes / Reader.EntryHeadBytes);
        var entries = new Entry[from.Failed ? 0 : count];
        from.PackedEntries(previous, entries);
        Term last = previousTerm;
        long bytes = 0;
        for (int i = 0; i < count && !from.Failed; i++)
        {
            from.Require(bytes <= MaxBatchBytes);
            Term entryTerm = entries[i].Term;
            from.Require(entryTerm >= last && entryTerm <= term && entries[i].Kind <= EntryKind.Configuration);
            from.Require(!from.Failed && IsSound(entries[i]));
            last = entryTerm;
            bytes += entries[i].Payload.Length;
        }

        from.Require(previousTerm <= term && previous.Value <= long.MaxValue - count);
        return from.Failed ? null : new Append(sender, receiver, term, previous, previousTerm, commit, entries);
    }

    private static bool IsSound(in Entry entry) =>
        entry.Kind != EntryKind.Configuration || IsConfiguration(entry.Payload.Span);

    // Every group has voters. Only the empty snapshot that a new member starts from names none.
    private static bool IsConfiguration(ReadOnlySpan<byte> bytes) =>
        QuorumConfig.TryDecode(bytes, out QuorumConfig? config) && config.Voters.Length > 0;

    private static void WriteInstall(InstallSnapshot message, ref Writer to)
    {
        to.Long(message.Snapshot.Index.Value);
        to.Long(message.Snapshot.Term.Value);
        to.Block(message.Snapshot.Configuration.Span);
        to.Long(message.Offset);
        to.Flag(message.Done);
        to.Block(message.Data.Span);
    }

    private static InstallSnapshot? ReadInstall(ReplicaId sender, ReplicaId receiver, Term term, ref Reader from)
    {
        var snapshot = new SnapshotMetadata(from.Index(), from.Term(), from.Block());
        long offset = from.Count();
        bool done = from.Flag();
        ReadOnlyMemory<byte> data = from.Block();
        from.Require(QuorumConfig.TryDecode(snapshot.Configuration.Span, out _));
        from.Require(snapshot.Term <= term && offset <= long.MaxValue - data.Length);
        return from.Failed ? null : new InstallSnapshot(sender, receiver, term, snapshot, offset, data, done);
    }

    private readonly ref struct Writer(IBufferWriter<byte> output)
    {
        public void Byte(byte value)
        {
            output.GetSpan(1)[0] = value;
            output.Advance(1);
        }

        public void Flag(bool value) => Byte(value ? (byte)1 : (byte)0);

        public void Int(int value)
        {
            BinaryPrimitives.WriteInt32LittleEndian(output.GetSpan(sizeof(int)), value);
            output.Advance(sizeof(int));
        }

        public void Long(long value)
        {
            BinaryPrimitives.WriteInt64LittleEndian(output.GetSpan(sizeof(long)), value);
            output.Advance(sizeof(long));
        }

        public void Packed(in Entry entry, ref EntryPacker packer)
        {
            Span<byte> head = output.GetSpan(EntryPacker.MaxHeadBytes);
            output.Advance(packer.WriteHead(entry, head, out ReadOnlySpan<byte> rest));
            output.Write(rest);
        }

        public void Block(ReadOnlySpan<byte> bytes)
        {
            Int(bytes.Length);
            output.Write(bytes);
        }
    }

    /// <summary>
    /// Reads fields. After the first field that is missing or invalid, all further ones are read as zero or empty.
    /// </summary>
    private ref struct Reader(ReadOnlyMemory<byte> bytes)
    {
        public const int EntryHeadBytes = sizeof(long) + 1 + sizeof(int);

        private ReadOnlyMemory<byte> _rest = bytes;

        public bool Failed { get; private set; }

        public readonly bool IsAtEnd => _rest.IsEmpty;

        public void Require(bool condition) => Failed |= !condition;

        public byte Byte() => Take(1) is { IsEmpty: false } taken ? taken.Span[0] : (byte)0;

        public bool Flag()
        {
            byte value = Byte();
            Require(value <= 1);
            return value == 1;
        }

        public long Long() =>
            Take(sizeof(long)) is { IsEmpty: false } taken ? BinaryPrimitives.ReadInt64LittleEndian(taken.Span) : 0;

        /// <summary>A number that is not negative, and not so large that adding to it could overflow.</summary>
        public long Count()
        {
            long value = Long();
            Require(value is >= 0 and < long.MaxValue / 2);
            return value;
        }

        public LogIndex Index() => new(Count());

        public Term Term() => new(Count());

        public LogIndex? OptionalIndex()
        {
            long value = Long();
            Require(value is >= -1 and < long.MaxValue / 2);
            return value < 0 ? null : new LogIndex(value);
        }

        /// <summary>
        /// A number of elements that take at least <paramref name="bytesEach"/> each. Fails if the remaining bytes
        /// cannot hold that many.
        /// </summary>
        public int Length(int bytesEach)
        {
            ReadOnlyMemory<byte> taken = Take(sizeof(int));
            int value = taken.IsEmpty ? 0 : BinaryPrimitives.ReadInt32LittleEndian(taken.Span);
            Require(value >= 0 && value <= _rest.Length / bytesEach);
            return Failed ? 0 : value;
        }

        public ReadOnlyMemory<byte> Block() => Take(Length(1));

        public void PackedEntries(LogIndex previous, Span<Entry> entries)
        {
            var packed = new EntryUnpacker(_rest.Span);
            Memory<byte> room = default;
            int count = 0;

            // A short message can stand for many bytes, so the limit applies before they are copied.
            for (long bytes = 0; count < entries.Length && bytes <= MaxBatchBytes && packed.MoveNext(); count++)
            {
                ReadOnlyMemory<byte> payload = packed.IsWhole
                    ? _rest[(packed.End - packed.Length)..packed.End]
                    : packed.CopyPayload(ref room, entries.Length - count);
                entries[count] = new Entry(previous + count + 1, packed.Term, packed.Kind, payload);
                bytes += payload.Length;
            }

            Require(count == entries.Length);
            Take(packed.End);
        }

        private ReadOnlyMemory<byte> Take(int count)
        {
            Require(count <= _rest.Length);
            if (Failed)
            {
                return default;
            }

            ReadOnlyMemory<byte> taken = _rest[..count];
            _rest = _rest[count..];
            return taken;
        }
    }
}
