using System.Buffers;
using System.Globalization;
using System.Text;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Runtime.Requests;

/// <summary>
/// Builds lines of the audit log: the time, then <c>name=value</c> pairs with ZooKeeper's names, separated by tabs.
/// If a client makes the same change to several znodes at once, they share a line, because writing costs by the byte.
/// Every write runs this in the replica's turn, so text that repeats is kept as bytes. One thread at a time may use it.
/// </summary>
internal sealed class AuditLines
{
    private const int KeptBytes = 4 << 20;

    // Callers beyond this size are described anew. Each keeps its identities alive, even after its session has ended.
    private const int MostCallerBytes = 2 << 20;
    private const int BytesPerCaller = 256;

    // The log keeps the order of a multi's first operations. It leaves out the others only if the multi has failed.
    private const int MostOperations = 1000;

    // Each line repeats the users' names, which a client chooses.
    private const int MostUserChars = 256;

    // Many tools cut longer lines. A line exceeds this by one znode at most.
    private const int MostLineBytes = 4096;

    // What a request creates: one of these, or the flags of a create.
    private const int NoType = -1;
    private const int ContainerType = 4;
    private const int TtlType = 5;

    // A control character is one of these bytes, or begins with the last one.
    private static readonly SearchValues<byte> _suspicious =
        SearchValues.Create([.. Enumerable.Range(0, 0x20).Append(0x7F).Append(0xC2).Select(static one => (byte)one)]);

    private readonly Dictionary<long, Caller> _callers = new(IdComparer.Instance);
    private readonly Dictionary<OpCode, byte[]> _operations = [];
    private readonly byte[] _time = new byte["2026-01-01T00:00:00.0000000Z".Length];
    private readonly JuteWriter _text = new();
    private int _callerBytes;
    private bool _hasTime;

    // The newest line, while further znodes may join it. It lacks its end.
    private OpenLine _open;

    /// <summary>
    /// Whether the audit log records a request: it changed something, or was refused for lack of permission.
    /// </summary>
    public static bool Concerns(in AnsweredRequest request) =>
        (Operation.Of(request.Op).Kind is OperationKind.Write or OperationKind.Steer
            && request.Op != OpCode.DisconnectGrace)
        || request.Code is
            CoordErrorCode.NoAuth or CoordErrorCode.AuthFailed or CoordErrorCode.SessionClosedRequireSaslAuth;

    /// <summary>The size of the lines in bytes.</summary>
    public int Length => _text.Length;

    /// <summary>Ends a turn. All lines of a turn have the time of its first.</summary>
    public void EndTurn()
    {
        Complete();
        _hasTime = false;
    }

    /// <summary>Appends the lines to others, and starts again with none.</summary>
    public void MoveTo(JuteWriter others)
    {
        Complete();
        if (others.Length == 0)
        {
            // Copying would cost about as much as building the lines.
            others.Exchange(_text);
        }
        else
        {
            others.WriteRaw(_text.Written);
        }

        Clear();
    }

    /// <summary>Drops the lines, and returns how many there were.</summary>
    public int Drop()
    {
        Complete();
        int count = _text.Written.Count((byte)'\n');
        Clear();
        return count;
    }

    /// <summary>Adds the lines of a request.</summary>
    public void Add(in AnsweredRequest request)
    {
        var reader = new JuteReader(request.Body);
        // Most writes of a busy silo are like the one before. The path is all that they add.
        if (request.Code == CoordErrorCode.Ok && MayJoin(request, request.Op, NoType)
            && new JuteReader(request.Body).ReadBuffer() is [(byte)'/', ..] path)
        {
            Join(path);
            return;
        }

        if (request.IsRepeat)
        {
            // The answer belongs to the first write of this number, which may have had any other content.
            Add(request, request.Op, default, request.Code);
            return;
        }

        OpCode op = RequestText.Unwrap(request.Op, ref reader);
        // If a multi is refused as a whole, none of its operations was tried.
        if (op == OpCode.Multi && request.Code is CoordErrorCode.Ok or CoordErrorCode.ConnectionLoss)
        {
            AddMulti(request, reader.Rest);
        }
        else
        {
            Add(request, op, reader.Rest, request.Code);
        }
    }

    /// <summary>Adds a line for something that is not a client's request.</summary>
    public void Add(string operation, params ReadOnlySpan<(string Name, string Value)> more)
    {
        Complete();
        _text.WriteRaw(Now());
        Field("operation", operation);
        foreach ((string name, string value) in more)
        {
            Field(name, value);
        }

        _text.WriteRaw("\n"u8);
    }

