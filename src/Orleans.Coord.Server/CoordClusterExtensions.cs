using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Grains;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Server;
using Orleans.Coord.Server.Clustered;
using Orleans.Coord.Server.Composition;

namespace Orleans.Hosting;

/// <summary>Makes an application's silos a cluster that needs no other service.</summary>
public static class CoordClusterExtensions
{
    /// <summary>
    /// For development: a cluster of this one silo, on the loopback. Its data are in the folder <c>coord-data</c> of
    /// the current directory, which the log names. It does not start if Orleans' ports are open to a network.
    /// </summary>
    /// <param name="silo">The silo under construction.</param>
    /// <exception cref="CoordServerException">The folder cannot be written.</exception>
    public static ISiloBuilder UseCoordCluster(this ISiloBuilder silo)
    {
        ArgumentNullException.ThrowIfNull(silo);
        if (TestClusterMark.IsIn(silo.Services))
        {
            return silo;
        }

        var alone = new DevelopmentSilo();
        silo.Services.AddSingleton(alone);
        StartStep.Add(silo, ServiceLifecycleStage.First, alone.StartAsync);
        StartStep.Add(
            silo, ServiceLifecycleStage.RuntimeInitialize, static (all, _) => DevelopmentSilo.EndFormerSiloAsync(all));
        return silo.UseCoordCluster(alone.Configure);
    }

    /// <summary>
    /// <see cref="UseCoordCluster(ISiloBuilder, Action{CoordClusterOptions})"/> with the options that every silo needs.
    /// </summary>
    /// <param name="silo">The silo under construction.</param>
    /// <param name="members">See <see cref="CoordClusterOptions.Members"/>.</param>
    /// <param name="keyFile">See <see cref="CoordClusterOptions.KeyFile"/>.</param>
    /// <param name="dataDirectory">A member's folder; null for a further silo, which keeps no data.</param>
    public static ISiloBuilder UseCoordCluster(
        this ISiloBuilder silo, string members, string keyFile, string? dataDirectory) => silo.UseCoordCluster(
        options => (options.Members, options.KeyFile, options.DataDirectory) = (members, keyFile, dataDirectory));

    /// <summary>
    /// Gives the cluster its membership, reminders, grain directory and default grain storage, the znode grains, and a
    /// <see cref="Coord.Client.CoordDataSource"/> for the recipes. The members among the silos replicate all of it. The
    /// key protects Orleans' two ports. A silo's start waits until a majority of the members runs.
    /// </summary>
    /// <remarks>
    /// The cluster id and the service id are <c>coord</c>, Orleans' address follows from the members, and a silo is
    /// declared dead after about eight seconds. Whatever the application configures itself stays, also its own grain
    /// storage, reminders and grain directory. With such a store, it must name its service id.
    /// <see cref="CoordClusterOptions.KeepClustering"/> leaves the membership to the application too.
    /// </remarks>
    /// <param name="silo">The silo under construction.</param>
    /// <param name="configure">Sets the members, the key and, on a member, the data directory.</param>
    /// <exception cref="CoordServerException">An option cannot be used.</exception>
    public static ISiloBuilder UseCoordCluster(this ISiloBuilder silo, Action<CoordClusterOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(silo);
        WithOptions(silo.Services, silo.Configuration, configure, (options, given) =>
        {
            (CoordSettings settings, RootGroupClustering clustering) = options.Folder is null
                ? AddFurtherSilo(silo, options, given)
                : AddMember(silo, options, given);
            DefaultProviders providers = clustering.AddProviders(silo, options);
            silo.Services.AddCoordGrainClient().AddCoordWork();
            if (options.KeepClustering)
            {
                return;
            }

            StartStep.Add(
                silo, ServiceLifecycleStage.First, static (all, _) => TestClusterMark.RefuseUnmarkedAsync(all));
            StopWithoutQuorum.AddTo(silo);
            // A string of our own shows whether the application has named its id, even if it has named the same.
            string id = new(settings.ClusterId.AsSpan());
            AddIds(silo.Services, id);
            StartStep.Add(silo, ServiceLifecycleStage.First, (all, _) =>
            {
                if (ReferenceEquals(all.GetRequiredService<IOptions<ClusterOptions>>().Value.ServiceId, id))
                {
                    providers.RefuseOwnStore(silo.Services, all, id);
                }

                return Task.CompletedTask;
            });
            OrleansDefaults.AddMembershipTimings(silo.Services);
            OrleansDefaults.AddKeepAlive(silo.Services);
            OrleansDefaults.AddEndpoints(silo.Services, settings);
        });
        return silo;
    }

