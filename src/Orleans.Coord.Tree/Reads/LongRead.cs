using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>
/// A read that may take long: a multiRead, a list, a count, or watches set again after a reconnect. It runs in slices,
/// and the tree may change between them. A list contains the children that existed when it began. A znode's stat and
/// data are from the same moment. The operations of a multiRead may see different moments, but never an earlier one
/// than the operation before. A read that fits into one slice sees only one moment.
/// </summary>
public sealed partial class LongRead
{
    private readonly OpCode _op;
    private readonly ReadRecords _body;
    private readonly long _sessionId;
    private long _begun;
    private readonly CallerIdentities _who;
    private readonly int _start;
    private readonly int _maxReplyBytes;
    private readonly ListedChildren _children;
    private readonly PieceList<int> _listed = new();
    private readonly IEnumerator<int> _steps;
    private CoordStateMachine _machine;
    private Dictionary<AclList, bool>? _judged;
    private CoordErrorCode _part;
    private long _allowed;
    private long _spent;

    // Bytes of the slots that a list of ephemerals or a recursive list goes through.
    private long _slotBytes;

    /// <summary>Prepares a read. The first <see cref="Run"/> starts it.</summary>
    /// <param name="op">The operation; see <see cref="IsLong"/>.</param>
    /// <param name="body">The request without its header. It must not change until the read is done.</param>
    /// <param name="sessionId">The session that asks.</param>
    /// <param name="who">Its connection's identities.</param>
    /// <param name="reply">Receives the reply's body. Write nothing else to it until the read is done.</param>
    /// <param name="maxReplyBytes">A longer reply is refused with <see cref="CoordErrorCode.BadArguments"/>.</param>
    public LongRead(
        OpCode op, ReadOnlyMemory<byte> body, long sessionId, CallerIdentities who, JuteWriter reply, int maxReplyBytes)
    {
        ArgumentNullException.ThrowIfNull(reply);
        _op = op;
        _body = new ReadRecords(body);
        _sessionId = sessionId;
        _children = new ListedChildren { SessionId = sessionId };
        _who = who;
        Reply = reply;
        _start = reply.Length;
        _maxReplyBytes = maxReplyBytes;
        _spent = ReadWork.Bytes(body.Length);
        _machine = null!;
        _steps = Steps().GetEnumerator();
    }

    /// <summary>Ends with the reply's body, which is empty if <see cref="Code"/> is an error.</summary>
    public JuteWriter Reply { get; }

    /// <summary>
    /// Bytes that the read keeps between two slices: its reply, and the znodes that it has not looked at yet.
    /// These count as one reply at most, so that a single list never reaches a limit.
    /// </summary>
    public int HeldBytes => (int)Math.Min(
        Math.Min(_children.HeldBytes + _slotBytes + ((long)_listed.Count * sizeof(int)), _maxReplyBytes)
            + Math.Max(Reply.Length, Reply.Capacity / 2),
        int.MaxValue);

    /// <summary>The reply's code, once the read is done.</summary>
    public CoordErrorCode Code { get; private set; }

    /// <summary>What the read has cost so far, in units of about a nanosecond.</summary>
    public long Work => _spent + _children.Work;

    /// <summary>
    /// What the client missed. After each <see cref="Run"/> the caller sends these events before the reply, and clears
    /// the list.
    /// </summary>
    public List<WatchEvent> Missed { get; } = [];

    /// <summary>
    /// An event to send right after the reply: the list that the client wants to watch changed while it was read.
    /// </summary>
    public WatchEvent? Changed { get; private set; }

    /// <summary>
    /// The zxid for the reply. If <see cref="Changed"/> follows, it is that of the list. So a client that loses the
    /// event with its connection gets it when it sets the watch again.
    /// </summary>
    public long Zxid => Changed is null ? _machine.LastApplied : _begun;

    /// <summary>Whether the reply would be longer than allowed.</summary>
    public bool IsTooLong { get; private set; }

    private bool IsSpent => Work + TreesWork >= _allowed;

    // What the tree counts itself.
    private long TreesWork => _machine.Watches.RemovalWork + _machine.Tree.WalkWork;

    /// <summary>Whether requests of this kind are always read in slices.</summary>
    public static bool IsLong(OpCode op) => Operation.Of(op).IsSliced;

    /// <summary>Continues the read until it is done or the slice is over.</summary>
    /// <param name="machine">The tree, as it is now.</param>
    /// <param name="allowance">Units of work after which to pause, at the next good place.</param>
    /// <returns>Whether it is done.</returns>
    public bool Run(CoordStateMachine machine, long allowance)
    {
        _machine = machine ?? throw new ArgumentNullException(nameof(machine));
        long before = TreesWork;
        _allowed = allowance > long.MaxValue - Work - before ? long.MaxValue : Work + before + allowance;
        bool goesOn = _steps.MoveNext();
        Spend(TreesWork - before);
        if (goesOn)
        {
            _children.Keep();
            // Do not keep replaced access control lists alive: no limit counts them.
            _judged = null;
            return false;
        }

        _children.End();
        if (IsTooLong)
        {
            Code = CoordErrorCode.BadArguments;
        }

        if (Code != CoordErrorCode.Ok)
        {
            Reply.Truncate(_start);
        }

        return true;
    }

    /// <summary>Ends the read early. Nobody needs the reply any more.</summary>
    public void Abandon() => _children.End();

    private void Spend(long work) => _spent += work;

