using System.Globalization;
using System.Text;
using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Simulation;

/// <summary>
/// A whole group and its clients on one thread in virtual time, decided by a seed. First a phase in which any fault
/// may happen and nothing promised may break; then all is healed, and the group must serve everyone again and come
/// to rest within a bound.
/// </summary>
public sealed class SimWorld : ISimulation
{
    /// <summary>How many of the newest events a failure shows.</summary>
    public const int DefaultTraceLines = 80;

    private const int QuietMs = 12_000;
    private const int HostileClients = 3;
    private const int LeastHostileAppend = 4 << 10;
    private const int FirstHostileId = 50;
    private readonly ModelParts _parts = new();
    private readonly List<SimConnection> _connections = [];
    private readonly HashSet<int> _met = [];
    private readonly SplitMix64 _secrets;
    private ReturningIds? _returning;
    private int[] _acknowledgedWhenHealed = [];

    /// <summary>Prepares a run; nothing has happened yet.</summary>
    public SimWorld(
        ulong seed, PlantedBug bug = PlantedBug.None, int traceLines = DefaultTraceLines, bool hostile = false)
        : this(
            seed,
            ReturningIds.Add(LeaseFaults.Add(Draw(seed, hostile), seed), seed) with { Bug = bug },
            traceLines)
    {
    }

    /// <summary>Prepares a run with options of one's own.</summary>
    public SimWorld(ulong seed, SimOptions options, int traceLines = DefaultTraceLines)
        : this(seed, options, new SimScheduler(), new SimTrace(traceLines), space: null)
    {
    }

    internal SimWorld(ulong seed, SimOptions options, SimScheduler time, SimTrace trace, SimSpace? space)
    {
        (Time, Trace, Space) = (time, trace, space);
        Seed = seed;
        Options = options;
        Random = new SplitMix64(seed ^ 0x5EED);
        _secrets = new SplitMix64(seed ^ 0xD15C);
        Network = new SimNetwork(this);
        Model = new Model { IsTiny = options.Hostiles > 0 };
        Log = new LogChecker(this);
        Sessions = new SessionChecker(this);
        Locks = new LockChecker(this);
        Replies = new ReplyChecker(this);
        Changes = new ChangeChecker(this);
        ReplicaId[] voters = [.. Enumerable.Range(1, options.Members).Select(i => new ReplicaId((byte)i))];
        Members = space is not null ? [] : [.. voters.Select(voter => new SimMember(this, voter.Value, voters))];
        Clients = [.. Enumerable.Range(1, options.Clients).Select(i => new SimClient(this, i, i <= options.Lockers))];
        Faults = new FaultSchedule(this);
        Harm = options.Hostiles > 0 ? new HostileChecker(this) : null;
        Hostiles = [.. Enumerable.Range(FirstHostileId, options.Hostiles).Select(i => new SimHostile(this, i))];
    }

    // Links change the order here, as no socket does. A long backlog in tiny messages would be refused and sent again
    // all the time, and hostile clients make long backlogs.
    internal static SimOptions Draw(ulong seed, bool hostile)
    {
        SimOptions drawn = SimOptions.Draw(new SplitMix64(seed));
        return !hostile ? drawn : drawn with
        {
            Hostiles = HostileClients,
            AppendBytes = Math.Max(drawn.AppendBytes, LeastHostileAppend),
            HasTinyWindow = seed % 3 == 0,
        };
    }

    /// <summary>What decides everything.</summary>
    public ulong Seed { get; }

    /// <summary>What the seed decided beforehand.</summary>
    public SimOptions Options { get; }

    /// <summary>A hash over all that happened: equal for equal runs.</summary>
    public ulong TraceHash => Trace.Hash;

    /// <summary>Figures of the run, for summaries.</summary>
    public SimFigures Figures => new(
        Log.Applied, Log.Elections, Replies.Checked, Replies.Repeated, Registers.Operations, Locks.Taken, Changes.Told,
        Changes.Lost, Trace.Count, NowUs / 1000, Harm?.Refusals ?? new Dictionary<CoordErrorCode, int>(),
        Harm?.LongEnds ?? 0)
    {
        Returned = FormerHolders.Count,
        Revived = Revived,
    };

    /// <summary>See <see cref="SimStrain"/>. Hostile clients bring their own strain.</summary>
    internal bool IsStrained => (Space?.Grid.Seed ?? Seed) >= SimStrain.FirstSeed && Options.Hostiles == 0;

    /// <summary>The namespace that this group is; null unless it is part of a grid, which then runs it.</summary>
    internal SimSpace? Space { get; }

