using Npgsql;
using Orleans.Coord.SiloHost.Postgres;

namespace Orleans.Coord.Grains.Tests;

/// <summary>How replicas connect to their database.</summary>
public sealed class DatabaseTests
{
    [Theory]
    [InlineData("Host=db;Password='a;b'", 16)]
    [InlineData("Host=db;Password='a;b';maxautoprepare=0", 0)]
    public void Statements_are_prepared_unless_the_operator_says_no(string chosen, int prepared)
    {
        var used = new NpgsqlConnectionStringBuilder(Database.ForReplicas(chosen));
        Assert.Equal(("db", "a;b", prepared), (used.Host, used.Password, used.MaxAutoPrepare));
    }
}
