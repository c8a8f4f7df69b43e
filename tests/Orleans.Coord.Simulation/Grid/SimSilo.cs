using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Simulation;

/// <summary>One silo: a process that follows the catalog, and whose crash or pause hits all its members.</summary>
internal sealed class SimSilo(SimGrid grid, int id)
{
    private const long MemoryBytes = 1L << 40;
    private readonly SplitMix64 _random = new(grid.Random.Next());
    private long _pausedUntilUs;
    private long _staleUntilUs;

    public int Id => id;

    public SimClock Clock { get; } = new(
        grid.Time, grid.Random.Between(-grid.Options.Group.DriftPermille, grid.Options.Group.DriftPermille));

    /// <summary>All members that a catalog ever gave it.</summary>
    public List<GridMember> Members { get; } = [];

    /// <summary>The version of the catalog that it has.</summary>
    public int Version { get; private set; }

    public bool IsUp { get; private set; } = true;

    /// <summary>It never comes back.</summary>
    public bool IsDead { get; private set; }

    public bool IsPaused => _pausedUntilUs > grid.NowUs;

    /// <summary>What it answers a planner: how its members were when it last tended them.</summary>
    public SiloReport Report => new(
        id, $"zone{id % grid.Options.Zones}", MemoryBytes, [], 0,
        [.. Members.Select(member => member.Report).OfType<MemberStatus>()], [],
        Ended:
        [
            .. from ended in grid.Catalogs.Newest.Tombstones ?? []
               where Members.All(member => member.Report?.Space != ended.Id)
               select new EndReport(ended.Id),
        ]);

    public void Begin() => grid.Time.After(_random.Below(GridOptions.PeriodMs * 1000), Tend);

    /// <summary>Ends the process, if it runs. It starts again after a while.</summary>
    public void Stop(CrashKind kind, int downMs)
    {
        if (IsUp)
        {
            grid.Note($"silo stops: {kind}", id);
            IsUp = false;
            Members.ForEach(member => member.SiloEnded(kind));
            grid.Time.After(downMs * 1000L, Start);
        }
    }

    public void Die()
    {
        Stop(CrashKind.PowerLoss, 0);
        grid.Note("silo is gone for good", id);
        IsDead = true;
    }

    public void PauseFor(long us)
    {
        _pausedUntilUs = Math.Max(_pausedUntilUs, grid.NowUs + us);
        Members.ForEach(member => member.SiloPaused(us));
    }

    /// <summary>Its member of the root group learns nothing for a while.</summary>
    public void LagFor(int ms) => _staleUntilUs = grid.NowUs + (ms * 1000L);

    /// <summary>Its member of the root group applies what has come.</summary>
    public void CatchUp()
    {
        if (grid.NowUs >= _staleUntilUs)
        {
            int newest = grid.Catalogs.Version;
            Version = grid.IsHealed || !_random.OneIn(4) ? newest : _random.Between(Version, newest);
        }
    }

    public void Heal()
    {
        (_pausedUntilUs, _staleUntilUs) = (0, 0);
        Start();
    }

    public override string ToString() =>
        $"silo {id}: {(IsDead ? "gone" : !IsUp ? "down" : IsPaused ? "paused" : "up")}, catalog {Version}";

    // Until its member of the root group has replayed its log, it has the catalog of its last snapshot.
    private void Start()
    {
        if (IsUp || IsDead)
        {
            return;
        }

        (IsUp, _pausedUntilUs) = (true, 0);
        if (!grid.IsHealed && grid.Options.Has(GridTrouble.StaleCatalogs) && Version > 0 && _random.OneIn(2))
        {
            Version = _random.Below(Version);
            LagFor(_random.Between(GridOptions.PeriodMs, 1000));
            grid.Counts.StaleStarts++;
        }

        grid.Note($"silo starts with catalog {Version}", id);
    }

    private void Tend()
    {
        grid.Time.After(GridOptions.PeriodMs * 1000, Tend);
        if (!IsUp || IsPaused)
        {
            return;
        }

        CatchUp();
        // The machine may stop at any operation of a disk.
        for (int i = 0; i < Members.Count && IsUp; i++)
        {
            Members[i].Tend(grid.Catalogs[Version]);
        }
    }
}