    internal SimScheduler Time { get; }

    internal FaultSchedule Faults { get; }

    internal SplitMix64 Random { get; }

    internal SimTrace Trace { get; }

    internal SimNetwork Network { get; }

    /// <summary>The newest holder of each id there ever was, at the position of that id, less one.</summary>
    internal List<SimMember> Members { get; }

    /// <summary>The members whose ids have later holders.</summary>
    internal List<SimMember> FormerHolders { get; } = [];

    /// <summary>How many of their disks were started again.</summary>
    internal int Revived { get; set; }

    /// <summary>Whether the group has the feature level at which ids return.</summary>
    internal bool KnowsReturningIds => Options.ReturnsIds
        && Members.Exists(member => member.Process is { Replica.Machine.FeatureLevel: >= FeatureLevels.IdsReturn });

    internal IReadOnlyList<SimClient> Clients { get; }

    internal IReadOnlyList<SimHostile> Hostiles { get; }

    /// <summary>Watches over hostile clients; null where there are none.</summary>
    internal HostileChecker? Harm { get; }

    internal LogChecker Log { get; }

    internal SessionChecker Sessions { get; }

    internal LockChecker Locks { get; }

    internal ReplyChecker Replies { get; }

    internal ChangeChecker Changes { get; }

    internal RegisterChecker Registers { get; } = new();

    internal Model Model { get; }

    internal long NowUs => Time.NowUs;

    /// <summary>The client that changes the membership, if one does.</summary>
    internal ClientOperator? Operator =>
        Clients.Select(client => client.Operator).OfType<ClientOperator>().FirstOrDefault();

    /// <summary>
    /// Whether there are several members and each has met each other one; those removed too, who may come back with
    /// what they knew.
    /// </summary>
    internal bool HaveAllMet
    {
        get
        {
            int[] ids = [.. MemberIds, .. Model.Ensemble.Removed];
            return ids.Length > 1 && ids.All(a => ids.All(b => a == b || _met.Contains((a << 8) | b)));
        }
    }

    /// <summary>Whether the group is as it is to be, everybody knows it, and nobody is down for a while.</summary>
    internal bool IsSettled => MemberIds.Select(id => Members[id - 1]).All(
        m => m.IsGone || (m.Process is { } p && Model.Ensemble.IsWhat(p.Replica.Raft)));

    /// <summary>Whether a member's disk is lost or damaged.</summary>
    internal bool IsSpoilt(int id) => Faults.IsSpoilt(id);

    /// <summary>Whether faults are over.</summary>
    internal bool IsHealed { get; private set; }

    /// <summary>Where clients look for a member: at the end their users have given them a list that is right.</summary>
    internal IReadOnlyList<SimMember> Servers => IsHealed ? [.. Joined] : Members;

    /// <summary>Whether all members serve, and each client has written since the faults ended.</summary>
    internal bool HasRecovered => Joined.All(Serves)
        && Clients.Select((c, i) => c.IsSilent || c.Acknowledged > _acknowledgedWhenHealed[i]).All(ok => ok);

    // Whoever belongs to the group now.
    private IReadOnlyCollection<int> MemberIds => Model.Ensemble.IsEmpty
        ? [.. Enumerable.Range(1, Options.Members)]
        : Model.Ensemble.Ids;

    /// <summary>Runs all of it.</summary>
    /// <exception cref="SimViolationException">A checker saw a promise broken.</exception>
    /// <exception cref="InvariantException">The code under test found its own state broken.</exception>
    public void Run()
    {
        foreach (SimMember member in Members)
        {
            member.Start();
        }

        Faults.Begin();
        LeaseFaults? leases = Options.AimsAtLeases ? new LeaseFaults(this) : null;
        leases?.Begin();
        _returning = Options.ReturnsIds ? new ReturningIds(this) : null;
        _returning?.Begin();
        Time.RunFor(Options.UnsafeMs);
        Trace.Add(NowUs, TraceKind.Phase, 0, 0, 0, "all is healed");
        Heal();
        Time.RunUntil(
            SimTimes.RecoverMs, "all members and clients to be served once healed", () => IsLost || HasRecovered);
        if (Options.HasOperator)
        {
            Time.RunUntil(SimTimes.RecoverMs, "the group to be as it is wanted", IsAsWanted);
        }

        if (Harm is { Unmet.Count: > 0 })
        {
            Time.RunUntil(
                SimTimes.RecoverMs, "hostile clients to reach each limit", () => IsLost || Harm.Unmet.Count == 0);
        }

        Trace.Add(NowUs, TraceKind.Phase, 0, 0, 0, "clients fall quiet");
        Quieten();
        Time.RunUntil(QuietMs, "all to come to rest", IsAtRest);
        Verify(isAtRest: true);
        if (!IsLost)
        {
            leases?.CrashOneClient();
        }
    }

