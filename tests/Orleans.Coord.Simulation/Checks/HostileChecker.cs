using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Simulation;

/// <summary>
/// What hostile clients must not achieve: an entry that throws, an entry or a turn that does more than it may, a state
/// that holds more than it may, a session that lives again after its end. A state machine of its own applies every
/// entry that is committed; it also tells the model what hostile entries did.
/// </summary>
internal sealed class HostileChecker
{
    private static readonly byte[] _statistics = System.Text.Encoding.UTF8.GetBytes(SimHostile.Statistics);

    private readonly SimWorld _world;
    private readonly CoordStateMachine _machine = new();
    private readonly ApplyResult _result = new();
    private readonly CallerIdentities _super = new("127.0.0.1");
    private readonly CallerIdentities _ordinary = new("127.0.0.1");
    private readonly JuteWriter _reply = new();
    private readonly Dictionary<CoordErrorCode, int> _refusals = [];

    // How many znodes each entry has changed, and where each member's last turn has ended.
    private readonly Dictionary<long, int> _changed = [];
    private readonly Dictionary<int, (CoordStateMachine Machine, long Applied)> _turns = [];

    // The work of all entries up to each index, without their watch events.
    private readonly Dictionary<long, long> _workUpTo = [];

    public HostileChecker(SimWorld world)
    {
        _world = world;
        _super.Add("super", "");
        _machine.LimitEntries(SimOptions.TinyLimits);
        _machine.Faults = world.Options.Bug.InTree();
    }

    /// <summary>Sessions of hostile clients that ended over several entries.</summary>
    public int LongEnds { get; private set; }

    /// <summary>The limits that no hostile client has reached yet.</summary>
    public List<string> Unmet { get; } = [.. SimHostile.AllLimits];

    /// <summary>How often hostile clients were refused, by code.</summary>
    public IReadOnlyDictionary<CoordErrorCode, int> Refusals => _refusals;

    public void OnRefused(CoordErrorCode code) => _refusals[code] = _refusals.GetValueOrDefault(code) + 1;

    public void OnLimit(string reason) => Unmet.RemoveAll(limit => reason.Contains(limit, StringComparison.Ordinal));

    /// <summary>Checks what one turn has written to one client.</summary>
    public static void OnOutput(ReadOnlySpan<byte> frames)
    {
        // Its own slice, the reads between its writes, and events.
        const int MostTurns = 18;
        const int LeastWork = 600;
        int count = FrameDecoder.Scan(frames, 0, int.MaxValue).Frames;
        Unless(count * LeastWork < MostTurns * SimOptions.TinyTurnWork, "a client got too many answers in one turn");
    }

    /// <summary>Applies a committed entry that holds no command.</summary>
    public void Pass(long index)
    {
        _machine.Advance(index);
        _workUpTo[index] = _workUpTo.GetValueOrDefault(index - 1);
    }

    /// <summary>
    /// Applies a committed entry; tells what it did, each change with whether all may see it, and whether it is an end
    /// that goes on.
    /// </summary>
    public (List<ModelChange> Changes, bool IsEndUnfinished) Apply(long index, ReadOnlySpan<byte> payload)
    {
        Znode? statistics = _machine.Tree.Find(_statistics);
        bool isQuotaTooLong = statistics?.Data.Length > SimOptions.TinyLimits.QuotaBytes;
        int? version = statistics?.Version;
        _machine.Apply(index, payload, _result);
        // Only a write below the quota replaces its statistics without a new version.
        if (isQuotaTooLong && _machine.Tree.Find(_statistics) is { } counted && counted.Version == version
            && counted.Data.Length <= SimOptions.TinyLimits.QuotaBytes)
        {
            OnLimit(nameof(CoordLimits.MaxQuotaBytes));
        }

        _workUpTo[index] = _workUpTo.GetValueOrDefault(index - 1) + _result.Work;
        if (_result.IsEndUnfinished)
        {
            LongEnds++;
            OnLimit(nameof(CoordLimits.MaxEndZnodes));
        }

        List<ModelChange> changes = ChangesOf(index, _super);
        if (changes.Count > 0)
        {
            _changed[index] = changes.Count;
            List<ModelChange> seen = ChangesOf(index, _ordinary);
            changes = [.. changes.Select(change => change with { IsHidden = !seen.Contains(change) })];
        }

        if (_machine.FeatureLevel < FeatureLevels.Bounded)
        {
            return (changes, false);
        }

        EntryLimits limits = SimOptions.TinyLimits;
        string what = $"entry {index} ";
        Unless(changes.Count <= limits.Znodes, what + $"changed {changes.Count} znodes");
        int bytes = changes.Sum(change => change.Path.Length);
        Unless(bytes <= limits.Bytes || changes.Count == 1, what + $"moved {bytes} bytes of paths");
        Unless(
            _machine.Budget.Judgements <= limits.Judgements, what + $"made {_machine.Budget.Judgements} comparisons");
        Unless(
            _machine.Budget.AclBytes <= limits.WriteAclBytes || _machine.FeatureLevel < FeatureLevels.Lists,
            what + $"named {_machine.Budget.AclBytes} bytes of lists");
        return (changes, _result.IsEndUnfinished);
    }

