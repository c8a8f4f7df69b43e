namespace Orleans.Coord.Server;

/// <summary>Setting <c>Coord:Host</c>: what carries messages between replicas.</summary>
internal static class Hosts
{
    /// <summary>A silo of an Orleans cluster.</summary>
    public const string Orleans = "orleans";

    /// <summary>No cluster runtime: one silo, or members over TCP.</summary>
    public const string Standalone = "standalone";

    /// <summary>The host that the settings mean: Orleans, unless they name members by their addresses.</summary>
    /// <exception cref="StartupException">A setting belongs to the other host.</exception>
    public static string Choose(CoordSettings settings)
    {
        bool standalone = settings.Host.Length > 0
            ? settings.Host.Equals(Standalone, StringComparison.OrdinalIgnoreCase)
            : settings.Members.Length > 0;
        string host = standalone ? Standalone : Orleans;
        // A silo that ignored such a setting would serve alone, with data of its own, beside the group that was meant.
        foreach (Setting setting in Setting.All)
        {
            // An ensemble that goes from Members to Cluster keeps its name.
            bool isKept = settings.HasCluster && setting.Path == nameof(settings.EnsembleName);
            if (setting.Declared.Host is { } other && other != host && !isKept && setting.IsChanged(settings))
            {
                throw new StartupException(
                    $"Setting Coord:{setting.Path} belongs to the {other} host, but this silo starts on the {host} "
                    + $"host. Remove the setting, or start with --host {other}.");
            }
        }

        return host;
    }
}
