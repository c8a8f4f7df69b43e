using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Simulation;

/// <summary>
/// The state machine once more, written independently and as plainly as possible, with the whole history of each
/// path: it knows how each committed entry must be answered and what each read must return at the index it names.
/// </summary>
internal sealed partial class Model
{
    private readonly Dictionary<long, ModelSession> _sessions = [];
    private readonly List<ModelResult> _results = [default];
    private readonly HashSet<long> _ended = [];
    private readonly Dictionary<(long SessionId, ulong BodyHash), Queue<long>> _requests = [];
    private readonly List<ModelChange> _changes = [];
    private long _index;
    private long _time;
    private byte _level;
    private readonly HashSet<long> _hostile = [];
    private List<ModelChange> _told = [];
    private bool _endGoesOn;

    public Model()
    {
        Put("/", new ModelNode("/", [], 0, 0, 0) { Cversion = -1, Children = 1 });
        Put("/zookeeper", new ModelNode("/zookeeper", [], 0, 0, 0) { Cversion = -2, Children = 2 });
        Put("/zookeeper/config", new ModelNode("/zookeeper/config", [], 0, 0, 0) { Aversion = -1 });
        Put("/zookeeper/quota", new ModelNode("/zookeeper/quota", [], 0, 0, 0));
    }

    /// <summary>Who is to be a member, as <c>/zookeeper/config</c> has it.</summary>
    public ModelEnsemble Ensemble { get; private set; } = ModelEnsemble.None;

    /// <summary>The znodes and their history.</summary>
    public ModelTree Tree { get; } = new();

    /// <summary>The last entry taken.</summary>
    public long Index => _index;

    public IReadOnlyDictionary<long, ModelSession> Sessions => _sessions;

    public bool HasEnded(long sessionId) => _ended.Contains(sessionId);

    /// <summary>How the entry must be answered.</summary>
    public ModelResult ResultAt(long index) => _results[(int)index];

    /// <summary>The index of an executed request that no answer was seen of; a huge one if there is none.</summary>
    /// <param name="request">Which request.</param>
    /// <param name="isUnique">Whether no other has the same body; if not, each is told another index.</param>
    public long TakeUnanswered((long SessionId, ulong BodyHash) request, bool isUnique)
    {
        bool found = _requests.TryGetValue(request, out Queue<long>? indexes) && indexes.Count > 0;
        return !found ? long.MaxValue / 4 : isUnique ? indexes!.Peek() : indexes!.Dequeue();
    }

    /// <summary>An executed request's answer was seen.</summary>
    public void Answered((long SessionId, ulong BodyHash) request, long index)
    {
        if (_requests.TryGetValue(request, out Queue<long>? indexes))
        {
            _requests[request] = new Queue<long>(indexes.Where(i => i != index));
        }
    }

    /// <summary>All znodes now.</summary>
    public IEnumerable<ModelNode> Nodes => Tree.Nodes;

    /// <summary>All changes after a zxid, in order.</summary>
    public ReadOnlySpan<ModelChange> ChangesAfter(long zxid)
    {
        int at = _changes.Count;
        while (at > 0 && _changes[at - 1].Zxid > zxid)
        {
            at--;
        }

        return CollectionsMarshal.AsSpan(_changes)[at..];
    }

    /// <summary>An entry that changes nothing.</summary>
    public void Pass(long index)
    {
        Advance(index);
        _results.Add(default);
    }

    /// <summary>
    /// A session belongs to a client that means harm: what it does in its folder is taken from elsewhere.
    /// </summary>
    public void OnHostile(long sessionId) => _hostile.Add(sessionId);

    /// <summary>An entry brings its level and time. A clock far behind counts: the one before it was wrong.</summary>
    public void Stamp(in Command command)
    {
        _level = Math.Max(_level, command.Level);
        _time = command.Time > _time || _time - command.Time > Limits.TimeLagMs ? command.Time : _time;
    }

