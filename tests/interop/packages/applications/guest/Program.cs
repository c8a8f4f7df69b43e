// An application with its own Orleans: its test cluster keeps a state, a reminder and a singleton on our server.
using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Clustering;
using Orleans.Coord.Recipes;
using Orleans.TestingHost;

// .NET would notice a missing assembly or member only when the code that needs it runs.
foreach (string file in Directory.GetFiles(AppContext.BaseDirectory, "Orleans.*.dll"))
{
    var assembly = Assembly.Load(Path.GetFileNameWithoutExtension(file));
    _ = assembly.GetTypes();
    using var image = new PEReader(File.OpenRead(file));
    foreach (MemberReferenceHandle member in image.GetMetadataReader().MemberReferences)
    {
        try
        {
            assembly.ManifestModule.ResolveMember(MetadataTokens.GetToken(member));
        }
        catch (ArgumentException e) when (e.InnerException is BadImageFormatException)
        {
            // It has a meaning only inside a generic type or method.
        }
    }
}

var builder = new InProcessTestClusterBuilder();
builder.ConfigureSilo((_, silo) => silo.UseCoordCluster("a.example", "ensemble.key", "data").AddCoordSingleton<Duty>());
builder.UseCoordTestServer();
await using InProcessTestCluster cluster = builder.Build();
await cluster.DeployAsync();
await cluster.Client.GetGrain<IAlarm>(0).SetAsync();
await Task.WhenAll(Alarm.Rang.Task, Duty.Ran.Task);
Console.WriteLine("works");

public interface IAlarm : IGrainWithIntegerKey
{
    Task SetAsync();
}

[GenerateSerializer]
public sealed class Count
{
    [Id(0)]
    public int Value { get; set; }
}

public sealed class Alarm : Grain<Count>, IAlarm, IRemindable
{
    public static TaskCompletionSource Rang { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public Task SetAsync() => this.RegisterOrUpdateReminder("ring", TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1));

    public async Task ReceiveReminder(string reminderName, TickStatus status)
    {
        State.Value++;
        await WriteStateAsync();
        Rang.TrySetResult();
    }
}

[GrainType("duty")]
public sealed class Duty : SingletonGrain<Count>
{
    public static TaskCompletionSource Ran { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

    protected override async Task RunAsync(CoordHandle hold, CancellationToken lost)
    {
        State.Value++;
        await WriteStateAsync(lost);
        Ran.TrySetResult();
        await Task.Delay(Timeout.Infinite, lost);
    }
}
