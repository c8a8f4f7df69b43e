using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication.Tests.Grid;

internal enum ModelBug
{
    None,
    RunsWithAnyData,
    DeletesWhenLeaving,
    WritesUnconditionally,
    NeverReportsRemovals,
}

/// <summary>
/// The real planner, catalog and lists of members, among models of silos and consensus groups. A group is one object
/// that acts while a majority of its voters runs; it has no log and no network. Silos follow the catalog late and
/// crash, disks are wiped, and two planners write what they have planned long before.
/// </summary>
internal sealed class GridModel(ulong seed, ModelBug bug)
{
    private readonly SplitMix64 _random = new(seed);
    private readonly List<Catalog> _versions = [Catalog.Empty];
    private readonly Dictionary<long, Group> _groups = [];
    private readonly Dictionary<(long Space, int Member), int> _homes = [];
    private readonly (int Version, Catalog Next)?[] _planned = new (int, Catalog)?[2];
    private Silo[] _silos = [];
    private int _counter;

    private Catalog Newest => _versions[^1];

    private GridStatus Status => new([.. _silos.Where(silo => silo.IsUp).Select(silo => silo.Report)]);

    /// <summary>Returns how many members were replaced.</summary>
    public int Run()
    {
        _silos = [.. Enumerable.Range(1, 4 + _random.Below(3)).Select(id => new Silo(id))];
        for (int left = 2 + _random.Below(3); left > 0; left--)
        {
            Ask(new(GridAction.Create, $"n{left}"));
        }

        for (int step = 0; step < 600; step++)
        {
            Silo silo = _silos[_random.Below(_silos.Length)];
            switch (_random.Below(20))
            {
                case 0:
                    Harm(silo);
                    break;
                case 1:
                    Operate(silo);
                    break;
                case < 6:
                    Plan(_random.Below(2));
                    break;
                default:
                    Tend(silo, silo.Version + _random.Below(_versions.Count - silo.Version));
                    break;
            }
        }

        Settle();
        return Newest.Namespaces.Sum(space => space.NextMember - 1 - space.Size);
    }

    private void Check(bool holds, string finding) => Assert.True(holds, $"Seed {seed}: {finding}");

    private void Settle()
    {
        Array.ForEach(Newest.Drained, silo => Ask(new(GridAction.Undrain, Silo: silo)));
        Array.ForEach(_silos, silo => silo.IsUp = !silo.IsDead);
        for (int quiet = 0, round = 0; quiet < 8; round++)
        {
            Check(round < 300, "placement does not settle");
            int before = _versions.Count;
            Array.ForEach(_silos, silo => Tend(silo, _versions.Count - 1));
            Plan(0);
            quiet = _versions.Count == before ? quiet + 1 : 0;
        }

        Check(Array.TrueForAll(Newest.Namespaces, IsWhole), "placement does not settle");
        Check(
            _silos.Where(silo => silo.IsUp).Sum(silo => silo.Disks.Count) == 3 * Newest.Namespaces.Length,
            "data of former members remain");
    }

    private bool IsWhole(Space space) => !space.IsMoving && space.Members.DistinctBy(m => m.Silo).Count() == 3
        && _groups[space.Id].Voters.SetEquals(space.Members.Select(member => member.Id))
        && space.Members.All(member => _silos[member.Silo - 1] is { IsDead: false } silo
            && member.Incarnation is { } data && silo.Disks.GetValueOrDefault((space.Id, member.Id)) == data);

    // A group survives one loss at a time.
    private void Harm(Silo silo)
    {
        int kind = _random.Below(6);
        if (kind == 0 && !Array.Exists(_silos, other => other.IsDead) && Array.TrueForAll(Newest.Namespaces, IsWhole))
        {
            (silo.IsDead, silo.IsUp) = (true, false);
        }
        else if (kind <= 2 && silo.Disks.Count > 0 && Array.TrueForAll(Newest.Namespaces, IsWhole))
        {
            // It replays the default tree from the start.
            silo.Disks.Clear();
            silo.Running.Clear();
            silo.Version = 0;
        }
        else
        {
            Silo down = Array.Find(_silos, other => !other.IsUp && !other.IsDead && _random.Below(3) > 0) ?? silo;
            down.IsUp = !down.IsUp && !down.IsDead;
        }
    }

    private void Operate(Silo silo)
    {
        string name = $"n{1 + _random.Below(4)}";
        Ask(_random.Below(12) switch
        {
            0 => new(GridAction.Delete, name),
            1 => new(GridAction.Create, name),
            2 => new(GridAction.Drain, Silo: silo.Id),
            3 or 4 => new(GridAction.Undrain, Silo: silo.Id),
            5 => new(GridAction.Rebalance),
            _ => new(GridAction.Move, name, Silo: silo.Id),
        });
    }

    private void Ask(GridRequest request)
    {
        try
        {
            Commit(new CatalogEditor(Newest, Status, new Dictionary<int, int>(), () => ++_counter).Apply(request));
        }
        catch (GridRefusedException)
        {
            // The operator asks at random.
        }
    }

    private void Plan(int planner)
    {
        if (_planned[planner] is var (version, next)
            && (version == _versions.Count || bug == ModelBug.WritesUnconditionally))
        {
            Commit(next);
        }

        HashSet<int> gone = [.. _silos.Where(silo => silo.IsDead || (!silo.IsUp && seed % 2 == 0)).Select(s => s.Id)];
        (Catalog plan, IReadOnlyList<string> steps) = new Planner(Newest, Status, gone).Plan();
        _planned[planner] = steps.Count > 0 ? (_versions.Count, plan) : null;
    }

