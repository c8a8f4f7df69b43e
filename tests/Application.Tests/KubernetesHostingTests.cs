using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Reflection;
using k8s;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.Configuration;
using Orleans.Coord.Grains.Placement;

namespace Application.Tests;

/// <summary>
/// Silos with Orleans' <c>UseKubernetesHosting</c>, as the pods of a StatefulSet <c>coord</c>. Those names look like
/// members' ids, and are one too low.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "xUnit calls DisposeAsync.")]
public sealed class KubernetesHostingTests : IAsyncLifetime
{
    private static readonly string[] _pods = ["coord-0", "coord-1"];

    private readonly OwnCluster _cluster = new();
    private readonly WebApplication _api = NewApiServer();

    public async ValueTask InitializeAsync() => await _api.StartAsync();

    public async ValueTask DisposeAsync()
    {
        await _cluster.DisposeAsync();
        await _api.DisposeAsync();
    }

    [Fact]
    public async Task Silos_with_their_own_clustering_keep_the_names_of_their_pods_and_make_one_group()
    {
        int[] ports = [OwnCluster.FreePort(), OwnCluster.FreePort()];
        string[] members = [.. _pods.Select(static _ => $"127.0.0.1:{OwnCluster.FreePort()}")];
        IHost[] silos = [.. _pods.Select((name, pod) => _cluster.Build(silo => InPod(silo, pod)
            .UseLocalhostClustering(ports[pod], 0, new IPEndPoint(IPAddress.Loopback, ports[0]), "coord", "coord")
            .UseCoordCluster(coord =>
            {
                _cluster.Further(coord);
                (coord.Members, coord.Address, coord.KeepClustering) = (string.Join(',', members), members[pod], true);
                coord.DataDirectory = Path.Combine(_cluster.Folder, name);
            })))];
        await Task.WhenAll(silos.Select(static silo => silo.StartAsync())).Soon();
        Assert.Equal(_pods, silos.Select(static silo => silo.Services.GetRequiredService<ILocalSiloDetails>().Name));
        await FindEachOtherAsync(silos);
    }

    [Fact]
    public async Task The_names_of_pods_are_not_taken_for_the_ids_of_members()
    {
        string[] members = [.. _pods.Select(static _ => $"127.0.0.1:{OwnCluster.FreePort()}")];
        IHost[] silos = [.. _pods.Select((name, pod) => _cluster.Build(silo => InPod(silo, pod).UseCoordCluster(coord =>
        {
            _cluster.Further(coord);
            (coord.Members, coord.Address) = (string.Join(',', members), members[pod]);
            coord.DataDirectory = Path.Combine(_cluster.Folder, name);
        })))];
        await Task.WhenAll(silos.Select(static silo => silo.StartAsync())).Soon();
        await FindEachOtherAsync(silos);
    }

    private static Task FindEachOtherAsync(IHost[] silos) => Eventually.TrueAsync(
        () => silos.All(silo => silos.Select(static one => one.Services.GetRequiredService<ILocalSiloDetails>())
            .Select((one, pod) => one.SiloAddress.Equals(
                silo.Services.GetRequiredService<ReplicaSilos>().Find(new ReplicaId((byte)(pod + 1)))))
            .All(static isFound => isFound)),
        "each silo knows where each member runs");

    // It knows the pods, and none of them ever changes.
    private static WebApplication NewApiServer()
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder(["--urls=http://127.0.0.1:0"]);
        builder.Logging.ClearProviders();
        WebApplication api = builder.Build();
        api.MapGet("/api/v1/namespaces/ns/pods/{name}", Pod);
        api.MapGet("/api/v1/namespaces/ns/pods", static async (bool? watch, CancellationToken aborted) =>
        {
            await Task.Delay(watch == true ? Timeout.Infinite : 0, aborted);
            return Results.Json(new { items = _pods.Select(Pod) });
        });
        return api;

        static object Pod(string name) => new
        {
            metadata = new
            {
                name,
                labels = new Dictionary<string, string>
                {
                    ["orleans/serviceId"] = "coord",
                    ["orleans/clusterId"] = "coord",
                },
            },
        };
    }

    private ISiloBuilder InPod(ISiloBuilder silo, int pod) => silo
        .Configure<EndpointOptions>(static endpoints =>
            (endpoints.SiloPort, endpoints.GatewayPort) = (OwnCluster.FreePort(), 0))
        .UseKubernetesHosting(hosting => hosting.Configure(options =>
        {
            // The properties for the pod are not public.
            foreach ((string name, string value) in
                new[] { ("Namespace", "ns"), ("PodName", _pods[pod]), ("PodIP", "127.0.0.1") })
            {
                options.GetType().GetProperty(name, BindingFlags.Instance | BindingFlags.NonPublic)!
                    .SetValue(options, value);
            }

            options.GetClientConfiguration = () => new KubernetesClientConfiguration { Host = _api.Urls.Single() };
        }));
}