    /// <summary>After a member's turn.</summary>
    public void AfterTurn(SimProcess process)
    {
        CoordStateMachine machine = process.Replica.Machine;
        CheckTurn(process.Id, machine, process.Replica.Raft.Log.Commit.Value);
        if (process.Replica.Counters.Pauses > 0)
        {
            Unmet.Remove(SimHostile.TurnWork);
        }

        // The last reply may overdraw the budget, and so may what the last entry sends. A reply with past changes has
        // a limit of its own, which is not made tiny.
        int lastReply = Math.Max(SimOptions.TinyReplyBytes, process.LongestOrdinaryReply);
        Unless(
            process.Budgets.Replies.Bytes <= (2 * SimOptions.TinyReplyBytes) + lastReply,
            $"member {process.Id} holds {process.Budgets.Replies.Bytes} bytes of replies");

        // A full store, and then an equal share of it for each; and each may go beyond its share once.
        const int OneResult = 1000;
        long most = (2 * SimOptions.TinyLimits.ResultBytes) + (machine.Sessions.Count * OneResult);
        Unless(
            machine.Sessions.ResultBytes <= most,
            $"member {process.Id} keeps {machine.Sessions.ResultBytes} bytes of results");
        if (machine.LastApplied != _world.Model.Index)
        {
            return;
        }

        foreach (SimHostile hostile in _world.Hostiles)
        {
            Unless(
                !_world.Model.HasEnded(hostile.SessionId) || !machine.Sessions.TryGet(hostile.SessionId, out _),
                $"member {process.Id} lets session 0x{hostile.SessionId:x} live after its end");
        }
    }

    // A turn applies entries until its work is used up. So all but the last one must fit into it.
    private void CheckTurn(int member, CoordStateMachine machine, long commit)
    {
        // No change of a znode takes less.
        const int LeastWork = 500;
        if (_turns.TryGetValue(member, out (CoordStateMachine Machine, long Applied) last) && last.Machine == machine)
        {
            long changed = 0;
            for (long index = last.Applied + 1; index < machine.LastApplied; index++)
            {
                changed += _changed.GetValueOrDefault(index);
            }

            Unless(
                changed * LeastWork < SimOptions.TinyApplyWork,
                $"member {member} applied entry {machine.LastApplied} in a turn that had changed {changed} znodes");
            long work = _workUpTo.GetValueOrDefault(machine.LastApplied) - _workUpTo.GetValueOrDefault(last.Applied);
            // The turn has used up its work, and left entries for the next one.
            if (work >= SimOptions.TinyApplyWork && commit > machine.LastApplied)
            {
                Unmet.Remove(SimHostile.ApplyWork);
            }
        }

        _turns[member] = (machine, machine.LastApplied);
    }

    private List<ModelChange> ChangesOf(long index, CallerIdentities who)
    {
        var changes = new List<ModelChange>();
        _reply.Clear();
        CoordErrorCode code = _machine.Read(
            OpCode.GetChanges, RequestBody.Changes("/", subtree: true, index - 1), 0, who, _reply);
        Unless(code == CoordErrorCode.Ok, $"the changes of entry {index}: {code}");
        var reader = new JuteReader(_reply.Written);
        for (int left = reader.ReadInt(); left > 0; left--)
        {
            changes.Add(new ModelChange(
                reader.ReadLong(), (WatchEventType)reader.ReadInt(),
                System.Text.Encoding.UTF8.GetString(reader.ReadString())));
        }

        return changes;
    }

    private static void Unless(bool condition, string what) =>
        SimViolationException.Unless(condition, "hostile clients", what);
}