    // Checked before each piece is written, so that a reply that is too long is never built.
    private bool HasRoom(int bytes)
    {
        IsTooLong |= (long)Reply.Length - _start + bytes > _maxReplyBytes;
        return !IsTooLong;
    }

    // Each list is judged once in a slice, however many znodes have it.
    private bool MayRead(AclList acl)
    {
        const int MaxRemembered = 1024;
        Spend(ReadWork.Visit);
        if (acl.IsOpen)
        {
            return true;
        }

        _judged ??= [];
        if (!_judged.TryGetValue(acl, out bool may))
        {
            if (_judged.Count == MaxRemembered)
            {
                _judged.Clear();
            }

            Spend(ReadWork.Judgement(acl, _who.Encoded));
            may = AclRules.Allows(acl, Permissions.Read, _who.Encoded);
            _judged.Add(acl, may);
        }

        return may;
    }

    private IEnumerable<int> Steps() => _op switch
    {
        OpCode.MultiRead => Multi(),
        OpCode.GetEphemerals => Ephemerals(),
        OpCode.ListPage => Page(),
        OpCode.SetWatches => SetWatches(vectors: 3),
        OpCode.SetWatches2 => SetWatches(vectors: 5),
        _ => Single(),
    };

    private IEnumerable<int> Single()
    {
        int at = 0;
        if (!_body.TryReadPart(_op, ref at, out ReadPart part))
        {
            Code = CoordErrorCode.MarshallingError;
            yield break;
        }

        bool watch = part.Watch && _sessionId != 0;
        bool wasWatched = watch && HasWatch(part);
        if (watch && !wasWatched && !_machine.Watches.HasRoom(_sessionId, _body.PathOf(part)))
        {
            Code = CoordErrorCode.ThrottledOp;
            yield break;
        }

        _begun = _machine.LastApplied;
        foreach (int step in Read(part))
        {
            yield return step;
        }

        Code = _part;
        if (Code == CoordErrorCode.Ok && !IsTooLong && watch)
        {
            Watch(part);
        }
    }

    private IEnumerable<int> Multi()
    {
        if (!MultiFormat.IsMultiOfReads(_body.Bytes))
        {
            Code = CoordErrorCode.MarshallingError;
            yield break;
        }

        int at = 0;
        while (_body.TryReadHeader(ref at, out OpCode op))
        {
            int start = Reply.Length;
            bool read = _body.TryReadPart(op, ref at, out ReadPart part);
            MultiFormat.WriteHeader(Reply, op);
            _part = read ? CoordErrorCode.Ok : CoordErrorCode.MarshallingError;
            foreach (int step in read ? Read(part) : [])
            {
                yield return step;
            }

            if (IsTooLong || !HasRoom(0))
            {
                yield break;
            }

            if (_part != CoordErrorCode.Ok)
            {
                Reply.Truncate(start);
                MultiFormat.WriteFailedRead(Reply, op, _part, _who.Dialect);
            }

            if (IsSpent)
            {
                yield return 0;
            }
        }

        MultiFormat.WriteEnd(Reply);
    }

    // Answers what it can answer at once, and returns the steps of the rest.
    private IEnumerable<int> Read(ReadPart part)
    {
        ReadOnlySpan<byte> path = _body.PathOf(part);
        Spend(ReadWork.Request + ReadWork.LookUp(path));
        Znode? found = part.Op == OpCode.ListRecursive ? _machine.Tree.Find(path) : _machine.FindReadable(path);
        _part = CoordErrorCode.Ok;
        if (part.Op is OpCode.GetData or OpCode.Exists)
        {
            if (HasRoom(found?.Data.Length ?? 0))
            {
                int before = Reply.Length;
                Spend(found is { } one ? ReadWork.Judgement(one.Acl, _who.Encoded) : 0);
                _part = _machine.ReadPath(part.Op, path, _who, Reply);
                // Twice, because the reply is copied again whenever it grows.
                Spend(2 * ReadWork.Bytes(Reply.Length - before));
            }

            return [];
        }

        if (found is not { } node)
        {
            _part = CoordErrorCode.NoNode;
            return [];
        }

        if (!MayRead(node.Acl))
        {
            _part = CoordErrorCode.NoAuth;
            return [];
        }

        return part.Op switch
        {
            OpCode.ListRecursive => Recursive(part, node),
            OpCode.GetAllChildrenNumber => Count(part, node),
            _ => List(part, node),
        };
    }

    private bool HasWatch(in ReadPart part) =>
        (_machine.Watches.KindsOf(_sessionId, _body.PathOf(part)) & WatchKinds.Child) != 0;

    // A change since the list was begun must be reported, and only after the list: the client's watch exists from then
    // on.
    private void Watch(in ReadPart part)
    {
        Spend(ReadWork.Watch);
        ReadOnlySpan<byte> path = _body.PathOf(part);
        Znode? node = _machine.FindReadable(path);
        if (node is null || node.Value.Fields.Pzxid > _begun)
        {
            Changed = new WatchEvent(
                _sessionId, node is null ? WatchEventType.NodeDeleted : WatchEventType.NodeChildrenChanged,
                path.ToArray());
        }
        else if (_machine.Watches.HasRoom(_sessionId, path))
        {
            _machine.Watches.Add(_sessionId, _who, path, WatchKinds.Child);
        }
        else
        {
            // Others have taken the room since the list began.
            Code = CoordErrorCode.ThrottledOp;
        }
    }
}
