using Microsoft.Extensions.Diagnostics.HealthChecks;
using Newtonsoft.Json.Serialization;
using Orleans.Coord.Grains;
using Orleans.Coord.Server;
using Orleans.Serialization;
using Orleans.Storage;
using Orleans.TestingHost;
using static Application.Tests.StoreCluster;
using static Application.Tests.StoreClusterTests;

namespace Application.Tests;

/// <summary>The log lives with the application's serializer, call filters, pool and other silos.</summary>
public sealed class StoreGuestTests
{
    private readonly SharedStore _store = new();

    [Theory]
    [InlineData("0")]
    [InlineData("14")]
    public async Task A_new_version_with_another_serializer_reads_the_log(string firstLevel)
    {
        await using var cluster = new StoreCluster(_store);
        cluster.Coord = coord => coord.Settings["FeatureLevel"] = firstLevel;
        InProcessSiloHandle silo = await cluster.StartAsync();
        await (await SourceOf(silo).GetAsync()).CreateAsync("/kept", new byte[] { 7 }).Soon();
        await cluster.StopAsync(silo);

        cluster.Silo = static silo => silo.Services.AddSingleton<IGrainStorageSerializer>(
            static services => new OrleansGrainStorageSerializer(services.GetRequiredService<Serializer>()));
        silo = await cluster.StartAsync();
        await ServingAsync(silo);
        Assert.Equal([7], (await (await SourceOf(silo).GetAsync()).GetAsync("/kept")).Data.ToArray());
    }

    [Fact]
    public async Task A_serializer_of_the_applications_own_gets_every_record_because_it_may_encrypt()
    {
        await using var cluster = new StoreCluster(_store);
        cluster.Silo = static silo => silo.Services.AddSingleton<IGrainStorageSerializer>(new Reversing());
        InProcessSiloHandle silo = await cluster.StartAsync();
        await (await SourceOf(silo).GetAsync()).CreateAsync("/kept", new byte[] { 7 }).Soon();
        await cluster.StopAsync(silo);
        Assert.All(_store.Rows.Values, static row => Assert.False(row.Data?.ToArray() is [(byte)'{', ..]));

        silo = await cluster.StartAsync();
        await ServingAsync(silo);
        Assert.Equal([7], (await (await SourceOf(silo).GetAsync()).GetAsync("/kept")).Data.ToArray());
    }

    [Fact]
    public async Task Records_of_the_first_format_are_read_if_the_application_writes_names_in_camel_case()
    {
        await using var cluster = new StoreCluster(_store);
        cluster.Coord = static coord => coord.Settings["FeatureLevel"] = "14";
        cluster.Silo = static silo => silo.Services.PostConfigure<OrleansJsonSerializerOptions>(static json =>
            json.JsonSerializerSettings.ContractResolver = new CamelCasePropertyNamesContractResolver());
        InProcessSiloHandle silo = await cluster.StartAsync();
        await (await SourceOf(silo).GetAsync()).CreateAsync("/kept", new byte[] { 7 }).Soon();
        await cluster.StopAsync(silo);

        silo = await cluster.StartAsync();
        await ServingAsync(silo);
        Assert.Equal([7], (await (await SourceOf(silo).GetAsync()).GetAsync("/kept")).Data.ToArray());
    }

    [Fact]
    public async Task A_filter_that_refuses_our_calls_fails_health_with_its_exception_and_the_cure()
    {
        bool refuses = true;
        await using var cluster = new StoreCluster(_store);
        cluster.Silo = silo => silo.AddIncomingGrainCallFilter(context =>
            refuses && context.IsCoordCall() ? throw new UnauthorizedAccessException("no tenant") : context.Invoke());
        InProcessSiloHandle silo = await cluster.StartAsync();
        await SaysAsync(silo, "UnauthorizedAccessException: no tenant");
        CoordServerException refusal = await Assert.ThrowsAsync<CoordServerException>(() => ServingAsync(silo));
        Assert.Contains("IsCoordCall", refusal.Message);

        refuses = false;
        await Eventually.TrueAsync(() => HealthOf(silo).Status == HealthStatus.Healthy, "health returns");
    }

