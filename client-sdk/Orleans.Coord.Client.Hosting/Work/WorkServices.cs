using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Orleans.Coord.Client.Hosting;

/// <summary>What each way to get a <see cref="CoordDataSource"/> adds to an application, for its work.</summary>
internal static class WorkServices
{
    /// <summary>Lets the application steer work, also work that only other processes have. It may be repeated.</summary>
    public static IServiceCollection AddCoordWork(this IServiceCollection services)
    {
        services.TryAddSingleton(
            static provider => CoordJobs.Of(provider.GetRequiredService<CoordDataSource>(), provider, clientKey: null));
        return services;
    }
}