    /// <summary>
    /// <see cref="UseCoordCluster(IClientBuilder, Action{CoordClusterOptions})"/> with the two options that it needs.
    /// </summary>
    /// <param name="client">The Orleans client under construction.</param>
    /// <param name="members">See <see cref="CoordClusterOptions.Members"/>.</param>
    /// <param name="keyFile">See <see cref="CoordClusterOptions.KeyFile"/>.</param>
    public static IClientBuilder UseCoordCluster(this IClientBuilder client, string members, string keyFile) =>
        client.UseCoordCluster(options => (options.Members, options.KeyFile) = (members, keyFile));

    /// <summary>
    /// Connects an Orleans client to a cluster of <c>UseCoordCluster</c> or <c>coord up</c>, and adds a
    /// <see cref="Coord.Client.CoordDataSource"/> for the recipes.
    /// </summary>
    /// <param name="client">The Orleans client under construction.</param>
    /// <param name="configure">Sets the members and the key.</param>
    /// <exception cref="CoordServerException">An option cannot be used.</exception>
    public static IClientBuilder UseCoordCluster(this IClientBuilder client, Action<CoordClusterOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(client);
        WithOptions(client.Services, configuration: null, configure, (options, settings) =>
        {
            RootGroupClustering clustering = OfMembers(settings);
            clustering.AddKey(client);
            client.Services.AddCoordGrainClient().AddCoordWork();
            if (!options.KeepClustering)
            {
                clustering.AddGateways(client);
                AddIds(client.Services, settings.ClusterId);
            }
        });
        return client;
    }

    private static (CoordSettings, RootGroupClustering) AddMember(
        ISiloBuilder silo, CoordClusterOptions options, CoordSettings given)
    {
        var environment = new SiloEnvironment
        {
            IsEmbedded = true,
            HasGateway = options.HasGateway,
            HasClientAddress = options.Settings.ContainsKey(nameof(given.ClientAddress)),
        };
        var description = SiloDescription.Of(given, environment, way: options.Way);
        ApplicationLifecycle.Register(silo, description);
        StartStep.Add(
            silo, ServiceLifecycleStage.First, (all, _) => DeployedFolder.RequireAsync(all, description.Settings));
        return (description.Settings, description.Bootstrap!.Clustering);
    }

    private static (CoordSettings, RootGroupClustering) AddFurtherSilo(
        ISiloBuilder silo, CoordClusterOptions options, CoordSettings given)
    {
        CoordSettings settings = ClusterBootstrap.WithEndpoints(
            given, ClusterBootstrap.ChosenAddress(given).Host, ClusterList.Of(given).Entries, usesDefaultPorts: true);
        silo.AddCoordGrains(SiloOrleans.NewReplicas(settings));
        // The znode grains need a replica, so Orleans must place them on the members.
        silo.Services.PostConfigure<GrainTypeOptions>(
            static types => types.Classes.RemoveWhere(static type => type.Assembly == typeof(LocalReplicas).Assembly));
        RootGroupClustering clustering = OfMembers(settings);
        SiloServices.AddCluster(
            silo, clustering, hasTableInTree: !options.KeepClustering,
            static services => services.GetRequiredService<ILoggerFactory>());
        return (settings, clustering);
    }

    private static RootGroupClustering OfMembers(CoordSettings settings) =>
        new(MemberPorts.Of(settings), ClusterList.Of(settings).Entries, prefersFirst: false);

    private static void AddIds(IServiceCollection services, string id) =>
        OrleansDefaults.Add<ClusterOptions>(services, ids => ids.ClusterId = ids.ServiceId = id);

    private static void WithOptions(
        IServiceCollection services, IConfiguration? configuration, Action<CoordClusterOptions> configure,
        Action<CoordClusterOptions, CoordSettings> use)
    {
        ArgumentNullException.ThrowIfNull(configure);
        if (TestClusterMark.IsIn(services))
        {
            return;
        }

        var options = new CoordClusterOptions();
        configure(options);
        if (options.Folder is not null)
        {
            ConfiguredSettings.AddTo(options.Settings, configuration, options.Way, options.ClientPort);
        }

        ConfiguredSettings.ShareWithClients(services);
        try
        {
            CoordSilo.RequireNone(services);
            use(options, options.ToSettings());
        }
        catch (StartupException e)
        {
            throw new CoordServerException(e.Message, e);
        }
    }
}