    private void AddMulti(in AnsweredRequest request, ReadOnlySpan<byte> body)
    {
        CoordErrorCode code = request.Code == CoordErrorCode.Ok ? OutcomeOfMulti(request.Reply) : request.Code;
        int left = MostOperations;
        List<(OpCode Op, int Type, int Start)> rest = [];
        var reader = new JuteReader(body);
        while (MultiHeader.TryReadNext(ref reader, out OpCode op) && Operation.Of(op).MayStandInMulti)
        {
            bool changes = Operation.Of(op).Name != "CHEC";
            if (changes && left-- > 0)
            {
                Add(request, op, reader.Rest, code);
            }
            else if (changes && !MayHaveRun(code))
            {
                // One line stands for the rest.
                Add(request, OpCode.Multi, default, code);
                return;
            }
            else if (changes && RequestText.BytesOfPath(op, reader.Rest) is [(byte)'/', ..])
            {
                var create = new JuteReader(reader.Rest);
                int type = Operation.Of(op).Creates ? TypeOf(CreateRequest.Read(op, ref create)) : NoType;
                rest.Add((op, type, body.Length - reader.Rest.Length));
            }

            if (!MultiHeader.Skip(op, ref reader))
            {
                break;
            }
        }

        // Equal operations share their lines, so that the text is not much longer than the request.
        rest.Sort();
        foreach ((OpCode op, _, int start) in rest)
        {
            Add(request, op, body[start..], code);
        }
    }

    private static bool MayHaveRun(CoordErrorCode code) => code is CoordErrorCode.Ok or CoordErrorCode.ConnectionLoss;

    // The reply to a failed multi has an error for each operation. One of them says why the multi failed.
    private static CoordErrorCode OutcomeOfMulti(ReadOnlySpan<byte> reply)
    {
        var reader = new JuteReader(reply);
        while (MultiHeader.Read(ref reader) == OpCode.Error && !reader.Failed)
        {
            var code = (CoordErrorCode)reader.ReadInt();
            if (!reader.Failed && code is not (CoordErrorCode.Ok or CoordErrorCode.RuntimeInconsistency))
            {
                return code;
            }
        }

        return CoordErrorCode.Ok;
    }

    private void Add(in AnsweredRequest request, OpCode op, ReadOnlySpan<byte> record, CoordErrorCode code)
    {
        ReadOnlySpan<byte> path = RequestText.BytesOfPath(op, record);
        int type = NoType;
        if (Operation.Of(op).Creates)
        {
            var reader = new JuteReader(record);
            type = TypeOf(CreateRequest.Read(op, ref reader));
            // The server may have added digits to the name. The reply to a multi has another form.
            var reply = new JuteReader(request.Op == OpCode.Multi ? default : request.Reply);
            ReadOnlySpan<byte> made = reply.ReadBuffer();
            path = made.IsEmpty || made[0] != '/' ? path : made;
        }

        // A text that is not a path could pass for a field.
        bool mayShare = MayHaveRun(code) && path is [(byte)'/', ..];
        if (mayShare && _open.Code == code && MayJoin(request, op, type))
        {
            Join(path);
            return;
        }

        Complete();
        int start = _text.Length;
        _text.WriteRaw(Now());
        _text.WriteRaw(CallerOf(request));
        _text.WriteRaw(NameOf(op));
        if (path.Length > 0)
        {
            _text.WriteRaw("\tznode="u8);
            Write(path);
        }
        else if (op == OpCode.EndSession)
        {
            var reader = new JuteReader(record);
            Field("ended", string.Create(CultureInfo.InvariantCulture, $"0x{reader.ReadLong():x}"));
        }

        if (mayShare)
        {
            _open = new OpenLine(start, request.Identities.Encoded, request.SessionId, op, type, code);
        }
        else
        {
            End(type, code);
        }
    }

    // Whether the newest line is open for this caller and operation.
    private bool MayJoin(in AnsweredRequest request, OpCode op, int type) =>
        _open.Op == op && _open.Type == type && _open.SessionId == request.SessionId
        && _open.Encoded == request.Identities.Encoded && _text.Length - _open.Start < MostLineBytes;

    private void Join(ReadOnlySpan<byte> path)
    {
        _text.WriteRaw("\t"u8);
        Write(path);
    }

    // Ends the newest line if it is still open.
    private void Complete()
    {
        if (_open.Encoded is not null)
        {
            End(_open.Type, _open.Code);
            _open = default;
        }
    }

    private void End(int type, CoordErrorCode code)
    {
        _text.WriteRaw(FieldOf(type));
        if (code == CoordErrorCode.Ok)
        {
            _text.WriteRaw("\tresult=success\n"u8);
        }
        else if (code == CoordErrorCode.ConnectionLoss)
        {
            _text.WriteRaw("\tresult=unknown\n"u8);
        }
        else
        {
            Field("result", "failure");
            Field("error", code.ToString());
            _text.WriteRaw("\n"u8);
        }
    }

