using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Coord.Client.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds work that always runs, once in a cluster, to an application's services.</summary>
public static class CoordSingletonServiceCollectionExtensions
{
    /// <summary>
    /// Keeps a class at work in one of all the processes that add it, once the application has started. The application
    /// needs a client, from <c>AddCoordPostgres</c>, <c>AddCoordClient</c> or <c>UseCoordCluster</c>. If another
    /// application has the name, the host does not start.
    /// </summary>
    /// <typeparam name="TSingleton">The class. It is added as a scoped service, unless it is a service
    /// already.</typeparam>
    /// <param name="services">The application's services.</param>
    /// <param name="name">Names its lock, its state and its pause, at <c>/coord-singletons/NAME</c>. Write it as a
    /// literal, so that it stays when you rename the class.</param>
    /// <param name="configure">Sets options; null for the defaults.</param>
    public static IServiceCollection AddCoordSingleton<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TSingleton>(
        this IServiceCollection services, string name, Action<CoordSingletonServiceOptions>? configure = null)
        where TSingleton : class, ICoordSingleton =>
        Add<TSingleton>(services, name, isKeyed: false, configure);

    /// <summary>
    /// Keeps a class at work for each of many keys, such as tenants. Any process adds and removes keys at run time,
    /// with <see cref="CoordSingletons.AddAsync"/>. They are spread over the processes that add the class. Each key has
    /// its own lock, fencing token, state and pause.
    /// </summary>
    /// <typeparam name="TSingleton">The class. It is added as a scoped service, unless it is a service
    /// already.</typeparam>
    /// <param name="services">The application's services.</param>
    /// <param name="name">Names its keys, at <c>/coord-singletons/NAME</c>. Write it as a literal, so that it stays
    /// when you rename the class.</param>
    /// <param name="configure">Sets options; null for the defaults.</param>
    public static IServiceCollection AddCoordSingletonByKey<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TSingleton>(
        this IServiceCollection services, string name, Action<CoordSingletonServiceOptions>? configure = null)
        where TSingleton : class, ICoordSingleton =>
        Add<TSingleton>(services, name, isKeyed: true, configure);

    private static IServiceCollection Add<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TSingleton>(
        IServiceCollection services, string name, bool isKeyed, Action<CoordSingletonServiceOptions>? configure)
        where TSingleton : class, ICoordSingleton
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(name);
        var options = new CoordSingletonServiceOptions();
        configure?.Invoke(options);
        services.TryAddScoped<TSingleton>();
        services.AddSingleton(new AddedPlainSingleton(name, isKeyed, options, typeof(TSingleton)));
        services.AddCoordWork(options.ClientKey);
        services.TryAddSingleton(static provider => new SingletonService(provider));
        services.TryAddEnumerable(ServiceDescriptor.Singleton<ISingletonHosts, SingletonService>(
            static provider => provider.GetRequiredService<SingletonService>()));
        return services.AddHostedService(static provider => provider.GetRequiredService<SingletonService>());
    }
}
