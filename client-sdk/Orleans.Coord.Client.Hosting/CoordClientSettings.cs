using System.Globalization;
using Microsoft.Extensions.Configuration;

namespace Orleans.Coord.Client.Hosting;

/// <summary>
/// Reads a <see cref="CoordClientOptions"/> from a section of the configuration, without reflection. If a name is
/// misspelt or a value cannot be read, it throws with a message that says so.
/// </summary>
internal static class CoordClientSettings
{
    private static readonly Dictionary<string, Action<CoordClientOptions, IConfigurationSection>> Readers =
        new(StringComparer.OrdinalIgnoreCase)
        {
            [nameof(CoordClientOptions.ConnectionString)] = (o, s) => o.ConnectionString = s.Value,
            [nameof(CoordClientOptions.Namespace)] = (o, s) => o.Namespace = s.Value,
            [nameof(CoordClientOptions.SessionTimeout)] = (o, s) => o.SessionTimeout = Time(s),
            [nameof(CoordClientOptions.DisconnectGrace)] = (o, s) => o.DisconnectGrace = Time(s),
            [nameof(CoordClientOptions.ConnectTimeout)] = (o, s) => o.ConnectTimeout = Time(s),
            [nameof(CoordClientOptions.AttemptTimeout)] = (o, s) => o.AttemptTimeout = Time(s),
            [nameof(CoordClientOptions.OperationTimeout)] = (o, s) => o.OperationTimeout = Time(s),
            [nameof(CoordClientOptions.ReconnectDelay)] = (o, s) => o.ReconnectDelay = Time(s),
            [nameof(CoordClientOptions.MaxReconnectDelay)] = (o, s) => o.MaxReconnectDelay = Time(s),
            [nameof(CoordClientOptions.CloseTimeout)] = (o, s) => o.CloseTimeout = Time(s),
            [nameof(CoordClientOptions.ShuffleServers)] = (o, s) => o.ShuffleServers = Truth(s),
            [nameof(CoordClientOptions.AllowReadOnly)] = (o, s) => o.AllowReadOnly = Truth(s),
            [nameof(CoordClientOptions.MaxPendingRequests)] = (o, s) => o.MaxPendingRequests = Number(s),
            [nameof(CoordClientOptions.MaxRequestBytes)] = (o, s) => o.MaxRequestBytes = Number(s),
            [nameof(CoordClientOptions.MaxReplyBytes)] = (o, s) => o.MaxReplyBytes = Number(s),
            [nameof(CoordClientOptions.WatchBufferCapacity)] = (o, s) => o.WatchBufferCapacity = Number(s),
            [nameof(CoordClientOptions.DefaultAcl)] = (o, s) => o.DefaultAcl = Entries(s),
            [nameof(CoordClientOptions.Tls)] = static (_, _) => { },
            ["KerberosService"] = (o, s) => o.Auth.Add(CoordAuth.Kerberos(
                string.IsNullOrWhiteSpace(s.Value) ? throw Bad(s, "a service's name such as zookeeper") : s.Value)),
            // The host reads this one itself, because it may change at run time.
            ["Standby"] = static (_, _) => { },
            ["User"] = static (_, _) => { },
            ["Password"] = static (_, _) => { },
        };

    /// <summary>Whether the client has a setting of this name.</summary>
    public static bool Has(string name) => Readers.ContainsKey(name);

    /// <summary>Sets what the section contains, and leaves the rest.</summary>
    /// <param name="section">The section.</param>
    /// <param name="options">Receive the settings.</param>
    /// <param name="whole">The application's configuration, whose sources override each other in their order.</param>
    /// <param name="ofOthers">Names in the section that somebody else reads.</param>
    /// <exception cref="InvalidOperationException">A setting is unknown or cannot be read.</exception>
    public static void Read(
        IConfiguration section, CoordClientOptions options, IConfiguration? whole = null, params string[] ofOthers)
    {
        foreach (IConfigurationSection setting in section.GetChildren()
            .ExceptBy(ofOthers, static child => child.Key, StringComparer.OrdinalIgnoreCase))
        {
            if (!Readers.TryGetValue(setting.Key, out Action<CoordClientOptions, IConfigurationSection>? read))
            {
                throw new InvalidOperationException(
                    $"'{setting.Path}' is not a setting of the client. It has {string.Join(", ", Readers.Keys)}.");
            }

            read(options, setting);
        }

        if (section.GetSection(nameof(options.Tls)) is var tls && tls.Exists())
        {
            options.Tls = CoordTlsSettings.Read(tls, (whole as IConfigurationRoot)?.Providers ?? []);
            // Whoever writes Tls=false has chosen plain text.
            options.AllowPlainPassword = options.Tls is null;
        }

        string? user = section["User"];
        string? password = section["Password"];
        if (user is null != password is null)
        {
            throw new InvalidOperationException("'User' and 'Password' go together: set both or none.");
        }

        if (user is not null)
        {
            options.Auth.Add(CoordAuth.Digest(user, password!));
        }
    }

    private static IReadOnlyList<Acl> Entries(IConfigurationSection setting)
    {
        try
        {
            return AclText.ParseAll([setting.Value ?? ""]) is [_, ..] entries
                ? entries
                : throw Bad(setting, "one text with entries such as x509:CN=shop:cdrwa, separated by commas");
        }
        catch (FormatException e)
        {
            throw new InvalidOperationException($"'{setting.Path}' cannot be read: {e.Message}", e);
        }
    }

    private static TimeSpan Time(IConfigurationSection setting) =>
        Durations.Parse(setting.Value) ?? throw Bad(setting, $"a duration with a unit, such as {Durations.Forms}");

    private static int Number(IConfigurationSection setting) =>
        int.TryParse(setting.Value, NumberStyles.Integer, CultureInfo.InvariantCulture, out int number)
            ? number
            : throw Bad(setting, "a whole number");

    public static bool Truth(IConfigurationSection setting) =>
        bool.TryParse(setting.Value, out bool truth) ? truth : throw Bad(setting, "true or false");

    private static InvalidOperationException Bad(IConfigurationSection setting, string expected) =>
        new($"'{setting.Path}' is '{setting.Value}'; it must be {expected}.");
}
