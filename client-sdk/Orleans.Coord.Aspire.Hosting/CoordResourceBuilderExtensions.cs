using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace Aspire.Hosting;

/// <summary>Adds Orleans.Coord to an Aspire app host.</summary>
public static partial class CoordResourceBuilderExtensions
{
    /// <summary>
    /// Adds an ensemble of Orleans.Coord, which any ZooKeeper client can use. Its servers run inside the app host's
    /// process, so nothing must be downloaded or built, and they start at once. Reference it from the projects that use
    /// it.
    /// </summary>
    /// <remarks>
    /// The app host's dashboard shows each server's log, health and its own dashboard. A published application uses an
    /// ensemble that you run. The parameter <c>NAME-servers</c> contains its addresses.
    /// </remarks>
    /// <param name="builder">The app host under construction.</param>
    /// <param name="name">The resource's name, and that of its connection string.</param>
    /// <param name="members">How many servers, 1 to 7. With 3 you can test the application while one is down.</param>
    /// <param name="port">The first server's port for clients. The others use the next ports. Null for free
    /// ports.</param>
    public static IResourceBuilder<CoordResource> AddCoord(
        this IDistributedApplicationBuilder builder, [ResourceName] string name, int members = 1, int? port = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentOutOfRangeException.ThrowIfLessThan(members, 1);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(members, 7);
        if (builder.ExecutionContext.IsPublishMode)
        {
            var deployed = new CoordResource(name) { Servers = builder.AddParameter($"{name}-servers").Resource };
            return builder.AddResource(deployed).WithManifestPublishingCallback(context =>
            {
                context.Writer.WriteString("type", "value.v0");
                context.WriteConnectionString(deployed);
            });
        }

        var resource = new CoordResource(name) { Members = members, Port = port ?? 0 };
        builder.Services.AddKeyedSingleton<CoordMembers>(name);
        string check = $"{name}_check";
        builder.Services.AddHealthChecks().Add(new HealthCheckRegistration(
            check, provider => provider.GetRequiredKeyedService<CoordMembers>(name), null, null));
        return builder.AddResource(resource)
            .WithInitialState(new CustomResourceSnapshot
            {
                ResourceType = "Coord",
                State = KnownResourceStates.NotStarted,
                Properties = [],
            })
            .WithHealthCheck(check)
            .OnInitializeResource(StartAsync);
    }

    /// <summary>
    /// Keeps the data in a folder, so that it survives a restart. Without a folder, the data is only in
    /// memory.
    /// </summary>
    /// <param name="builder">The ensemble.</param>
    /// <param name="folder">The folder. A relative path begins at the app host's folder.</param>
    public static IResourceBuilder<CoordResource> WithDataDirectory(
        this IResourceBuilder<CoordResource> builder, string folder)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(folder);
        builder.Resource.DataDirectory = Path.GetFullPath(folder, builder.ApplicationBuilder.AppHostDirectory);
        return builder;
    }

    /// <summary>Changes a setting of the servers.</summary>
    /// <param name="builder">The ensemble.</param>
    /// <param name="name">Its name in <c>docs/reference/settings.md</c>, such as <c>MinSessionTimeoutMs</c>.</param>
    /// <param name="value">The new value.</param>
    public static IResourceBuilder<CoordResource> WithSetting(
        this IResourceBuilder<CoordResource> builder, string name, string value)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        builder.Resource.Settings[name] = value;
        return builder;
    }

    private static async Task StartAsync(
        CoordResource resource, InitializeResourceEvent start, CancellationToken cancellationToken)
    {
        ResourceNotificationService notifications = start.Notifications;
        await start.Eventing.PublishAsync(new BeforeResourceStartedEvent(resource, start.Services), cancellationToken)
            .ConfigureAwait(false);
        await notifications.PublishUpdateAsync(resource, static state => state with
        {
            State = KnownResourceStates.Starting,
        }).ConfigureAwait(false);
        CoordMembers members = start.Services.GetRequiredKeyedService<CoordMembers>(resource.Name);
        try
        {
            await members.StartAsync(resource, start.Logger, cancellationToken).ConfigureAwait(false);
        }
        catch (CoordServerException e)
        {
            LogFailed(start.Logger, e.Message);
            resource.Address.Fail(e);
            await notifications.PublishUpdateAsync(resource, static state => state with
            {
                State = KnownResourceStates.FailedToStart,
            }).ConfigureAwait(false);
            return;
        }

        resource.Address.Set(members.ConnectionString);
        await start.Eventing.PublishAsync(
            new ConnectionStringAvailableEvent(resource, start.Services), cancellationToken).ConfigureAwait(false);
        await notifications.PublishUpdateAsync(resource, state => state with
        {
            State = KnownResourceStates.Running,
            StartTimeStamp = DateTime.UtcNow,
            Urls = [.. members.Dashboards.Select(static (url, index) => new UrlSnapshot(
                index == 0 ? "dashboard" : $"dashboard{index + 1}", url, IsInternal: false))],
            Properties = [new ResourcePropertySnapshot("Servers", members.ConnectionString)],
        }).ConfigureAwait(false);
    }

    [LoggerMessage(1, LogLevel.Error, "The servers cannot start: {Reason}")]
    private static partial void LogFailed(ILogger logger, string reason);
}
