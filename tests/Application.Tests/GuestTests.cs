using System.Collections.Concurrent;
using System.Diagnostics;
using System.Reflection;
using Orleans.Coord.Grains;
using Orleans.Coord.Server;
using Orleans.Placement;
using Orleans.TestingHost;
using static Application.Tests.StoreCluster;

namespace Application.Tests;

public interface IShoppingSession : IGrainWithGuidKey
{
    Task<string> WhoAsync();
}

// The name is the one that Orleans' manual uses. All other tests of this assembly start silos that have this class.
public sealed class SessionGrain : Grain, IShoppingSession
{
    public Task<string> WhoAsync() => Task.FromResult("the application's");
}

public interface IReplicaOfTheApplication : IGrainWithIntegerKey;

// Orleans gives these the types "replica" and "gridsilo".
public sealed class ReplicaGrain : Grain, IReplicaOfTheApplication;

public sealed class GridSiloGrain : Grain, IReplicaOfTheApplication;

/// <summary>The application's names, call filters and traces stay its own.</summary>
public sealed class GuestTests
{
    private static readonly Type[] _ours =
    [
        .. typeof(CoordSilo).Assembly.GetReferencedAssemblies()
            .Where(static name => name.Name!.StartsWith("Orleans.Coord.", StringComparison.Ordinal))
            .Select(Assembly.Load).Append(typeof(CoordSilo).Assembly).SelectMany(static one => one.GetTypes()),
    ];

    private static IEnumerable<Type> Grains =>
        _ours.Where(static type => type is { IsClass: true, IsAbstract: false } && type.IsAssignableTo(typeof(IGrain))
            && !type.IsAssignableTo(typeof(GrainReference)));

    [Fact]
    public void Grain_types_aliases_and_keys_have_our_prefix()
    {
        string[] types = [.. Grains.Select(static grain =>
            grain.GetCustomAttribute<GrainTypeAttribute>()?.GetGrainType(null!, grain).ToString() ?? grain.Name)];
        Assert.Contains("coord.session", types);
        Assert.All(types, static type => Assert.StartsWith("coord.", type, StringComparison.Ordinal));

        string[] names =
        [
            .. _ours.SelectMany(static type => type.GetCustomAttributes<AliasAttribute>(inherit: false))
                .Select(static alias => alias.Alias),
            .. _ours.Where(static type => type.Namespace?.Contains(".Grains", StringComparison.Ordinal) == true)
                .SelectMany(static type => type.GetFields())
                .Where(static one => one.IsLiteral && one.Name.EndsWith("Key", StringComparison.Ordinal))
                .Select(static one => one.GetRawConstantValue()).OfType<string>(),
        ];
        Assert.Contains("coord.credentials", names);
        Assert.All(names, static name => Assert.True(HasPrefix(name), name));

        static bool HasPrefix(string name) => name.StartsWith("coord.", StringComparison.Ordinal)
            || name.StartsWith("Orleans.Coord.", StringComparison.Ordinal);
    }

    [Fact]
    public void Orleans_may_move_none_of_our_grains() =>
        Assert.DoesNotContain(Grains, static grain => grain.GetCustomAttribute<ImmovableAttribute>() is null);

    [Fact]
    public async Task Locks_work_behind_a_filter_that_demands_a_tenant_of_all_other_calls()
    {
        await using var cluster = new StoreCluster(new SharedStore());
        cluster.Silo = static silo => silo.AddIncomingGrainCallFilter(context =>
            context.IsCoordCall() || context.TargetId.IsSystemTarget() || RequestContext.Get("tenant") is not null
                ? context.Invoke()
                : throw new UnauthorizedAccessException("No tenant"));
        await cluster.StartAsync();
        await cluster.OwnerAsync();
        InProcessSiloHandle other = await cluster.StartAsync();
        await using CoordHandle held = await SourceOf(other).CreateLock("/lock").AcquireAsync().Soon();

        var grain = other.ServiceProvider.GetRequiredService<IGrainFactory>().GetGrain<IShoppingSession>(Guid.Empty);
        await Assert.ThrowsAsync<UnauthorizedAccessException>(grain.WhoAsync);
        RequestContext.Set("tenant", "acme");
        Assert.Equal("the application's", await grain.WhoAsync());
    }

    [Fact]
    public async Task Probes_and_long_polls_make_no_spans()
    {
        ConcurrentQueue<Activity> spans = [];
        using var listener = new ActivityListener
        {
            ShouldListenTo = static source => source.Name.StartsWith("Microsoft.Orleans", StringComparison.Ordinal),

            // As OpenTelemetry's default sampler decides.
            Sample = static (ref options) =>
                options.Parent == default || options.Parent.TraceFlags.HasFlag(ActivityTraceFlags.Recorded)
                    ? ActivitySamplingResult.AllDataAndRecorded
                    : ActivitySamplingResult.None,
            ActivityStarted = spans.Enqueue,
        };
        ActivitySource.AddActivityListener(listener);
        int calls = 0;
        await using var cluster = new StoreCluster(new SharedStore());
        cluster.Silo = silo => silo.AddActivityPropagation().AddIncomingGrainCallFilter(context =>
        {
            Interlocked.Add(ref calls, context.InterfaceName.Contains("IOwnerGrain", StringComparison.Ordinal) ? 1 : 0);
            return context.Invoke();
        });
        await cluster.StartAsync();
        await cluster.OwnerAsync();
        InProcessSiloHandle other = await cluster.StartAsync();
        using (new Activity("a request") { ActivityTraceFlags = ActivityTraceFlags.Recorded }.Start())
        {
            await SourceOf(other).CreateLock("/lock").AcquireAsync().Soon();
        }

        int before = calls;
        await Eventually.TrueAsync(() => calls > before + 2, "probes of the owner");
        var grains = other.ServiceProvider.GetRequiredService<IGrainFactory>();
        await grains.GetGrain<IShoppingSession>(Guid.Empty).WhoAsync();

        string[] names = [.. spans.Select(static span => span.OperationName).Distinct()];
        Assert.Contains(names, static name => name.Contains("IShoppingSession", StringComparison.Ordinal));
        Assert.DoesNotContain(names, static name => name.Contains("IOwnerGrain", StringComparison.Ordinal)
            || name.Contains("SessionGrain", StringComparison.Ordinal)
            || name.Contains("MoveNext", StringComparison.Ordinal));
    }
}