    /// <summary>The newest events and the state of everyone, for the message of a failure.</summary>
    public string Describe() => string.Create(
        CultureInfo.InvariantCulture, $"seed {Seed}\noptions {Options}\n{Trace.Describe()}{DescribeState()}");

    /// <summary>The faults end.</summary>
    internal void Heal()
    {
        IsHealed = true;
        Faults.HealForGood();
        _acknowledgedWhenHealed = [.. Clients.Select(client => client.Acknowledged)];
    }

    /// <summary>The clients only keep their sessions alive from now on.</summary>
    internal void Quieten()
    {
        foreach (SimClient client in Clients)
        {
            client.Quieten();
        }

        foreach (SimHostile hostile in Hostiles)
        {
            hostile.Quieten();
        }
    }

    /// <summary>The checks at the end. Only a group at rest must have the model's state.</summary>
    internal void Verify(bool isAtRest)
    {
        foreach (SimMember member in Joined.Where(m => isAtRest && m.Process is not null))
        {
            StateChecker.Verify(member.Process!, Model, Harm is not null);
        }

        Registers.Verify(Model);
        foreach (SimMember member in Members)
        {
            Trace.Mix((ulong)member.Disk.Checksum());
        }
    }

    internal bool IsAtRest() => IsLost || (
        Clients.All(client => client.IsSilent || (client.IsServed && client.IsIdle))
        && Model.Sessions.Keys.All(id => Clients.Any(client => !client.IsSilent && client.SessionId == id))
        && Joined.All(member => Serves(member) && HasAll(member)));

    internal string DescribeState()
    {
        var text = new StringBuilder(Model.Ensemble.IsEmpty ? "" : Model.Ensemble + "\n");
        foreach (SimMember member in Members.Concat(FormerHolders))
        {
            text.AppendLine(member.ToString());
        }

        foreach (SimClient client in Clients)
        {
            text.AppendLine(client.ToString());
        }

        foreach (SimHostile hostile in Hostiles)
        {
            text.AppendLine(hostile.ToString());
        }

        text.Append(Harm is { Unmet.Count: > 0 } ? $"limits not reached yet: {string.Join(", ", Harm.Unmet)}\n" : "");
        return text.ToString();
    }

    internal void AfterTurn(SimProcess process)
    {
        if (process.Member.Process == process)
        {
            Log.AfterTurn(process);
            Harm?.AfterTurn(process);
            _returning?.AfterTurn(process);
            Space?.Checker.AfterTurn(process);
        }
    }

    /// <summary>The others may notice at once, or not.</summary>
    internal void ProcessEnded(SimMember member)
    {
        foreach (SimConnection connection in _connections.Where(c => !c.HasPeer))
        {
            connection.Broken();
        }

        _connections.RemoveAll(c => !c.HasPeer);
        foreach (SimMember other in Members)
        {
            if (other != member && Random.OneIn(2))
            {
                other.Process?.Post(replica => replica.PeerUnreachable(new ReplicaId((byte)member.Id)));
            }
        }
    }

    /// <summary>A member on an empty disk that waits until the others add it, under a new id.</summary>
    internal SimMember AddWaiting()
    {
        var member = new SimMember(this, Members.Count + 1, []);
        Members.Add(member);
        member.Start();
        return member;
    }

    /// <summary>
    /// What a silo has from the operating system's generator: a new disk's incarnation, and in each life the secret of
    /// its sessions' passwords. Checksums depend on it, and so does what a flipped bit does.
    /// </summary>
    internal ulong NewSecret() => _secrets.Next() | 1;

    internal void Connected(SimConnection connection) => _connections.Add(connection);

    internal void Met(SimMember a, SimMember b)
    {
        if (!a.IsFormer && !b.IsFormer)
        {
            _met.Add((a.Id << 8) | b.Id);
        }
    }

    /// <summary>A new member, with the next id or as the new holder of one.</summary>
    internal void Add(SimMember member)
    {
        if (member.Id > Members.Count)
        {
            Members.Add(member);
            return;
        }

        FormerHolders.Add(Members[member.Id - 1]);
        Members[member.Id - 1] = member;
        Faults.Forget(member.Id);
        _met.RemoveWhere(pair => pair >> 8 == member.Id || (byte)pair == member.Id);
    }

