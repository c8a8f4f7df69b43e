using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Clustering;
using Orleans.Providers;

[assembly: RegisterProvider("Coord", "Clustering", "Silo", typeof(CoordClusteringProvider))]
[assembly: RegisterProvider("Coord", "Clustering", "Client", typeof(CoordClusteringProvider))]
[assembly: RegisterProvider("Coord", "GrainDirectory", "Silo", typeof(CoordGrainDirectoryProvider))]
[assembly: RegisterProvider("Coord", "GrainStorage", "Silo", typeof(CoordGrainStorageProvider))]
[assembly: RegisterProvider("Coord", "Reminders", "Silo", typeof(CoordReminderProvider))]

namespace Orleans.Coord.Clustering;

/// <summary>
/// Lets Orleans' configuration choose this membership: <c>Orleans:Clustering:ProviderType=Coord</c>.
/// <c>ConnectionString</c> beside it names the servers, or <c>ConnectionName</c> or <c>ServiceKey</c> names a
/// connection string. The other settings are a client's, such as <c>Namespace</c>, <c>User</c> and <c>Tls</c>.
/// </summary>
internal sealed class CoordClusteringProvider : IProviderBuilder<ISiloBuilder>, IProviderBuilder<IClientBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.UseCoordClustering((provider, options) => SetServers(provider, configurationSection, options));

    public void Configure(IClientBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.UseCoordClustering((provider, options) => SetServers(provider, configurationSection, options));

    internal static void SetServers(
        IServiceProvider provider, IConfigurationSection section, CoordClientOptions options)
    {
        CoordClientSettings.Read(
            section, options, provider.GetService<IConfiguration>(), "ProviderType", "ConnectionName", "ServiceKey");
        string? name = section["ConnectionName"] ?? section["ServiceKey"];
        options.ConnectionString = section["ConnectionString"]
            ?? (name is null ? null : provider.GetRequiredService<IConfiguration>().GetConnectionString(name))
            ?? throw new InvalidOperationException(
                $"{section.Path} has the provider Coord, but names no servers: set {section.Path}:ConnectionString to "
                + $"host:port,host:port, or {section.Path}:ConnectionName to the name of a connection string.");
    }
}

/// <summary>
/// Like <see cref="CoordClusteringProvider"/>, for <c>Orleans:GrainDirectory:NAME:ProviderType=Coord</c>.
/// </summary>
internal sealed class CoordGrainDirectoryProvider : IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.AddCoordGrainDirectory(
            ConfiguredName.Of(name, GrainDirectory.GrainDirectoryAttribute.DEFAULT_GRAIN_DIRECTORY),
            (provider, options) => CoordClusteringProvider.SetServers(provider, configurationSection, options));
}

/// <summary>
/// Like <see cref="CoordClusteringProvider"/>, for <c>Orleans:GrainStorage:NAME:ProviderType=Coord</c>.
/// </summary>
internal sealed class CoordGrainStorageProvider : IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.AddCoordGrainStorage(
            ConfiguredName.Of(name, ProviderConstants.DEFAULT_STORAGE_PROVIDER_NAME),
            (provider, options) => CoordClusteringProvider.SetServers(provider, configurationSection, options));
}

/// <summary>Like <see cref="CoordClusteringProvider"/>, for <c>Orleans:Reminders:ProviderType=Coord</c>.</summary>
internal sealed class CoordReminderProvider : IProviderBuilder<ISiloBuilder>
{
    public void Configure(ISiloBuilder builder, string? name, IConfigurationSection configurationSection) =>
        builder.UseCoordReminderService(
            (provider, options) => CoordClusteringProvider.SetServers(provider, configurationSection, options));
}

internal static class ConfiguredName
{
    /// <summary>Configurations may write names in any case, but Orleans knows the default name in only one.</summary>
    public static string Of(string? name, string byDefault) =>
        name is null || name.Equals(byDefault, StringComparison.OrdinalIgnoreCase) ? byDefault : name;
}
