using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Simulation;

/// <summary>A namespace as it truly is: its group, and what the newest catalog says about it.</summary>
internal sealed class SimSpace
{
    private readonly Dictionary<int, GridMember> _members = [];

    public SimSpace(SimGrid grid, Space first)
    {
        (Grid, Listed) = (grid, first);
        Checker = new SpaceChecker(this);
        // Hostile clients are dear, so one name has them.
        SimOptions options = grid.Options.Group with
        {
            Members = first.Size,
            Hostiles = first.Name == GridOperator.NameOf(1) ? grid.Options.Group.Hostiles : 0,
        };
        World = new SimWorld(grid.Random.Next(), options, grid.Time, grid.Trace.Of(first.Name), this);
        if (grid.IsHealed)
        {
            World.Heal();
        }

        World.Faults.Begin();
    }

    public SimGrid Grid { get; }

    public SimWorld World { get; }

    public SpaceChecker Checker { get; }

    /// <summary>Its entry in the newest catalog that has one.</summary>
    public Space Listed { get; private set; }

    public long Id => Listed.Id;

    public bool IsDeleted { get; private set; }

    /// <summary>Whether so many members may have lost their data that the others cannot go on.</summary>
    public bool IsDoomed => !Survives(static _ => false);

    /// <summary>Whether no member joins or leaves, so that nobody is about to meet the others.</summary>
    public bool IsSteady => !IsDeleted && !Listed.IsMoving && Listed.Size > 1;

    /// <summary>The member with a number from the catalog.</summary>
    public GridMember this[int number] => _members[number];

    /// <summary>Whether a catalog has ever had this number.</summary>
    public bool HasHad(int number) => _members.ContainsKey(number);

    /// <summary>Whether the group can go on if a member's data are lost too.</summary>
    public bool MayLose(SimMember member) =>
        IsDeleted || Listed.Find(member.Number) is null || Survives(other => other == member);

    /// <summary>The catalog has a new version.</summary>
    public void Follow(Catalog catalog)
    {
        Space? next = catalog.Find(Id);
        Checker.OnCatalog(next, catalog.Deleted.Contains(Id));
        if (next is null)
        {
            End();
            return;
        }

        Grid.Counts.Retired += Listed.Members.Count(member => next.Find(member.Id) is null);
        Listed = next;
        foreach (SpaceMember listed in next.Members.Where(member => !HasHad(member.Id)))
        {
            // Whoever is new cannot tell an old copy of a disk from the original.
            World.Faults.PutAllBack();
            var member = new GridMember(this, listed.Id, Grid.Silos[listed.Silo - 1]);
            World.Add(_members[listed.Id] = member);
            member.Silo.Members.Add(member);
        }
    }

    public override string ToString() => $"namespace {Listed.Name} ({Id}){(IsDeleted ? ", deleted" : "")}";

    // A member whose data were never recorded has never been added, unless it is a founder.
    private bool Survives(Func<GridMember, bool> isLostToo) => Listed.Members.Count(
        member => isLostToo(this[member.Id])
            || (this[member.Id].IsSpoilt && (member.Incarnation is not null || member.Id <= Listed.Size)))
        <= (Listed.Size - 1) / 2;

    private void End()
    {
        if (!IsDeleted)
        {
            IsDeleted = true;
            World.Faults.End();
            World.Quieten();
            foreach (SimClient client in World.Clients)
            {
                client.FallSilent();
            }
        }
    }
}
