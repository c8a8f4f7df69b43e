// Three Orleans silos that need no other service, with a singleton grain, a job and a lease. Once:
//
//     ./coord key new cluster.key
//     export members=127.0.0.1:2888,127.0.0.1:2889,127.0.0.1:2890
//
// Then in three shells, with the addresses 2888, 2889 and 2890, the folders a, b and c, and three client ports:
//
//     dotnet run --project tests/ClusterDuties -- $members cluster.key 127.0.0.1:2888 a 2181
//
// Stop, kill or freeze the silo that counts or ticks: another one goes on, and no tick is missing or doubled.
// `./coord jobs` shows the job.
using System.Globalization;
using ClusterDuties;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client.Hosting;

if (args is not [string members, string keyFile, string address, string folder, string port]
    || !ushort.TryParse(port, CultureInfo.InvariantCulture, out ushort clientPort))
{
    Console.Error.WriteLine("usage: ClusterDuties MEMBERS KEY-FILE OWN-ADDRESS DATA-FOLDER CLIENT-PORT");
    return 2;
}

HostApplicationBuilder builder = Host.CreateApplicationBuilder();
builder.Logging.SetMinimumLevel(LogLevel.Warning);
builder.UseOrleans(silo =>
{
    silo.UseCoordCluster(cluster =>
    {
        (cluster.Members, cluster.KeyFile, cluster.Address) = (members, keyFile, address);
        (cluster.DataDirectory, cluster.ClientPort) = (folder, clientPort);
        // So much of this process's memory may go to namespaces: ./coord namespace create orders --key cluster.key
        cluster.Settings["NamespaceMemoryBytes"] = $"{512 << 20}";
        // On other machines, `coord` needs the key. Any setting can come from a variable such as Coord__AllowAnonymous.
        cluster.Settings["AllowAnonymous"] = "none";
        IConfiguration variables = new ConfigurationBuilder().AddEnvironmentVariables().Build();
        foreach (IConfigurationSection setting in variables.GetSection("Coord").GetChildren())
        {
            cluster.Settings[setting.Key] = setting.Value;
        }
    });
    silo.AddCoordSingleton<Counter>();
    silo.UseCoordLeaseProvider();
});
builder.Services.AddCoordJob<Tick>(
    "Tick", "* * * * * *", job => (job.Missed, job.Retries) = (MissedOccurrences.All, 10));

using IHost host = builder.Build();
await host.StartAsync();
Console.WriteLine("the silo runs");
await host.WaitForShutdownAsync();
return 0;