    private ReadOnlySpan<byte> Now()
    {
        const int ToMilliseconds = 23;
        if (!_hasTime)
        {
            // The runtime writes this format fastest. It has seven digits after the point.
            DateTime.UtcNow.TryFormat(_time, out _, "O", CultureInfo.InvariantCulture);
            _time[ToMilliseconds] = (byte)'Z';
            _hasTime = true;
        }

        return _time.AsSpan(0, ToMilliseconds + 1);
    }

    private byte[] NameOf(OpCode op)
    {
        if (!_operations.TryGetValue(op, out byte[]? name))
        {
            name = Encoding.UTF8.GetBytes("\toperation=" + RequestText.NameOf(op));
            if (Enum.IsDefined(op))
            {
                _operations[op] = name;
            }
        }

        return name;
    }

    // Like ZooKeeper, names the users that the client has authenticated as, or else its address. Leaves out a digest's
    // hash.
    private byte[] CallerOf(in AnsweredRequest request)
    {
        // When a connection's identities change, it gets a new array.
        byte[] encoded = request.Identities.Encoded;
        if (!_callers.TryGetValue(request.SessionId, out Caller? caller) || caller.Encoded != encoded)
        {
            IReadOnlyList<(string Scheme, string Id)> all = request.Identities.All;
            string address = all[0].Id;
            string users = string.Join(',', all.Skip(1)
                .Select(static one => one.Scheme == "digest" ? one.Id.Split(':')[0] : one.Id)
                .Where(static name => name.Length > 0));
            users = users.Length == 0 ? address : users;
            string fields = string.Create(
                CultureInfo.InvariantCulture,
                $"\tsession=0x{request.SessionId:x}\tuser={RequestText.Clean(users, MostUserChars)}\tip={address}");
            caller = new Caller(encoded, Encoding.UTF8.GetBytes(fields + VerifiedOf(all.Skip(1))));
            _callerBytes += BytesPerCaller + encoded.Length + caller.Fields.Length;
            if (_callerBytes > MostCallerBytes)
            {
                _callerBytes = 0;
                _callers.Clear();
            }

            _callers[request.SessionId] = caller;
        }

        return caller.Fields;
    }

    // With digest, anybody can claim any name, or push the other names out of the field `user`.
    private static string VerifiedOf(IEnumerable<(string Scheme, string Id)> identities)
    {
        string names = string.Join(',', identities.Where(static one => one.Scheme != "digest")
            .Select(static one => one.Id.Length == 0 ? one.Scheme : $"{one.Scheme}:{one.Id}"));
        return names.Length == 0 ? "" : "\tverified=" + RequestText.Clean(names, MostUserChars);
    }

    // The flags of a create say what it makes, unless the operation says it.
    private static int TypeOf(in CreateRequest create) => create.Op switch
    {
        OpCode.CreateContainer => ContainerType,
        OpCode.CreateTtl => TtlType,
        _ => Math.Clamp(create.Flags, 0, TtlType + 1),
    };

    private static ReadOnlySpan<byte> FieldOf(int type) => type switch
    {
        NoType => default,
        1 => "\tznode_type=ephemeral"u8,
        2 => "\tznode_type=persistent_sequential"u8,
        3 => "\tznode_type=ephemeral_sequential"u8,
        ContainerType => "\tznode_type=container"u8,
        TtlType => "\tznode_type=ttl"u8,
        _ => "\tznode_type=persistent"u8,
    };

    private void Clear()
    {
        _text.Clear(KeptBytes);
        _hasTime = false;
    }

    private void Field(string name, string value) =>
        _text.WriteRaw(Encoding.UTF8.GetBytes($"\t{name}={RequestText.Clean(value, MostLineBytes)}"));

    private void Write(ReadOnlySpan<byte> path)
    {
        // Nearly all paths pass the first test, which is the faster one.
        bool isClean = !path.ContainsAnyExceptInRange((byte)' ', (byte)'~') || !path.ContainsAny(_suspicious);
        _text.WriteRaw(isClean && path.Length <= CoordLimits.MaxPathBytes
            ? path
            : Encoding.UTF8.GetBytes(RequestText.Clean(path, CoordLimits.MaxPathBytes)));
    }

    /// <summary>The fields that all lines of one caller share.</summary>
    private sealed record Caller(byte[] Encoded, byte[] Fields);

    /// <summary>Where a line begins, and what further znodes must have in common with it.</summary>
    private readonly record struct OpenLine(
        int Start, byte[]? Encoded, long SessionId, OpCode Op, int Type, CoordErrorCode Code);
}
