using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Grains;
using Orleans.TestingHost;

namespace Orleans.Coord.Server.Tests;

/// <summary><see cref="CoordNamespaces"/>, in a silo of <c>UseCoordCluster</c> and outside it.</summary>
public sealed class NamespacesTests : IDisposable
{
    private static readonly CoordNamespaceOptions _single = new() { Members = 1 };

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("coord-namespaces-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task A_silo_makes_namespaces_and_a_program_outside_needs_the_right_to()
    {
        await using InProcessTestCluster cluster = await KeptClustering.StartAsync(
            _folder.FullName, 1,
            static options =>
            {
                options.Settings["NamespaceMemoryBytes"] = $"{20 << 20}";
                options.Settings["SuperDigest"] = "super:D/InIHSb7yEEbrWz8b9l71RjZJU=";
            },
            static silo => silo.Services.AddCoordGrainClient(BePatient));
        IServiceProvider services = cluster.Silos[0].ServiceProvider;
        string address = $"{await services.GetRequiredService<CoordSilo>().Serving}";
        var inside = services.GetRequiredService<CoordNamespaces>();
        using IHost stranger = Outside(address, password: null), admin = Outside(address, "test");
        var outside = stranger.Services.GetRequiredService<CoordNamespaces>();

        CoordNamespaceInfo[] made = await Task.WhenAll(
            inside.CreateIfAbsentAsync("acme", _single),
            admin.Services.GetRequiredService<CoordNamespaces>().CreateIfAbsentAsync("acme", _single));
        Assert.All(made, static one => Assert.Equal((null, 1, 8 << 20), (one.Port, one.LeaderSilo, one.MemoryBytes)));
        await using (await new CoordLock(inside.GetDataSource("acme"), "/lock").AcquireAsync())
        {
            Assert.Null(await new CoordLock(outside.GetDataSource("acme"), "/lock").TryAcquireAsync());
            Assert.NotNull(await cluster.Client.GetZnode("acme", "/lock").GetAsync());
        }

        await RefusesAsync(CoordErrorCode.NoAuth, "super user", outside.CreateIfAbsentAsync("b", _single));
        await RefusesAsync(CoordErrorCode.NoAuth, "super user", outside.DeleteAsync("acme"));
        await AnswerNamesCauseAsync(stranger.Services.GetRequiredService<CoordDataSource>().Current);
        await RefusesAsync(CoordErrorCode.BadArguments, "Too few silos", inside.CreateIfAbsentAsync("b"));
        await RefusesAsync(
            CoordErrorCode.BadArguments, "NamespaceMemoryBytes",
            inside.CreateIfAbsentAsync("b", new CoordNamespaceOptions { Members = 1, MemoryBytes = 16 << 20 }));
        Assert.Equal(["acme"], (await outside.ListAsync()).Select(static one => one.Name));
        Assert.Null(await outside.DescribeAsync("b"));

        CoordDataSource old = outside.GetDataSource("acme");
        Assert.Equal((true, false), (await inside.DeleteAsync("acme"), await inside.DeleteAsync("acme")));
        await inside.CreateIfAbsentAsync("acme", _single);
        await RefusesAsync(CoordErrorCode.AuthFailed, "another one", new CoordCounter(old, "/n").IncrementAsync());
        await outside.CreateIfAbsentAsync("acme", _single);
        Assert.Equal(1, await new CoordCounter(outside.GetDataSource("acme"), "/n").IncrementAsync());
    }

    // Programs tell refusals apart by this word, so the sentence may change.
    private static async Task AnswerNamesCauseAsync(CoordClient client)
    {
        const string Request = "/zookeeper/grid-request";
        await client.CreateAsync(Request, """{"action":"Delete","name":"acme"}"""u8.ToArray(), CreateMode.Ephemeral);
        await Eventually.TrueAsync(async () => (await client.GetAsync(Request)).Stat.Version > 0, "it is answered");
        Assert.Contains("\"cause\":\"NoRight\"", (await client.GetAsync(Request)).GetText(), StringComparison.Ordinal);
        await client.DeleteAsync(Request);
    }

    private static void BePatient(CoordClientOptions options) =>
        (options.ConnectTimeout, options.OperationTimeout, options.SessionTimeout) =
        (Eventually.Patience, Eventually.Patience, TimeSpan.FromSeconds(40));

    private static IHost Outside(string address, string? password)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new());
        builder.Services.AddCoordClient(options =>
        {
            BePatient(options);
            options.ConnectionString = address;
            if (password is not null)
            {
                options.Auth.Add(CoordAuth.Digest("super", password));
            }
        });
        return builder.Build();
    }

    private static async Task RefusesAsync(CoordErrorCode code, string cause, Task call)
    {
        CoordException refusal = await Assert.ThrowsAnyAsync<CoordException>(() => call);
        Assert.Contains(cause, refusal.Message, StringComparison.Ordinal);
        Assert.Equal(code, refusal.Code);
    }
}
