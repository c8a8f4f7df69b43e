using Microsoft.Extensions.Configuration;

namespace Orleans.Coord.Client.Hosting;

/// <summary>Says that the application's silo reads the section <c>Coord</c>, as a client may do too.</summary>
/// <param name="names">The names of the silo's settings.</param>
internal sealed class SiloSettingNames(IEnumerable<string> names)
{
    /// <summary>The section's name.</summary>
    public const string Section = "Coord";

    /// <summary>The names that a client skips in its section, because they are the silo's.</summary>
    public string[] In(IConfiguration section) =>
        Section.Equals((section as IConfigurationSection)?.Path, StringComparison.OrdinalIgnoreCase)
            ? [.. names.Where(static name => !CoordClientSettings.Has(name))]
            : [];
}