    private void Commit(Catalog next)
    {
        _versions.Add(next);
        foreach (Space space in next.Namespaces)
        {
            _groups.TryAdd(space.Id, new Group());
            foreach (SpaceMember member in space.Members)
            {
                _homes.TryAdd((space.Id, member.Id), member.Silo);
                Check(_homes[(space.Id, member.Id)] == member.Silo, $"id {member.Id} of {space.Name} is used twice");
            }
        }
    }

    private void Tend(Silo silo, int version)
    {
        if (!silo.IsUp)
        {
            return;
        }

        Catalog catalog = _versions[silo.Version = version];
        bool Deletes((long Space, int Member) key) => catalog.HasRetired(key.Space, key.Member)
            || (bug == ModelBug.DeletesWhenLeaving
                && catalog.Find(key.Space)?.Find(key.Member)?.Role == MemberRole.Leaving);
        foreach ((long space, int member) in silo.Disks.Keys.Where(Deletes).ToArray())
        {
            Check(
                Newest.Deleted.Contains(space) || !_groups[space].Has(member),
                $"the data of member {member} were deleted before its removal");
            _groups[space].Deleted.Add(member);
            silo.Disks.Remove((space, member));
            silo.Running.Remove((space, member));
        }

        silo.Report = silo.Report with
        {
            Members =
            [
                .. from space in catalog.Namespaces
                   from member in space.Members
                   where member.Silo == silo.Id
                   select Tend(silo, space, member),
            ],
        };
    }

    private MemberStatus Tend(Silo silo, Space space, SpaceMember member)
    {
        (Group group, (long, int) key) = (_groups[space.Id], (space.Id, member.Id));
        if (member.Incarnation is null || bug == ModelBug.RunsWithAnyData)
        {
            silo.Disks.TryAdd(key, $"data {++_counter}");
        }

        if (member.Incarnation is null)
        {
            return new(space.Id, member.Id, MemberCondition.Prepared, silo.Disks[key]);
        }

        if (silo.Disks.GetValueOrDefault(key) != member.Incarnation && bug != ModelBug.RunsWithAnyData)
        {
            return new(space.Id, member.Id, MemberCondition.Lost);
        }

        silo.Running.Add(key);
        group.Data.TryAdd(member.Id, silo.Disks[key]);
        Check(group.Data[member.Id] == silo.Disks[key], $"member {member.Id} runs with a second set of data");
        bool Runs(int id) => Array.Exists(_silos, other => other.IsUp && other.Running.Contains((space.Id, id)));
        if (!group.Has(member.Id) || 2 * group.Voters.Count(Runs) <= group.Voters.Count)
        {
            return new(space.Id, member.Id, MemberCondition.Waiting);
        }

        if (group.Voters.Contains(member.Id) && (!Runs(group.Leader) || !group.Voters.Contains(group.Leader)
            || _random.Below(8) == 0))
        {
            group.Leader = member.Id;
        }

        return group.Leader == member.Id
            ? Lead(space, group, Runs)
            : new(space.Id, member.Id, MemberCondition.Follower);
    }

    private MemberStatus Lead(Space space, Group group, Func<int, bool> runs)
    {
        int[] wanted = [.. group.Listed.Members.Where(line => !line.IsObserver).Select(line => (int)line.Id)];
        if (wanted.All(id => runs(id) || group.Voters.Contains(id)) && 2 * wanted.Count(runs) > wanted.Length)
        {
            group.Voters = [.. wanted];
        }

        if (MemberList.NextChange(space, group.Listed) is { } change)
        {
            Assert.True(group.Listed.TryChange(change, ++_counter, FeatureLevels.Latest, out EnsembleConfig? next));
            Check(next.Members.All(line => !group.Listed.WasRemoved(line.Replica)), "an id is used twice");
            Check(
                Newest.Deleted.Contains(space.Id) || next.Members.All(line => !group.Deleted.Contains((int)line.Id)),
                "the data of a member were deleted before its removal");
            Check(next.Members.Count(line => !line.IsObserver) >= 3, "the group shrinks");
            group.Listed = next;
        }

        int[] removed = [.. group.Listed.Removed.Select(line => (int)line.Id).Where(id => !group.Has(id))];
        return new(space.Id, group.Leader, MemberCondition.Leader, Group: new(
            bug == ModelBug.NeverReportsRemovals ? [] : removed,
            (int)group.Listed.Members.Concat(group.Listed.Removed).Max(line => line.Id)));
    }

    private sealed class Silo(int id)
    {
        public int Id => id;

        public bool IsUp { get; set; } = true;

        public bool IsDead { get; set; }

        public int Version { get; set; }

        public Dictionary<(long Space, int Member), string> Disks { get; } = [];

        public HashSet<(long Space, int Member)> Running { get; } = [];

        public SiloReport Report { get; set; } = new(id, "", 1L << 40, [], 0, [], []);
    }

    private sealed class Group
    {
        public EnsembleConfig Listed { get; set; } = EnsembleConfig.None;

        public HashSet<int> Voters { get; set; } = [1, 2, 3];

        public int Leader { get; set; }

        public Dictionary<int, string> Data { get; } = [];

        public HashSet<int> Deleted { get; } = [];

        public bool Has(int member) => Voters.Contains(member) || Listed.Find(new ReplicaId((byte)member)) is not null;
    }
}
