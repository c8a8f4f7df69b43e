using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Simulation;

/// <summary>
/// Runs the shipped planner on some silo: with that silo's catalog and clock, and the reports of the silos that it
/// reaches. Its writes take time, so the catalog may change meanwhile.
/// </summary>
/// <param name="grid">The grid.</param>
/// <param name="isSecond">Whether it ends with the faults, as a former leader of the root group notices.</param>
internal sealed class SimPlanner(SimGrid grid, bool isSecond)
{
    private const int TransferEveryMs = 5 * GridOptions.PeriodMs;
    private readonly SplitMix64 _random = new(grid.Random.Next());
    private PlannerTimers _timers = new(grid.Options.HealAfterMs, TransferEveryMs);
    private SimSilo _home = grid.Random.PickOf(grid.Silos);

    public void Begin() => grid.Time.After(_random.Below(GridOptions.PeriodMs * 1000), Round);

    private void Round()
    {
        if (isSecond && grid.IsHealed)
        {
            return;
        }

        // With a request in hand, it goes on at once.
        int pauseMs = grid.Operator.Request is null ? GridOptions.PeriodMs : GridOptions.PeriodMs / 4;
        grid.Time.After(pauseMs * 1000, Round);
        if (!_home.IsUp || (!grid.IsHealed && _random.OneIn(30)))
        {
            (_home, _timers) = (_random.PickOf(grid.Silos), new(grid.Options.HealAfterMs, TransferEveryMs));
        }
        else if (!_home.IsPaused)
        {
            _home.CatchUp();
            var status = new GridStatus(
                [.. grid.Silos.Where(silo => IsActive(silo.Id) && !silo.IsPaused).Select(silo => silo.Report)]);
            if (grid.Operator.Request is { } request)
            {
                Answer(request, _home.Version, status);
            }
            else
            {
                Plan(_home.Version, status);
            }
        }
    }

    private bool IsActive(int silo) => grid.Silos[silo - 1].IsUp
        && (silo == _home.Id || !(grid.Links.IsCut(_home.Id, silo) || grid.Links.IsCut(silo, _home.Id)));

    // The answer and the new catalog are one transaction, so a request is granted once.
    private void Answer(GridRequest request, int version, GridStatus status)
    {
        try
        {
            Catalog next = new CatalogEditor(
                grid.Catalogs[version], status, new Dictionary<int, int>(), () => (long)(_random.Next() >> 40))
                .Apply(request);
            Later(() =>
            {
                if (ReferenceEquals(grid.Operator.Request, request)
                    && grid.Catalogs.TryWrite(next, version, [$"granted: {request}"]))
                {
                    grid.Operator.Answered();
                }
            });
        }
        catch (GridRefusedException)
        {
            grid.Operator.Answered();
        }
    }

    private void Plan(int version, GridStatus status)
    {
        (Catalog catalog, long nowMs) = (grid.Catalogs[version], _home.Clock.Now.MonotonicMs);
        var planner = new Planner(catalog, status, _timers.Gone(catalog, status, IsActive, nowMs))
        {
            Faults = grid.Options.Group.Bug.InGrid(),
        };
        (Catalog next, IReadOnlyList<string> steps) = planner.Plan();
        if (steps.Count > 0)
        {
            Later(() => grid.Catalogs.TryWrite(next, version, steps));
        }
        else if (_timers.TakeTransfer(planner, nowMs) is var (space, from, to))
        {
            GridMember leader = grid.Spaces.Find(one => one.Id == space.Id)![from.Id];
            Later(() => leader.Process?.Post(replica => replica.HandOver(voter => voter == to.Replica)));
        }
    }

    private void Later(Action arrive) => grid.Time.After(
        !grid.IsHealed && grid.Options.Has(GridTrouble.LateWrites) && _random.OneIn(4)
            ? _random.Below(1_500_000)
            : _random.Between(500, 20_000),
        arrive);
}
