using System.Globalization;
using Orleans.Coord.Consensus;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Simulation;

/// <summary>Who is to be a member, and who was one, as the model has it; never changed, only replaced.</summary>
internal sealed class ModelEnsemble
{
    public const string Path = "/zookeeper/config";
    private readonly SortedDictionary<int, string> _members;
    private readonly HashSet<int> _removed;

    // The number of each id's newest holder. Those of later holders are 255 apart.
    private readonly Dictionary<int, int> _numbers;

    // Whether the change that made it has named a holder that is gone.
    private bool _revives;

    private ModelEnsemble(
        SortedDictionary<int, string> members, HashSet<int> removed, Dictionary<int, int> numbers, long version)
    {
        _numbers = numbers;
        _members = members;
        _removed = removed;
        Version = version;
    }

    public static ModelEnsemble None { get; } = new([], [], [], 0);

    public long Version { get; }

    public bool IsEmpty => _members.Count == 0;

    public bool HasVoter => _members.Values.Any(IsVoter);

    public IReadOnlyCollection<int> Ids => _members.Keys;

    public IReadOnlyCollection<int> Removed => _removed;

    public bool Has(int id) => _members.ContainsKey(id);

    public bool IsVoter(int id) => IsVoter(_members[id]);

    public bool WasRemoved(int id) => _removed.Contains(id);

    public int NumberOf(int id) => _numbers.GetValueOrDefault(id, id);

    /// <summary>What it would be after a change, written as operators write it.</summary>
    public ModelEnsemble After(string joining, string leaving, long version)
    {
        var members = new SortedDictionary<int, string>(_members);
        foreach (string id in leaving.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            members.Remove(Number(id));
        }

        var numbers = new Dictionary<int, int>(_numbers);
        bool revives = false;
        foreach (string line in joining.Split(',', StringSplitOptions.RemoveEmptyEntries))
        {
            int number = Number(line["server.".Length..line.IndexOf('=')]);
            int id = ((number - 1) % 255) + 1;
            revives |= number == id ? WasRemoved(id) : Has(id) || number <= NumberOf(id);
            numbers[id] = Math.Max(number, NumberOf(id));
            members[id] = string.Create(CultureInfo.InvariantCulture, $"server.{id}{line[line.IndexOf('=')..]}");
        }

        HashSet<int> removed = [.. _removed.Concat(_members.Keys).Except(members.Keys)];
        return new ModelEnsemble(members, removed, numbers, version) { _revives = revives };
    }

    /// <summary>What it would be with a whole new list.</summary>
    public ModelEnsemble Replaced(string all, long version) => After(all, string.Join(',', Ids), version);

    /// <summary>
    /// Why a change is refused, whatever it asks for. Session 0 is a leader, which writes down whom the group began
    /// with, or what its silo's catalog says.
    /// </summary>
    public CoordErrorCode Refuse(in Command change, long expectedVersion) =>
        change.SessionId == 0 ? IsEmpty || expectedVersion == Version ? CoordErrorCode.Ok : CoordErrorCode.BadVersion
        : IsEmpty ? CoordErrorCode.Unimplemented
        : change.Options.HasFlag(CommandOptions.ReconfigUnderWay) ? CoordErrorCode.ReconfigInProgress
        : expectedVersion != -1 && expectedVersion != Version ? CoordErrorCode.BadVersion
        : CoordErrorCode.Ok;

    /// <summary>Why a change is refused for what would come out.</summary>
    public static CoordErrorCode RefuseNext(in Command change, ModelEnsemble next) =>
        !next.HasVoter ? CoordErrorCode.BadArguments
        : change.SessionId != 0 && change.Options.HasFlag(CommandOptions.NewConfigLacksQuorum)
            ? CoordErrorCode.NewConfigNoQuorum
        : next._revives ? CoordErrorCode.BadArguments
        : CoordErrorCode.Ok;

    /// <summary>Whether a majority of the voters is left without some.</summary>
    public bool Survives(Func<int, bool> lost)
    {
        int[] voters = [.. _members.Keys.Where(IsVoter)];
        return voters.Count(lost) <= (voters.Length - 1) / 2;
    }

    /// <summary>Whether the group is this, and nothing under way changes it.</summary>
    public bool IsWhat(RaftNode raft) =>
        !raft.Configuration.IsJoint && raft.ConfigurationIndex <= raft.Log.Commit
        && Same(raft.Configuration.Voters, IsVoter) && Same(raft.Configuration.Learners, id => !IsVoter(id));

    public override string ToString() => string.Concat(_members.Values.Select(line => line + "\n"))
        + "version=" + Version.ToString("x", CultureInfo.InvariantCulture);

    private bool Same(ReadOnlySpan<ReplicaId> ids, Func<int, bool> wanted) =>
        ids.ToArray().Select(id => (int)id.Value).Order().SequenceEqual(_members.Keys.Where(wanted));

    private static bool IsVoter(string line) => !line.Contains(":observer", StringComparison.Ordinal);

    private static int Number(string text) => int.Parse(text, CultureInfo.InvariantCulture);
}
