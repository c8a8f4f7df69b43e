using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace Orleans.Coord.Client.Hosting;

/// <summary>Connects work with an application's services.</summary>
internal static class WorkServices
{
    /// <summary>
    /// Gives an application standby, and lets it steer work, also work that only other processes have. Each way to get
    /// a <see cref="CoordDataSource"/> calls it. It may be repeated.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="clientKey">The key of the data source.</param>
    public static IServiceCollection AddCoordWork(this IServiceCollection services, string? clientKey = null)
    {
        services.TryAddKeyedSingleton(
            clientKey, (provider, _) => CoordJobs.Of(SourceIn(provider), provider, clientKey));
        services.TryAddKeyedSingleton(clientKey, (provider, _) => CoordSingletons.Of(SourceIn(provider), provider));
        services.TryAddSingleton(static provider => new WorkHost(provider));
        return services.AddHostedService(static provider => provider.GetRequiredService<WorkHost>());

        CoordDataSource SourceIn(IServiceProvider provider) => provider.GetKeyedService<CoordDataSource>(clientKey)
            ?? throw new InvalidOperationException($"{NoClient(clientKey)}.");
    }

    /// <summary>Says that the application lacks a data source, and the cure.</summary>
    public static string NoClient(string? clientKey) => clientKey is null
        ? "The application has no client. Call AddCoordPostgres or AddCoordClient, or UseCoordCluster in a silo"
        : $"The application has no client with the key '{clientKey}'. Call AddKeyedCoordClient";

    /// <summary>Ends when all services of the application have started.</summary>
    public static async Task WhenStartedAsync(this IHostApplicationLifetime lifetime, CancellationToken stop)
    {
        var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using CancellationTokenRegistration start = lifetime.ApplicationStarted.Register(started.SetResult);
        await started.Task.WaitAsync(stop).ConfigureAwait(false);
        stop.ThrowIfCancellationRequested();
    }

    /// <summary>Runs work with an instance of its class, from a service scope of its own.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="type">The class.</param>
    /// <param name="work">The work.</param>
    /// <param name="notDisposed">Gets an error of the scope's disposal, if the work has thrown too. It must not hide
    /// the work's own error, which is often its cause.</param>
    public static async Task RunInScopeAsync<T>(
        this IServiceProvider services, Type type, Func<T, Task> work, Action<Exception> notDisposed)
    {
        AsyncServiceScope scope = services.CreateAsyncScope();
        try
        {
            await work((T)scope.ServiceProvider.GetRequiredService(type)).ConfigureAwait(false);
        }
        catch
        {
            try
            {
                await scope.DisposeAsync().ConfigureAwait(false);
            }
            catch (Exception e)
            {
                notDisposed(e);
            }

            throw;
        }

        await scope.DisposeAsync().ConfigureAwait(false);
    }
}
