// An Orleans silo that says what becomes of the others.
using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Configuration;

HostApplicationBuilder builder = Host.CreateApplicationBuilder();
builder.UseOrleans(silo => silo
    .UseCoordClustering(coord => coord.ConnectionString = args[0])
    .Configure<ClusterOptions>(options => options.ClusterId = options.ServiceId = "applications")
    .ConfigureEndpoints(IPAddress.Loopback, int.Parse(args[1]), int.Parse(args[2])));
using IHost host = builder.Build();
await host.StartAsync();
IClusterMembershipService membership = host.Services.GetRequiredService<IClusterMembershipService>();
await foreach (ClusterMembershipSnapshot now in membership.MembershipUpdates)
{
    foreach (ClusterMember silo in now.Members.Values)
    {
        Console.WriteLine($"silo {silo.SiloAddress.Endpoint.Port} {silo.Status}");
    }
}
