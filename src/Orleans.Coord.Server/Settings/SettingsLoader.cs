using System.Reflection;
using Microsoft.Extensions.Configuration;

namespace Orleans.Coord.Server;

/// <summary>Reads the settings: file, then environment, then flags. Later ones override earlier ones.</summary>
internal static class SettingsLoader
{
    /// <summary>Builds the configuration.</summary>
    /// <param name="configFile">The file given by --config, or null for appsettings.json here or by the
    /// program.</param>
    /// <param name="overrides">Pairs <c>Section:Key</c> and value from the command line.</param>
    /// <exception cref="StartupException">The file is missing or not JSON, or a setting lacks its section.</exception>
    public static IConfigurationRoot Load(string? configFile, IEnumerable<KeyValuePair<string, string?>> overrides)
    {
        string? file = configFile is null ? DefaultFile() : Path.GetFullPath(configFile);
        var builder = new ConfigurationBuilder();
        try
        {
            if (file is not null)
            {
                builder.AddJsonFile(file, optional: false, reloadOnChange: false);
            }

            // If a setting is given twice, the last one counts.
            IConfigurationRoot all = builder.AddEnvironmentVariables().AddInMemoryCollection(
                overrides.Reverse().DistinctBy(pair => pair.Key, StringComparer.OrdinalIgnoreCase)).Build();

            // The environment, and a file that was only found, may have other programs' settings with the same names.
            RefuseOutsideSection(all.Providers.Last());
            if (configFile is not null)
            {
                RefuseOutsideSection(all.Providers.First());
            }

            return all;
        }
        catch (FileNotFoundException)
        {
            throw new StartupException($"The settings file {file} does not exist; give its path after --config.");
        }
        catch (InvalidDataException e)
        {
            string why = e.InnerException?.Message ?? e.Message;
            throw new StartupException($"The settings file {file} is not valid JSON: {why}", e);
        }
    }

    /// <summary>Binds section <c>Coord</c>.</summary>
    /// <exception cref="StartupException">A setting is unknown, has the wrong type, or is out of range.</exception>
    public static CoordSettings Bind(IConfiguration configuration)
    {
        var settings = new CoordSettings();
        IConfigurationSection section = configuration.GetSection("Coord");
        Bind(section, settings);
        settings.Validate();
        MemoryDefaults.Apply(settings, name => section[name] is not null);
        return settings;
    }

    /// <summary>Binds settings that a program gives by name. If one is given twice, the last one counts.</summary>
    /// <exception cref="StartupException">A setting is unknown, has the wrong type, or is out of range.</exception>
    public static CoordSettings Bind(IEnumerable<KeyValuePair<string, string?>> named) =>
        Bind(new ConfigurationBuilder().AddInMemoryCollection(named.Reverse()
            .DistinctBy(pair => pair.Key, StringComparer.OrdinalIgnoreCase)
            .Select(pair => KeyValuePair.Create("Coord:" + pair.Key, pair.Value))).Build());

    internal static void Bind(IConfigurationSection section, object settings)
    {
        PropertyInfo[] properties = settings.GetType().GetProperties(BindingFlags.Public | BindingFlags.Instance);
        RefuseUnknown(section, [.. properties.Select(p => p.Name)]);
        foreach (PropertyInfo property in properties)
        {
            IConfigurationSection own = section.GetSection(property.Name);
            RequireShape(own, hasParts: property.PropertyType.IsClass && property.PropertyType != typeof(string));
            if (property.GetValue(settings) is Dictionary<string, string> pairs)
            {
                foreach (IConfigurationSection pair in own.GetChildren())
                {
                    RequireShape(pair, hasParts: false);
                    pairs[pair.Key] = pair.Value ?? "";
                }
            }
            else if (Setting.IsGroup(property))
            {
                Bind(own, property.GetValue(settings)!);
            }
            else if (own.Value is { } text)
            {
                property.SetValue(settings, Parse(property, own.Path, text));
            }
        }
    }

    // A value of the wrong shape would be ignored. The messages do not show it, because it may be a secret.
    private static void RequireShape(IConfigurationSection setting, bool hasParts)
    {
        if (hasParts ? !string.IsNullOrEmpty(setting.Value) : setting.GetChildren().Any())
        {
            throw new StartupException(hasParts
                ? $"Setting {setting.Path} is a group, and takes no value. Set its parts, as {setting.Path}:NAME. "
                    + "`coord settings` lists them."
                : $"Setting {setting.Path} takes one value, not an array or an object. Write a list as one text with "
                    + "commas, such as \"a,b\".");
        }
    }

    private static void RefuseOutsideSection(IConfigurationProvider source)
    {
        const BindingFlags AnyCase = BindingFlags.Public | BindingFlags.Instance | BindingFlags.IgnoreCase;
        foreach (string name in source.GetChildKeys([], parentPath: null))
        {
            if (typeof(CoordSettings).GetProperty(name, AnyCase) is not null)
            {
                throw new StartupException(
                    $"Setting {name} is outside the section Coord, so it would be ignored. Write Coord:{name}, or in a "
                    + "file, move it into \"Coord\": { … }.");
            }
        }
    }

    private static object Parse(PropertyInfo property, string path, string text)
    {
        Type type = property.PropertyType;
        if (type == typeof(string))
        {
            return text;
        }

        if (type == typeof(bool) && bool.TryParse(text, out bool flag))
        {
            return flag;
        }

        if (type == typeof(int) && int.TryParse(text, out int number))
        {
            return number;
        }

        if (type == typeof(long) && long.TryParse(text, out long large))
        {
            return large;
        }

        string wanted = type == typeof(bool) ? "true or false" : "a whole number";
        throw new StartupException($"Setting {path} is '{text}'; it must be {wanted}.");
    }

    // The names that share the most pairs of letters.
    private static IEnumerable<string> Nearest(string name, IEnumerable<string> known)
    {
        static IEnumerable<(char, char)> Pairs(string text) => text.Zip(text[1..]);

        return known.OrderByDescending(
            one => Pairs(one.ToUpperInvariant()).Intersect(Pairs(name.ToUpperInvariant())).Count()).Take(3);
    }

    // A misspelt setting that is silently ignored costs its operator a night.
    private static void RefuseUnknown(IConfigurationSection section, string[] known)
    {
        foreach (IConfigurationSection child in section.GetChildren())
        {
            if (!known.Contains(child.Key, StringComparer.OrdinalIgnoreCase))
            {
                throw new StartupException(
                    $"Setting {child.Path} is unknown. `coord settings` lists all settings. The most similar are "
                    + $"{string.Join(", ", Nearest(child.Key, known))}.");
            }
        }
    }

    private static string? DefaultFile()
    {
        const string Name = "appsettings.json";
        string[] places = [Path.GetFullPath(Name), Path.Combine(AppContext.BaseDirectory, Name)];
        return places.FirstOrDefault(File.Exists);
    }
}
