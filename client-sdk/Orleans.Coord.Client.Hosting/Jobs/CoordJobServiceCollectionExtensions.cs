using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds jobs that run once in a cluster to an application's services.</summary>
public static class CoordJobServiceCollectionExtensions
{
    /// <summary>
    /// Runs a job on a schedule, in one of all the processes that add it, once the application has started. The
    /// application needs a <see cref="CoordDataSource"/>, from <c>AddCoordClient</c> or <c>UseCoordCluster</c>. If the
    /// schedule or an option is not valid, or another application has the name, the host does not start.
    /// </summary>
    /// <typeparam name="TJob">The job. It is added as a scoped service, unless it is a service already.</typeparam>
    /// <param name="services">The application's services.</param>
    /// <param name="name">Names the job's history and its pause, at <c>/scheduled-jobs/NAME</c>. Write it as a literal,
    /// so that it stays when you rename the class.</param>
    /// <param name="schedule">A cron expression: <c>0 3 * * *</c>, with seconds <c>*/10 * * * * *</c>, or a macro such
    /// as <c>@hourly</c>.</param>
    /// <param name="configure">Sets options; null for the defaults.</param>
    public static IServiceCollection AddCoordJob<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TJob>(
        this IServiceCollection services, string name, string schedule, Action<CoordJobOptions>? configure = null)
        where TJob : class, ICoordJob =>
        // A setting that is missing gives null.
        Add<TJob>(services, name, schedule ?? "", isKeyed: false, configure);

    /// <summary>
    /// Adds a job without a schedule. It runs when code asks with
    /// <see cref="CoordJobs.RequestAsync(string, CancellationToken)"/>, in one of all the processes that add it.
    /// </summary>
    /// <typeparam name="TJob">The job. It is added as a scoped service, unless it is a service already.</typeparam>
    /// <param name="services">The application's services.</param>
    /// <param name="name">Names the job's history and its pause, at <c>/scheduled-jobs/NAME</c>.</param>
    /// <param name="configure">Sets options; null for the defaults.</param>
    public static IServiceCollection AddCoordJob<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TJob>(
        this IServiceCollection services, string name, Action<CoordJobOptions>? configure = null)
        where TJob : class, ICoordJob =>
        Add<TJob>(services, name, schedule: null, isKeyed: false, configure);

    /// <summary>
    /// Adds a job that runs for each of many keys, such as tenants, each on its own schedule. Any process adds and
    /// removes keys at run time, with <see cref="CoordJobs.ScheduleAsync"/>. A key that is only requested has no
    /// schedule. The runs are spread over the processes that add the job. Otherwise each key is like a job of
    /// <c>AddCoordJob</c>.
    /// </summary>
    /// <typeparam name="TJob">The job. It is added as a scoped service, unless it is a service already.</typeparam>
    /// <param name="services">The application's services.</param>
    /// <param name="name">Names the job's keys, at <c>/scheduled-jobs/NAME</c>. Write it as a literal, so that it stays
    /// when you rename the class.</param>
    /// <param name="configure">Sets options for all keys; null for the defaults.</param>
    public static IServiceCollection AddCoordJobByKey<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TJob>(
        this IServiceCollection services, string name, Action<CoordJobOptions>? configure = null)
        where TJob : class, ICoordJob =>
        Add<TJob>(services, name, schedule: null, isKeyed: true, configure);

    private static IServiceCollection Add<
        [DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TJob>(
        IServiceCollection services, string name, string? schedule, bool isKeyed, Action<CoordJobOptions>? configure)
        where TJob : class, ICoordJob
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(name);
        var options = new CoordJobOptions();
        configure?.Invoke(options);
        var added = new AddedJob(name, schedule, isKeyed, options, typeof(TJob));
        services.TryAddScoped<TJob>();
        services.AddSingleton(added);
        services.AddCoordWork(options.ClientKey);
        services.TryAddSingleton(static provider => new JobService(provider));
        return services.AddHostedService(static provider => provider.GetRequiredService<JobService>());
    }
}