    /// <summary>An entry is applied for the first time anywhere.</summary>
    internal void OnCommitted(long index, EntryKind kind, ReadOnlyMemory<byte> payload)
    {
        if (kind != EntryKind.Command)
        {
            Model.Pass(index);
            Harm?.Pass(index);
            return;
        }

        bool readable = Command.TryRead(payload.Span, out Command command);
        SimViolationException.Unless(readable, "log matching", $"entry {index} holds no command");
        (List<ModelChange> Changes, bool IsEndUnfinished) told = Harm?.Apply(index, payload.Span) ?? ([], false);
        Model.Stamp(command);
        if (command.Kind == CommandKind.Part && !_parts.Join(ref command))
        {
            Model.Pass(index);
            return;
        }

        Sessions.BeforeApply(command);
        long ended = Model.Apply(index, command, told.Changes, told.IsEndUnfinished);
        if (ended != 0)
        {
            Sessions.OnEnded(ended);
        }

        if (Space is null && command.Op == Jute.OpCode.Reconfig)
        {
            // A silo starts under a returned id once the group lists it.
            foreach (int id in Model.Ensemble.Ids.Where(id => Model.Ensemble.NumberOf(id) != Members[id - 1].Number))
            {
                var holder = new SimMember(this, Model.Ensemble.NumberOf(id), []);
                Add(holder);
                Time.After(Random.Below(300_000), holder.Start);
            }
        }
    }

    // The only member has refused its damaged disk, by name: that is all that can be asked of it.
    private bool IsLost => Members.All(member => member.IsGone);

    private IEnumerable<SimMember> Joined => MemberIds.Select(id => Members[id - 1]);

    // Nobody in it is lost for good, and whoever is not in it any more serves nobody.
    private bool IsAsWanted() => IsSettled && Operator!.AsksNothing && Joined.All(member => !member.IsGone)
        && Members.Except(Joined).Concat(FormerHolders)
            .All(member => member.Process is not { Replica.CanServe: true });

    private bool Serves(SimMember member) => member.IsGone || member.Process is { Replica.CanServe: true };

    private bool HasAll(SimMember member) =>
        member.IsGone || (member.Process!.Replica.Machine.LastApplied == Log.Applied
            && member.Process.Replica.Raft.Log.LastIndex.Value == Log.Applied);
}

/// <summary>What a run amounted to.</summary>
/// <param name="Entries">Entries committed.</param>
/// <param name="Elections">Elections won.</param>
/// <param name="Replies">Replies checked.</param>
/// <param name="Repeats">Answers to numbered writes that clients had seen before.</param>
/// <param name="RegisterOps">Operations in the linearizability check.</param>
/// <param name="LocksTaken">Times the lock was taken.</param>
/// <param name="Changes">Changes that clients were told of when they asked for them.</param>
/// <param name="HistoriesLost">Times that the changes asked for were forgotten.</param>
/// <param name="Events">Events in the trace.</param>
/// <param name="VirtualMs">Virtual time.</param>
/// <param name="Refusals">How often hostile clients were refused, by code.</param>
/// <param name="LongEnds">Entries after which the end of a session went on.</param>
public readonly record struct SimFigures(
    long Entries, int Elections, int Replies, int Repeats, int RegisterOps, int LocksTaken, int Changes,
    int HistoriesLost, long Events, long VirtualMs,
    IReadOnlyDictionary<CoordErrorCode, int> Refusals, int LongEnds)
{
    /// <summary>What happened in the grid; null for one group alone.</summary>
    public GridFigures? Grid { get; init; }

    /// <summary>How often an id has gone to a new holder.</summary>
    public int Returned { get; init; }

    /// <summary>How many disks of former holders were started again.</summary>
    public int Revived { get; init; }

    /// <summary>Those of several groups together, without the events and the time that they share.</summary>
    internal static SimFigures Sum(SimFigures[] all) => new(
        all.Sum(one => one.Entries), all.Sum(one => one.Elections), all.Sum(one => one.Replies),
        all.Sum(one => one.Repeats), all.Sum(one => one.RegisterOps), all.Sum(one => one.LocksTaken),
        all.Sum(one => one.Changes), all.Sum(one => one.HistoriesLost), Events: 0, VirtualMs: 0,
        all.SelectMany(one => one.Refusals).GroupBy(pair => pair.Key, pair => pair.Value)
            .ToDictionary(code => code.Key, code => code.Sum()),
        all.Sum(one => one.LongEnds))
    {
        Returned = all.Sum(one => one.Returned),
    };
}
