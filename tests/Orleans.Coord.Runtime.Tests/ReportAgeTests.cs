using Orleans.Coord.Runtime.Grid;

namespace Orleans.Coord.Runtime.Tests;

public sealed class ReportAgeTests
{
    [Fact]
    public void The_reports_from_before_an_outage_stay_old_until_the_planner_has_finished_a_round()
    {
        var age = new ReportAge();
        age.Asked(0);
        age.Asked(500);
        Assert.False(age.IsOld(1000));
        Assert.True(age.IsOld(20_000));

        age.Asked(30_000);
        Assert.True(age.IsOld(32_000));
        age.Asked(33_000);
        Assert.False(age.IsOld(33_000));
    }
}
