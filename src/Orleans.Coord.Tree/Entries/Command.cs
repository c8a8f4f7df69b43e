using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>A log entry's payload. It is parsed in place.</summary>
public readonly ref struct Command
{
    /// <summary>What the command asks for.</summary>
    public CommandKind Kind { get; private init; }

    /// <summary>The feature level at which to apply it; see <see cref="FeatureLevels"/>.</summary>
    public byte Level { get; private init; }

    /// <summary>Settings of the replica that proposed it.</summary>
    public CommandOptions Options { get; private init; }

    /// <summary>The leader's clock when it was proposed, in milliseconds since 1970.</summary>
    public long Time { get; private init; }

    /// <summary>The session or the restore that it concerns; 0 for an internal request.</summary>
    public long SessionId { get; private init; }

    /// <summary>The session's generation according to the sender (requests and expiry).</summary>
    public int Generation { get; private init; }

    /// <summary>The request's position in its session's generation, from 1.</summary>
    public long Position { get; private init; }

    /// <summary>
    /// A number by which the proposer recognises its attempt (creation and attachment). It means nothing here.
    /// </summary>
    public ulong Ticket { get; private init; }

    /// <summary>The requested operation.</summary>
    public OpCode Op { get; private init; }

    /// <summary>The requested time-out (creation and attachment), in milliseconds.</summary>
    public int TimeoutMs { get; private init; }

    /// <summary>The number of a part, from 1; 0 abandons the restore of a snapshot.</summary>
    public int Part { get; private init; }

    /// <summary>How many parts the snapshot or the command has.</summary>
    public int Parts { get; private init; }

    /// <summary>The encoded identities of the caller, see <see cref="CallerIdentities.Encoded"/>.</summary>
    public ReadOnlySpan<byte> Identities { get; private init; }

    /// <summary>The hash of the session's password, see <see cref="SessionTable.HashPassword"/>.</summary>
    public ReadOnlySpan<byte> PasswordHash { get; private init; }

    /// <summary>The client's request without its header, or a part's bytes.</summary>
    public ReadOnlySpan<byte> Body { get; private init; }

    /// <summary>The request that this one wraps, from the same caller.</summary>
    internal Command With(OpCode op, ReadOnlySpan<byte> body) => this with { Op = op, Body = body };

    /// <summary>
    /// The feature level of a payload that holds a command of any version. It is the upper half of the first byte. Logs
    /// from before feature levels have 0 there, which means <see cref="FeatureLevels.Extensions"/>. With 15 there, the
    /// level is the first byte of the time.
    /// </summary>
    public static byte LevelOf(ReadOnlySpan<byte> payload) =>
        payload.IsEmpty || payload[0] >> 4 == 0 ? FeatureLevels.Extensions
        : CommandCodec.HasWideLevel(payload) ? Math.Max(CommandCodec.FirstWideLevel, payload[CommandCodec.TimeOffset])
        : (byte)(payload[0] >> 4);

    /// <summary>Parses a payload. Returns false if it holds no command that this version knows.</summary>
    public static bool TryRead(ReadOnlySpan<byte> payload, out Command command)
    {
        var reader = new JuteReader(payload);
        byte level = LevelOf(payload);
        var kind = (CommandKind)(reader.ReadByte() & 0xF);
        var options = (CommandOptions)reader.ReadByte();
        long time = CommandCodec.HasWideLevel(payload) ? (reader.ReadLong() << 8) >> 8 : reader.ReadLong();
        long session = reader.ReadLong();
        var head = new Command { Kind = kind, Level = level, Options = options, Time = time, SessionId = session };
        command = kind switch
        {
            CommandKind.Request => head with
            {
                Generation = reader.ReadInt(),
                Position = reader.ReadLong(),
                Op = (OpCode)reader.ReadInt(),
                Identities = reader.ReadBuffer(),
                Body = reader.Rest,
            },
            CommandKind.CreateSession or CommandKind.AttachSession => head with
            {
                Ticket = (ulong)reader.ReadLong(),
                TimeoutMs = reader.ReadInt(),
                PasswordHash = reader.ReadBuffer(),
            },
            CommandKind.ExpireSession => head with
            {
                Generation = reader.ReadInt(),
            },
            CommandKind.RestorePart or CommandKind.Part => head with
            {
                Part = reader.ReadInt(),
                Parts = reader.ReadInt(),
                Body = reader.Rest,
            },
            _ => default,
        };
        return command.Kind != 0 && level <= FeatureLevels.Latest && !reader.Failed;
    }
}
