using Hangfire;
using Hangfire.PostgreSql;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Quartz;

namespace Orleans.Coord.Schedules;

/// <summary>Adds a schedule that is due each day at a time's hour and minute.</summary>
internal delegate Task Schedule(IServiceProvider services, string key, DateTime due);

/// <summary>Each scheduler as its documentation sets it up for several replicas.</summary>
internal static class Schedulers
{
    /// <summary>Adds a scheduler to the host; null if there is no such kind.</summary>
    public static Schedule? Add(HostApplicationBuilder builder, string kind, string database)
    {
        switch (kind)
        {
            case "coord":
                builder.AddCoordPostgres(database, static coord => coord.Address = "127.0.0.1");
                builder.Services.AddCoordJobByKey<Work>("Work");
                return static (services, key, due) => new CoordJobs(services.GetRequiredService<CoordDataSource>())
                    .ScheduleAsync("Work", key, $"{due.Minute} {due.Hour} * * *");
            case "hangfire":
                builder.Services.AddHangfireServer().AddHangfire(hangfire =>
                    hangfire.UsePostgreSqlStorage(storage => storage.UseNpgsqlConnection(database)));
                return static (services, key, due) => Task.Run(() => services.GetRequiredService<IRecurringJobManager>()
                    .AddOrUpdate(key, () => Work.Run(key), $"{due.Minute} {due.Hour} * * *"));
            case "quartz":
                builder.Services.AddQuartzHostedService().AddQuartz(quartz => quartz.UsePersistentStore(store =>
                {
                    store.UsePostgres(database);
                    store.UseClustering();
                    store.ProvisionSchema();
                }));
                return ScheduleInQuartzAsync;
            default:
                return null;
        }
    }

    private static async Task ScheduleInQuartzAsync(IServiceProvider services, string key, DateTime due)
    {
        IScheduler scheduler = await services.GetRequiredService<ISchedulerFactory>().GetScheduler();
        await scheduler.ScheduleJob(
            JobBuilder.Create<Work>().WithIdentity(key).Build(),
            TriggerBuilder.Create().WithIdentity(key)
                .WithCronSchedule($"0 {due.Minute} {due.Hour} * * ?", static cron => cron.InTimeZone(TimeZoneInfo.Utc))
                .Build());
    }
}
