using Orleans.Coord.Clustering;
using Orleans.Coord.Recipes;

namespace Moving;

/// <summary>The examples of docs/orleans/grain-storage.md, word for word: they have to compile.</summary>
internal static class DocumentedStore
{
    public static void AddSilo(WebApplicationBuilder builder)
    {
        string database = builder.Configuration.GetConnectionString("db")!;
        builder.UseOrleans(silo => silo
            .Configure<Orleans.Configuration.ClusterOptions>(ids => ids.ClusterId = ids.ServiceId = "shop")
            .UseAdoNetClustering(table => (table.Invariant, table.ConnectionString) = ("Npgsql", database))
            .AddAdoNetGrainStorage("coord", store =>
            {
                store.Invariant = "Npgsql";
                store.ConnectionString =
                    $"{database};Application Name=coord;No Reset On Close=true;Connection Lifetime=5";
            })
            .AddCoord(coord => coord.GrainStorage = "coord")
            .AddCoordSingleton<Importer>());
        builder.Services.AddHealthChecks().AddCoordOwner();
    }

    public static void AddWorker(IServiceCollection services)
    {
        services.AddCoordClient(coord =>
            (coord.ConnectionString, coord.SessionTimeout) = ("shop-silos:2181", TimeSpan.FromSeconds(30)));
    }

    public static void Import(ISiloBuilder silo)
    {
        silo.AddCoord(coord => (coord.GrainStorage, coord.Settings["ImportSnapshot"]) = ("coord", "/mnt/tree.snap"));
    }
}

[GrainType("importer")]
internal sealed class Importer : SingletonGrain
{
    protected override Task RunAsync(CoordHandle hold, CancellationToken lost) => Task.Delay(Timeout.Infinite, lost);
}
