// A silo that knows where everything is from its app host. Once it works, it says so in a file.
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client;

HostApplicationBuilder builder = Host.CreateApplicationBuilder(args);
builder.AddCoordClient("coord");
builder.UseOrleans();
using IHost host = builder.Build();
await host.StartAsync();

await host.Services.GetRequiredService<IGrainFactory>().GetGrain<ICountingGrain>("visitors").CountAsync();
CoordClient client = await host.Services.GetRequiredService<CoordDataSource>().GetAsync();
ZnodeChildren clusters = await client.GetChildrenAsync("/orleans");
File.WriteAllText(builder.Configuration["PROGRESS"]!, string.Join(',', clusters.Names));
await host.WaitForShutdownAsync();

/// <summary>A grain that counts and is reminded to.</summary>
public interface ICountingGrain : IGrainWithStringKey
{
    /// <summary>Counts one more.</summary>
    Task<int> CountAsync();
}

/// <summary>What the grain keeps.</summary>
[GenerateSerializer]
public sealed class Count
{
    /// <summary>How many there were.</summary>
    [Id(0)]
    public int Value { get; set; }
}

/// <summary>As its interface says.</summary>
public sealed class CountingGrain([PersistentState("count")] IPersistentState<Count> count)
    : Grain, ICountingGrain, IRemindable
{
    /// <inheritdoc/>
    public async Task<int> CountAsync()
    {
        await this.RegisterOrUpdateReminder("count", TimeSpan.FromMinutes(1), TimeSpan.FromHours(1));
        count.State.Value++;
        await count.WriteStateAsync();
        return count.State.Value;
    }

    /// <inheritdoc/>
    public Task ReceiveReminder(string reminderName, TickStatus status) => CountAsync();
}
