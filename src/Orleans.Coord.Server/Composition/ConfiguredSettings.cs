using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Orleans.Coord.Client;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Server.Composition;

/// <summary>
/// The section <c>Coord</c> of an application's configuration. Our messages name settings by that section, so they must
/// count there. But the silo shares it: with a client, and with whatever the application binds to our options itself.
/// </summary>
internal static class ConfiguredSettings
{
    // These say who the silo is, and which ports it opens. That is for the call's own options to say, because the
    // configuration may be shared with the program.
    private static readonly string[] _ofCall =
    [
        nameof(CoordSettings.Cluster), nameof(CoordSettings.Members), nameof(CoordSettings.MemberAddress),
        nameof(CoordSettings.ReplicaId), nameof(CoordSettings.Join), nameof(CoordSettings.DataDirectory),
        nameof(CoordSettings.EnsembleKey), nameof(CoordSettings.EnsembleKeyFile), nameof(CoordSettings.Storage),
        nameof(CoordSettings.ClientPort), nameof(CoordSettings.ClientAddress), nameof(CoordSettings.AdminPort),
    ];

    // A silo without a port for clients refuses these.
    private static readonly string[] _ofPort =
    [
        nameof(CoordSettings.ClientTls), nameof(CoordSettings.FourLetterWords),
        nameof(CoordSettings.MaxConnectsPerSecond),
    ];

    // These say which servers a client has, and who it is there. So they are not meant for the client of our silo.
    private static readonly string[] _ofOtherClient =
    [
        nameof(CoordClientOptions.ConnectionString), nameof(CoordClientOptions.Namespace),
        nameof(CoordClientOptions.Tls), "KerberosService", "User", "Password", nameof(CoordClientOptions.DefaultAcl),
    ];

    /// <summary>Lets the application's clients skip the silo's names in the section.</summary>
    public static void ShareWithClients(IServiceCollection services) =>
        services.TryAddSingleton(static _ => new SiloSettingNames(NamesIn(Ways.All)));

    /// <summary>Adds the section's settings to those that the code has given by name. The code's win.</summary>
    /// <param name="settings">The code's.</param>
    /// <param name="configuration">The application's; null for none.</param>
    /// <param name="way">Settings without an effect in this way may be for the program, and are skipped.</param>
    /// <param name="clientPort">The option of that name.</param>
    /// <returns>The section's entries that neither the silo nor a client reads.</returns>
    public static IConfigurationSection[] AddTo(
        IDictionary<string, string?> settings, IConfiguration? configuration, Ways way, int? clientPort = null)
    {
        IConfigurationSection? section = configuration?.GetSection(SiloSettingNames.Section);
        HashSet<string> known = NamesIn(way);
        known.ExceptWith(_ofCall);
        if (clientPort is null && CoordServerOptions.ValueOf(settings, nameof(CoordSettings.ClientPort)) is null)
        {
            known.ExceptWith(_ofPort);
        }

        if (section?[nameof(CoordClientOptions.ConnectionString)] is not null)
        {
            known.RemoveWhere(CoordClientSettings.Has);
        }

        foreach ((string name, string? value) in section?.AsEnumerable(makePathsRelative: true) ?? [])
        {
            if (value is not null && known.Contains(name.Split(':')[0]))
            {
                settings.TryAdd(name, value);
            }
        }

        return
        [
            .. (section?.GetChildren() ?? []).Where(
                entry => !known.Contains(entry.Key) && !CoordClientSettings.Has(entry.Key)),
        ];
    }

    /// <summary>Sets the time-outs and limits that the section has for the client of our silo.</summary>
    /// <exception cref="InvalidOperationException">A value cannot be read.</exception>
    public static void ReadClient(IConfiguration configuration, CoordClientOptions options)
    {
        HashSet<string> skipped = NamesIn(Ways.All);
        skipped.UnionWith(_ofOtherClient);
        IConfigurationSection section = configuration.GetSection(SiloSettingNames.Section);
        IConfiguration own = new ConfigurationBuilder().AddInMemoryCollection(section.GetChildren()
            .Where(setting => CoordClientSettings.Has(setting.Key) && !skipped.Contains(setting.Key))
            .Select(static setting => KeyValuePair.Create(setting.Path, setting.Value))).Build();
        CoordClientSettings.Read(own.GetSection(SiloSettingNames.Section), options);
    }

    private static HashSet<string> NamesIn(Ways ways) => Setting.All.Where(setting => setting.Declared.Ways.IsIn(ways))
        .Select(static setting => setting.Path.Split(':')[0]).ToHashSet(StringComparer.OrdinalIgnoreCase);
}
