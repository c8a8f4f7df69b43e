using Microsoft.Extensions.Hosting;

namespace Orleans.Coord.Clustering.Tests;

/// <summary>The example of docs/orleans/providers.md, word for word: it has to compile.</summary>
internal static class DocumentedExample
{
    public static void Configure(HostApplicationBuilder builder)
    {
        const string Servers = "a.example:2181,b.example:2181";
        builder.UseOrleans(silo => silo
            .UseCoordClustering(coord => coord.ConnectionString = Servers)
            .UseCoordGrainDirectoryAsDefault(coord => coord.ConnectionString = Servers)
            .UseCoordReminderService(coord => coord.ConnectionString = Servers)
            .AddCoordGrainStorageAsDefault(coord => coord.ConnectionString = Servers));
    }
}