    [Fact]
    public async Task Sessions_last_30_seconds_unless_the_application_chooses()
    {
        await using var cluster = new StoreCluster(_store)
        {
            Coord = static coord => coord.Settings["MinSessionTimeoutMs"] = "1000",
            Client = static options => options.ConnectTimeout = Eventually.Patience,
        };
        Assert.Equal(30, (await SourceOf(await cluster.StartAsync()).GetAsync()).SessionTimeout.TotalSeconds);
        cluster.Client = Patient;
        Assert.Equal(Eventually.Patience, (await SourceOf(await cluster.StartAsync()).GetAsync()).SessionTimeout);

        // This call comes after AddCoord.
        cluster.Silo = static silo =>
            silo.Services.AddCoordGrainClient(static options => options.SessionTimeout = TimeSpan.FromSeconds(40));
        Assert.Equal(40, (await SourceOf(await cluster.StartAsync()).GetAsync()).SessionTimeout.TotalSeconds);
    }

    [Fact]
    public async Task A_pool_of_dead_connections_is_passed()
    {
        await using var cluster = new StoreCluster(_store);
        InProcessSiloHandle silo = await cluster.StartAsync();
        long token = await NextTokenAsync(silo);
        Enumerable.Repeat(true, 12).ToList().ForEach(_store.DeadConnections.Add);

        Assert.True(await NextTokenAsync(silo) > token);
        Assert.Empty(_store.DeadConnections);
        await Eventually.TrueAsync(() => cluster.Log.Has(1442, "has had no answer"), "the log tells of it");
    }

    private sealed class Reversing : IGrainStorageSerializer
    {
        public BinaryData Serialize<T>(T? input) =>
            new(Enumerable.Reverse(BinaryData.FromObjectAsJson(input).ToArray()).ToArray());

        public T? Deserialize<T>(BinaryData input) =>
            new BinaryData(Enumerable.Reverse(input.ToArray()).ToArray()).ToObjectFromJson<T>();
    }
}

/// <summary>This takes the minute after which an outage counts as lasting.</summary>
public sealed class LastingOutageTests
{
    [Fact]
    public async Task An_outage_that_lasts_ends_the_wait_with_the_latest_message_and_can_still_pass()
    {
        var store = new SharedStore { Refuses = static _ => new TimeoutException("first message") };
        await using var cluster = new StoreCluster(store);
        InProcessSiloHandle silo = await cluster.StartAsync();
        await SaysAsync(silo, "first message");
        store.Refuses = static _ => new TimeoutException("latest message");
        CoordServerException error = await Assert.ThrowsAsync<CoordServerException>(() => ServingAsync(silo));
        Assert.Contains("latest message. This has lasted for over a minute", error.Message);

        store.Refuses = static _ => null;
        await NextTokenAsync(silo);
    }
}

/// <summary>Silos of the same cluster that have no part in the log.</summary>
public sealed class StoreStrangerTests
{
    [Fact]
    public async Task A_silo_without_AddCoord_holds_up_neither_the_first_owner_nor_the_feature_level()
    {
        await using var cluster = new StoreCluster(new SharedStore()) { HasCoord = false };
        await cluster.StartAsync();
        (cluster.HasCoord, cluster.Coord) = (true, static coord => coord.Settings["FeatureLevel"] = "14");
        InProcessSiloHandle old = await cluster.StartAsync();
        await ServingAsync(old);
        cluster.Coord = static _ => { };
        InProcessSiloHandle newer = await cluster.StartAsync();
        await cluster.StopAsync(old);
        await Eventually.TrueAsync(() => cluster.Log.Has(1441, "higher feature level"), "the level rises");
        await NextTokenAsync(newer);
    }
}
