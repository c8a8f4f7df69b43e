namespace Orleans.Coord.Simulation;

/// <summary>Faults that only a grid has. Each group has its own <see cref="Faults"/> besides.</summary>
[Flags]
internal enum GridTrouble
{
    None = 0,

    /// <summary>A second planner runs, as on a former leader of the root group.</summary>
    TwoPlanners = 1 << 0,

    /// <summary>A planner's write arrives long after it was planned.</summary>
    LateWrites = 1 << 1,

    /// <summary>A silo learns nothing new for a while, or starts with an older catalog than it had.</summary>
    StaleCatalogs = 1 << 2,

    /// <summary>A silo loses the data of all its members.</summary>
    WipedSilo = 1 << 3,

    /// <summary>One silo ends for good.</summary>
    DeadSilo = 1 << 4,

    /// <summary>All members of a namespace lose their data, or a majority. It must not begin again.</summary>
    WipedMajority = 1 << 5,

    /// <summary>All silos stop at once.</summary>
    Blackout = 1 << 6,
}

/// <summary>All that a seed decides beforehand about a grid.</summary>
/// <param name="Silos">How many there are.</param>
/// <param name="Zones">The silos take turns in them.</param>
/// <param name="Names">How many namespaces the operator wants to have.</param>
/// <param name="Trouble">The grid's own faults.</param>
/// <param name="TroubleEveryMs">Mean time between two of them.</param>
/// <param name="RequestEveryMs">Mean time between two requests of the operator.</param>
/// <param name="HealAfterMs">How long a silo must be absent before its members are rebuilt.</param>
/// <param name="Group">What all groups have in common.</param>
internal sealed record GridOptions(
    int Silos, int Zones, int Names, GridTrouble Trouble, int TroubleEveryMs, int RequestEveryMs, int HealAfterMs,
    SimOptions Group)
{
    /// <summary>How often a silo tends its members, and a planner plans: a few heartbeats, as in the product.</summary>
    public const int PeriodMs = 120;

    public static GridOptions Draw(SplitMix64 random, SimOptions usual)
    {
        int names = random.Between(2, 4);
        GridTrouble trouble = GridTrouble.None;
        foreach (GridTrouble kind in Enum.GetValues<GridTrouble>())
        {
            trouble |= random.Percent(kind >= GridTrouble.WipedMajority ? 15 : 60) ? kind : GridTrouble.None;
        }

        // All groups together have about as many clients and faults as one group alone.
        int clients = names == 2 ? 3 : random.Between(2, 3);
        return new GridOptions(
            random.Between(4, 6), random.Pick(1, 1, 2, 3), names, trouble, random.Pick(300, 1000),
            random.Pick(200, 600, 2000), random.Pick(200, 600, 1500),
            usual with
            {
                Clients = clients,
                Lockers = Math.Min(usual.Lockers, clients - 1),
                ThinkMs = 90 + usual.ThinkMs,
                FaultEveryMs = usual.FaultEveryMs * names,
                Faults = (usual.Faults & ~Faults.Membership) | (random.OneIn(2) ? Faults.WipedDisk : Faults.None),
            });
    }

    public bool Has(GridTrouble kind) => (Trouble & kind) != 0;
}
