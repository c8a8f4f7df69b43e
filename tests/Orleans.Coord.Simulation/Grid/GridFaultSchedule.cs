namespace Orleans.Coord.Simulation;

/// <summary>Injects the faults that only a grid has. Each group has its own <see cref="FaultSchedule"/>.</summary>
internal sealed class GridFaultSchedule(SimGrid grid)
{
    private readonly SplitMix64 _random = new(grid.Random.Next());

    public void Begin() => grid.Time.After(_random.Below(2000 * grid.Options.TroubleEveryMs), Next);

    private void Next()
    {
        if (grid.IsHealed)
        {
            return;
        }

        Begin();
        SimSilo victim = _random.PickOf(grid.Silos);
        GridTrouble kind = _random.Pick(
            GridTrouble.StaleCatalogs, GridTrouble.StaleCatalogs, GridTrouble.WipedSilo, GridTrouble.DeadSilo,
            GridTrouble.WipedMajority, GridTrouble.Blackout);
        switch (kind & grid.Options.Trouble)
        {
            case GridTrouble.StaleCatalogs:
                grid.Note("silo lags", victim.Id);
                victim.LagFor(_random.Between(200, 2000));
                break;
            case GridTrouble.WipedSilo when MayLose(victim):
                victim.Stop(CrashKind.Kill, _random.Below(600));
                victim.Members.ForEach(member => member.Wipe());
                break;
            case GridTrouble.DeadSilo when MayLose(victim) && !Array.Exists(grid.Silos, silo => silo.IsDead):
                victim.Die();
                break;
            case GridTrouble.WipedMajority when grid.Spaces.Count > 0:
                WipeMajority(_random.PickOf(grid.Spaces));
                break;
            case GridTrouble.Blackout:
                CrashKind how = _random.Pick(CrashKind.Kill, CrashKind.PowerLoss);
                Array.ForEach(grid.Silos, silo => silo.Stop(how, _random.Below(600)));
                break;
        }
    }

    private static bool MayLose(SimSilo silo) => silo.Members.TrueForAll(member => member.Space.MayLose(member));

    private void WipeMajority(SimSpace space)
    {
        foreach (GridMember member in space.World.Members.Cast<GridMember>().Where(_ => !_random.OneIn(4)))
        {
            member.Silo.Stop(CrashKind.Kill, _random.Below(300));
            member.Wipe();
        }
    }
}
