using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Simulation;

/// <summary>
/// Makes the namespaces, and asks for moves, drains, rebalances, rates and deletions at random. Once the faults have
/// ended, it only mends what the grid leaves to an operator.
/// </summary>
internal sealed class GridOperator(SimGrid grid)
{
    // It looks this long at a failed member before it acts, so that the grid has its turn first.
    private const int PatienceMs = 1500;

    private readonly SplitMix64 _random = new(grid.Random.Next());
    private readonly Dictionary<GridMember, long> _stuckSinceUs = [];

    /// <summary>The request that waits for its answer; null for none.</summary>
    public GridRequest? Request { get; private set; }

    /// <summary>A name that it wants to have, and that no namespace has; null for none.</summary>
    public string? MissingName => Enumerable.Range(1, grid.Options.Names).Select(NameOf)
        .FirstOrDefault(name => grid.Catalogs.Newest.Find(name) is null);

    public static string NameOf(int number) => $"n{number}";

    public void Begin() => Act();

    public void Answered() => Request = null;

    private void Act()
    {
        const int EveryMs = 50;
        grid.Time.After(EveryMs * 1000, Act);
        Request ??= grid.IsHealed ? Mend() ?? Create()
            : Create() ?? (_random.Below(grid.Options.RequestEveryMs) < EveryMs ? AnyRequest() : null);
        if (grid.IsHealed)
        {
            RestartStuckMembers();
        }
    }

    private GridRequest? Create()
    {
        if (MissingName is not { } name)
        {
            return null;
        }

        int size = _random.OneIn(10) ? 1 : grid.Silos.Length == 6 && _random.OneIn(4) ? 5 : 3;
        return grid.Catalogs.Newest.Drained is [int drained, ..] && _random.OneIn(4)
            ? new(GridAction.Undrain, Silo: drained)
            : new(GridAction.Create, name, size);
    }

    private GridRequest AnyRequest()
    {
        Catalog catalog = grid.Catalogs.Newest;
        Space space = _random.PickOf(catalog.Namespaces);
        int silo = _random.PickOf(grid.Silos).Id;
        return _random.Below(16) switch
        {
            0 => new(GridAction.Delete, space.Name),
            1 => new(GridAction.Create, space.Name),
            2 or 3 => new(GridAction.Drain, Silo: silo),
            4 or 5 when catalog.Drained.Length > 0 => new(GridAction.Undrain, Silo: _random.PickOf(catalog.Drained)),
            6 or 7 => new(GridAction.Rebalance),
            // At a low rate, hostile clients would not reach their limits in time.
            8 when grid.Options.Group.Hostiles == 0 =>
                new(GridAction.Rate, space.Name, Rate: _random.Pick(0, 20, 1000)),
            _ => new(
                GridAction.Move, space.Name, Silo: _random.PickOf(space.Members).Silo,
                To: _random.OneIn(4) ? silo : null),
        };
    }

    // No planner can bring back lost data, or find room on too few silos.
    private GridRequest? Mend()
    {
        if (grid.Spaces.Find(space => !space.IsDeleted && space.IsDoomed) is { } doomed)
        {
            grid.Counts.Abandoned++;
            return new(GridAction.Delete, doomed.Listed.Name);
        }

        Catalog catalog = grid.Catalogs.Newest;
        int usable = grid.Silos.Count(silo => !silo.IsDead && !catalog.Drained.Contains(silo.Id));
        return catalog.Drained is [int drained, ..] && catalog.Namespaces.Any(space => space.Size > usable)
            ? new(GridAction.Undrain, Silo: drained)
            : null;
    }

    // A member that has failed runs again only after a restart of its silo. Damaged data must be deleted first.
    private void RestartStuckMembers()
    {
        foreach (GridMember member in grid.Silos.SelectMany(silo => silo.Members))
        {
            if (member.Report?.State != MemberCondition.Failed || !NeedsOperator(member))
            {
                _stuckSinceUs.Remove(member);
            }
            else if (!_stuckSinceUs.TryAdd(member, grid.NowUs)
                && grid.NowUs - _stuckSinceUs[member] >= PatienceMs * 1000L)
            {
                member.Silo.Stop(CrashKind.Kill, 50);
                if (member.IsDamaged)
                {
                    member.Wipe();
                }
            }
        }
    }

    // The planner replaces a failed member only if it had joined, its group has a leader, and another silo is free.
    private bool NeedsOperator(GridMember member)
    {
        Space space = member.Space.Listed;
        return space.Find(member.Number) is { } own && !member.Space.IsDeleted
            && (own.Role == MemberRole.Joining
                || space.Members.All(other => member.Space[other.Id].Report?.State != MemberCondition.Leader)
                || (own.Role == MemberRole.Voter && space.SuccessorOf(own) is null && grid.Silos.All(IsTaken)));

        bool IsTaken(SimSilo silo) => silo.IsDead || grid.Catalogs.Newest.Drained.Contains(silo.Id)
            || space.Members.Any(other => other.Silo == silo.Id && other.Role != MemberRole.Leaving);
    }
}
