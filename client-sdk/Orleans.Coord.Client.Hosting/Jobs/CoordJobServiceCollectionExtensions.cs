using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Jute;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds jobs that run once in a cluster to an application's services.</summary>
public static class CoordJobServiceCollectionExtensions
{
    /// <summary>
    /// Runs a job on a schedule, in one of all the processes that add it. The application needs a
    /// <see cref="CoordDataSource"/>, from <c>AddCoordClient</c> or <c>UseCoordCluster</c>. If the schedule or an
    /// option is not valid, or another class has the job, the host does not start, and names the job.
    /// </summary>
    /// <typeparam name="TJob">The job. It is added as a scoped service, unless it is a service already.</typeparam>
    /// <param name="services">The application's services.</param>
    /// <param name="schedule">A cron expression: <c>0 3 * * *</c>, with seconds <c>*/10 * * * * *</c>, or a macro such
    /// as <c>@hourly</c>.</param>
    /// <param name="configure">Sets options; null for the defaults.</param>
    public static IServiceCollection AddCoordJob<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TJob>(
        this IServiceCollection services, string schedule, Action<CoordJobOptions>? configure = null)
        where TJob : class, ICoordJob
    {
        ArgumentNullException.ThrowIfNull(services);
        var options = new CoordJobOptions();
        configure?.Invoke(options);
        var added = new AddedJob(options.Name ?? typeof(TJob).Name, options.ClientKey);
        services.TryAddScoped<TJob>();
        services.AddSingleton(added);
        services.AddSingleton<IHostedService>(provider =>
        {
            RefuseBare(provider, added, nameof(options.Timeout), options.Timeout);
            RefuseBare(provider, added, nameof(options.RetryDelay), options.RetryDelay);
            RefuseBare(provider, added, nameof(options.MaxLateness), options.MaxLateness);
            // A setting that is missing gives null.
            var job = new JobSchedule(added.Name, schedule ?? "", options)
            {
                Class = $"{typeof(TJob)} of {typeof(TJob).Assembly.GetName().Name}",
            };
            return new JobRunner(
                SourceOf(provider, added).UsingReserve(ReserveLevel.Cluster, job.Path),
                job,
                (run, cancellationToken) => RunAsync<TJob>(provider, run, cancellationToken),
                provider.GetService<ILogger<TJob>>() ?? (ILogger)NullLogger.Instance);
        });
        services.TryAddKeyedSingleton(added.ClientKey, (provider, _) => new CoordJobs(SourceOf(provider, added)));
        return services.AddSingleton<IHostedService>(
            provider => new JobTelemetry(new CoordJobs(SourceOf(provider, added)), added.Name));
    }

    // A day is a sensible time for a job, so this refuses only if a setting of that name has the bare number.
    private static void RefuseBare(IServiceProvider provider, AddedJob job, string option, TimeSpan? value)
    {
        if (value is { Days: > 0 and int days } && provider.GetService<IConfiguration>()?.AsEnumerable().Any(
            setting => setting.Key.EndsWith(option, StringComparison.OrdinalIgnoreCase)
                && int.TryParse(setting.Value, CultureInfo.InvariantCulture, out int bare) && bare == days) == true)
        {
            Durations.RefuseDays(value, $"{option} of the job {job.Name}", $"For days, write {days}.00:00:00.");
        }
    }

    private static CoordDataSource SourceOf(IServiceProvider provider, AddedJob job) =>
        provider.GetServices<AddedJob>().Count(job.Equals) > 1
            ? throw JobSchedule.Invalid(
                job.Name, "Another job has the same name. Give one of them a Name in its options")
            : provider.GetKeyedService<CoordDataSource>(job.ClientKey) ?? throw JobSchedule.Invalid(
                job.Name,
                job.ClientKey is null
                    ? "The application has no client. Call AddCoordClient, or UseCoordCluster in a silo"
                    : $"The application has no client with the key '{job.ClientKey}'. Call AddKeyedCoordClient");

    private static async Task RunAsync<TJob>(
        IServiceProvider provider, CoordJobRun run, CancellationToken cancellationToken)
        where TJob : class, ICoordJob
    {
        AsyncServiceScope scope = provider.CreateAsyncScope();
        await using (scope.ConfigureAwait(false))
        {
            await scope.ServiceProvider.GetRequiredService<TJob>().RunAsync(run, cancellationToken)
                .ConfigureAwait(false);
        }
    }
}
