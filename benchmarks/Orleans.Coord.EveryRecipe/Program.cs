// One process of benchmarks/recipes: a silo, or a client of the members' port. It answers each line of its input with a
// number:
//   ready                answers once the host has started
//   owns                 1 if this silo owns the log in the store
//   start RECIPE SIZE    begins to repeat that recipe's operation
//   count                the operations so far, as soon as the next one has ended
//   stop                 ends them, and their sessions
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client;
using Orleans.Coord.EveryRecipe;
using Orleans.Coord.InStore;

HostApplicationBuilder builder = Silos.NewHost();
if (args is ["socket", string address])
{
    builder.Services.AddCoordClient(options => options.ConnectionString = address);
}
else if (Silos.TryAdd(builder, args))
{
    builder.UseOrleans(Tally.AddTo);
}
else
{
    Console.Error.WriteLine($"usage: {Silos.Usage} | socket ADDRESS");
    return 2;
}

using IHost host = builder.Build();
await host.StartAsync();
await host.Services.GetRequiredService<CoordDataSource>().WatchAsync().FirstAsync();
Cell? cell = null;
while (Console.ReadLine() is { } line)
{
    long answer = 0;
    switch (line.Split(' '))
    {
        case ["ready"]:
            break;
        case ["owns"]:
            answer = await Silos.OwnsAsync(host) ? 1 : 0;
            break;
        case ["start", string recipe, string size]:
            cell = await Cell.OpenAsync(AddClient, Silos.Number(size));
            await Operations.StartAsync(recipe, cell);
            break;
        case ["count"] when cell is not null:
            answer = await cell.CountAsync();
            break;
        case ["stop"] when cell is not null:
            await cell.DisposeAsync();
            break;
        default:
            throw new FormatException($"There is no command '{line}'.");
    }

    Console.WriteLine(answer);
}

return 0;

// Each session stands for one process of an application, so it has services of its own.
void AddClient(IServiceCollection services) => _ = args is ["socket", string members]
    ? services.AddCoordClient(options => options.ConnectionString = members)
    : services.AddSingleton(host.Services.GetRequiredService<IGrainFactory>()).AddCoordGrainClient();
