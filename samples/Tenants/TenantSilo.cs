using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Tenants;

/// <summary>One silo of the application.</summary>
internal static class TenantSilo
{
    public static IHost Build(string[] options)
    {
        HostApplicationBuilder builder = Host.CreateApplicationBuilder(options);
        builder.Logging.SetMinimumLevel(LogLevel.Warning)
            .AddConsole(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        ConfigurationManager given = builder.Configuration;
        builder.Services.AddSingleton<Invoices>().AddSingleton<TenantWork>().AddCoordJobByKey<Report>(Report.Name);
        return builder.UseOrleans(silo => silo.AddCoordSingletonByKey<Poller>().UseCoordCluster(cluster =>
        {
            cluster.Members = given["members"] ?? "";
            cluster.KeyFile = given["key"];
            cluster.DataDirectory = given["data"];

            // Namespaces get only what the application gives them. By default, each takes 8 MiB of it.
            cluster.Settings["NamespaceMemoryBytes"] = $"{256 << 20}";

            // Optional: for several silos on one machine, for the command `coord`, and --set:SETTING VALUE.
            cluster.Address = given["address"];
            cluster.ClientPort = given.GetValue<int?>("port");
            foreach ((string name, string? value) in given.GetSection("set").AsEnumerable(makePathsRelative: true))
            {
                cluster.Settings[name] = value;
            }
        })).Build();
    }
}
