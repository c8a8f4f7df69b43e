// An Orleans silo with the whole ensemble inside: grains and ZooKeeper clients see one tree, which outlives the silo.
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Grains;
using Orleans.Coord.Server;

HostApplicationBuilder builder = Host.CreateApplicationBuilder();
builder.UseOrleans(silo => silo
    .UseLocalhostClustering(int.Parse(args[0]), gatewayPort: 0)
    .UseCoordCluster(coord =>
    {
        coord.KeepClustering = true;
        coord.Members = "127.0.0.1:" + args[1];
        coord.Key = Convert.ToBase64String(RandomNumberGenerator.GetBytes(32));
        coord.DataDirectory = args[2];
        coord.ClientPort = int.Parse(args[3]);
    }));
using IHost host = builder.Build();
await host.StartAsync();
await host.Services.GetRequiredService<CoordSilo>().Serving;

IZnodeGrain counter = host.Services.GetRequiredService<IGrainFactory>().GetGrain<IZnodeGrain>("/counter");
if (await counter.ExistsAsync() is null)
{
    await counter.CreateAsync("0"u8.ToArray());
}

while (true)
{
    try
    {
        ZnodeValue value = await counter.GetAsync();
        int next = int.Parse(Encoding.UTF8.GetString(value.Data)) + 1;
        await counter.SetAsync(Encoding.UTF8.GetBytes(next.ToString(CultureInfo.InvariantCulture)), value.Stat.Version);
        Console.WriteLine($"progress {next}");
    }
    catch (ZnodeException e)
    {
        Console.WriteLine($"again, after: {e.Message}");
    }

    await Task.Delay(100);
}