    /// <summary>A command. Returns the session that it ended, or 0.</summary>
    /// <param name="index">The entry.</param>
    /// <param name="command">Its command.</param>
    /// <param name="told">What the entry changed, if it is a hostile client's.</param>
    /// <param name="endGoesOn">Whether it began or went on with the end of such a client's session.</param>
    public long Apply(long index, in Command command, List<ModelChange> told, bool endGoesOn)
    {
        Advance(index);
        (_told, _endGoesOn) = (told, endGoesOn);
        var body = new JuteWriter(64);
        bool was = Lives(command.SessionId);
        CoordErrorCode code = command.Kind switch
        {
            CommandKind.Request => Request(command, body),
            CommandKind.CreateSession => CreateSession(command),
            CommandKind.AttachSession => AttachSession(command),
            _ => ExpireSession(command),
        };
        byte[] reply = code == CoordErrorCode.Ok ? body.Written.ToArray() : [];
        long number = ModelRequest.NumberOf(command, out OpCode op, out ReadOnlySpan<byte> write);
        ulong hash = ModelRequest.HashOf(op, write);
        _results.Add(new ModelResult(command.SessionId, number, hash, code, reply));
        // A multi that was taken back succeeds as a request; its answer begins with an error, all ones.
        bool done = code == CoordErrorCode.Ok && !(op == OpCode.Multi && reply[0] == 0xFF)
            && (number == 0 || IndexOf(command.SessionId, number) == index);
        if (command.Kind == CommandKind.Request && done)
        {
            CollectionsMarshal.GetValueRefOrAddDefault(_requests, (command.SessionId, hash), out _) ??= new();
            _requests[(command.SessionId, hash)].Enqueue(index);
        }

        return was && !Lives(command.SessionId) ? command.SessionId : 0;
    }

    private bool Lives(long sessionId) =>
        _sessions.TryGetValue(sessionId, out ModelSession? session) && !session.IsEnding;

    private EntryLimits Limits =>
        IsTiny && _level >= FeatureLevels.Bounded ? SimOptions.TinyLimits : EntryLimits.Of(_level);

    /// <summary>Whether entries may do very little.</summary>
    public bool IsTiny { get; init; }

    private void Advance(long index)
    {
        Invariant.Check(index == _index + 1);
        _index = index;
    }

    private CoordErrorCode CreateSession(in Command command)
    {
        if (_sessions.ContainsKey(command.SessionId))
        {
            return CoordErrorCode.NodeExists;
        }

        _sessions.Add(command.SessionId, new ModelSession(command.SessionId, command.PasswordHash.ToArray()));
        if (_ended.Remove(command.SessionId))
        {
            ForgetNumbers(command.SessionId);
        }

        return CoordErrorCode.Ok;
    }

    private CoordErrorCode AttachSession(in Command command)
    {
        if (!_sessions.TryGetValue(command.SessionId, out ModelSession? session) || session.IsEnding
            || !command.PasswordHash.SequenceEqual(session.PasswordHash))
        {
            return CoordErrorCode.SessionExpired;
        }

        session.Generation++;
        session.Position = 0;
        return CoordErrorCode.Ok;
    }

    private CoordErrorCode ExpireSession(in Command command)
    {
        if (!_sessions.TryGetValue(command.SessionId, out ModelSession? session))
        {
            return CoordErrorCode.SessionExpired;
        }

        if (session.Generation != command.Generation)
        {
            return CoordErrorCode.SessionMoved;
        }

        End(session);
        return CoordErrorCode.Ok;
    }

    // The oldest first; those of one entry by their paths; no more than one entry may delete.
    private void End(ModelSession session)
    {
        bool goesOn = _hostile.Contains(session.Id) ? _endGoesOn : !RemoveEphemerals(session);
        if (_hostile.Contains(session.Id))
        {
            _changes.AddRange(_told);
        }

        _ended.Add(session.Id);
        if (!goesOn)
        {
            _sessions.Remove(session.Id);
        }
        else if (!session.IsEnding)
        {
            session.Generation = -session.Generation;
        }
    }

    private bool RemoveEphemerals(ModelSession session)
    {
        int znodes = 0;
        long bytes = 0;
        ModelNode[] owned = [.. session.Ephemerals.Select(path => Find(path)!)
            .OrderBy(node => node.Czxid).ThenBy(node => node.Path, StringComparer.Ordinal)];
        foreach (ModelNode node in owned)
        {
            bytes += node.Path.Length + (node.Data?.Length ?? 0);
            if (znodes > 0 && (znodes == Limits.EndZnodes || bytes > Limits.Bytes))
            {
                return false;
            }

            Remove(node);
            znodes++;
        }

        return true;
    }

    private void Put(string path, ModelNode? node) => Tree.Put(path, node, _index);

    private void Changed(WatchEventType type, string path) => _changes.Add(new ModelChange(_index, type, path));

    private ModelNode? Find(string path) => Tree.Find(path);

    private static string ParentOf(string path)
    {
        int slash = path.LastIndexOf('/');
        return slash <= 0 ? "/" : path[..slash];
    }

    private static string Text(ReadOnlySpan<byte> utf8) => Encoding.UTF8.GetString(utf8);

    private static string Numbered(string path, int number) =>
        path + number.ToString("D10", CultureInfo.InvariantCulture);
}
