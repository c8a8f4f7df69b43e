using System.Reflection;
using Microsoft.Extensions.Configuration;

namespace Orleans.Coord.Runtime;

/// <summary>Reads the settings: file, then environment, then flags. Later ones override earlier ones.</summary>
internal static class SettingsLoader
{
    /// <summary>Builds the configuration.</summary>
    /// <param name="configFile">The file given by --config, or null for appsettings.json here or by the
    /// program.</param>
    /// <param name="overrides">Pairs <c>Section:Key</c> and value from the command line.</param>
    /// <param name="warn">Receives a sentence for each setting that is ignored; by default standard error does.</param>
    /// <exception cref="StartupException">The file is missing or not JSON, or a setting lacks its section.</exception>
    public static IConfigurationRoot Load(
        string? configFile, IEnumerable<KeyValuePair<string, string?>> overrides, Action<string>? warn = null)
    {
        warn ??= static sentence => Console.Error.WriteLine("coord: warning: " + sentence);
        // If a setting is given twice, the last one counts.
        var options = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        foreach ((string name, string? value) in overrides)
        {
            options[SettingNames.Normalize(name)] = value;
        }

        SettingNames.CheckOptions(options.Keys);
        SettingNames.CheckEnvironment(Environment.GetEnvironmentVariables().Keys.Cast<string>(), warn);
        var builder = new ConfigurationBuilder();
        SettingsFile? file = (configFile ?? DefaultFile()) is { } path ? new SettingsFile(path) : null;
        if (file is not null)
        {
            builder.Add(file);
        }

        try
        {
            IConfigurationRoot all = builder.AddEnvironmentVariables().AddInMemoryCollection(options).Build();
            if (file is not null)
            {
                SettingNames.CheckFile(file, isNamed: configFile is not null, warn);
            }

            SaslUserNames.Check(overrides.Select(static pair => SettingNames.Normalize(pair.Key)), file);
            return WithPlace(all, () =>
            {
                SettingNames.CheckLogging(all, warn);
                return all;
            });
        }
        catch (InputException e)
        {
            throw new StartupException($"The settings cannot be read from {e.Message}", e);
        }
    }

    /// <summary>Binds section <c>Coord</c>.</summary>
    /// <param name="configuration">Has the section.</param>
    /// <param name="start">A new object with the values that the section overrides; null for the defaults.</param>
    /// <exception cref="StartupException">A setting is unknown, has the wrong type, or is out of range.</exception>
    public static CoordSettings Bind(IConfiguration configuration, CoordSettings? start = null) =>
        WithPlace(configuration, () => BindSection(configuration, start));

    /// <summary>Binds settings that a program gives by name. If one is given twice, the last one counts.</summary>
    /// <param name="named">The settings, without the section's name.</param>
    /// <param name="start">A new object with the values that they override; null for the defaults.</param>
    /// <exception cref="StartupException">A setting is unknown, has the wrong type, or is out of range.</exception>
    public static CoordSettings Bind(IEnumerable<KeyValuePair<string, string?>> named, CoordSettings? start = null)
    {
        KeyValuePair<string, string?>[] lastFirst = [.. named.Reverse()];
        SaslUserNames.Check(lastFirst.Select(static pair => pair.Key));
        IConfigurationBuilder given = new ConfigurationBuilder().AddInMemoryCollection(lastFirst
            .DistinctBy(pair => pair.Key, StringComparer.OrdinalIgnoreCase)
            .Select(pair => KeyValuePair.Create("Coord:" + pair.Key, pair.Value)));
        return Bind(given.Build(), start);
    }

    private static CoordSettings BindSection(IConfiguration configuration, CoordSettings? start)
    {
        IConfigurationSection section = configuration.GetSection("Coord");
        bool isInStore = new CoordSettings { Storage = section["Storage"]?.Trim() ?? "" }.IsInStore;
        CoordSettings settings = start ?? (isInStore ? SettingDefaults.InStore : new());
        if (configuration is IConfigurationRoot root && root.Providers.OfType<SettingsFile>().Any(
            static file => file.TryGet("Coord", out string? value) && !string.IsNullOrEmpty(value)))
        {
            // Only in a file: a variable named COORD is another program's.
            RequireShape(section, hasParts: true);
        }

        Fill(section, settings);
        // The other defaults follow from the memory, so a mistake there must be named before they are computed.
        settings.ValidateMemory();
        CoordSettings fitted = MemoryDefaults.Fit(settings, name => section[name] is not null);
        fitted.Validate();
        return fitted;
    }

    internal static void Fill(IConfigurationSection section, object settings)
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
                Fill(own, property.GetValue(settings)!);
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

    // Each refusal begins with "Setting NAME". If that setting comes from the file, this adds the file's name.
    private static T WithPlace<T>(IConfiguration configuration, Func<T> check)
    {
        try
        {
            return check();
        }
        catch (StartupException e) when (e.Message.Split(' ', 3) is ["Setting", var name, _]
            && (configuration as IConfigurationRoot)?.Providers.LastOrDefault(
                source => source.TryGet(name, out _) || source.GetChildKeys([], name).Any()) is SettingsFile file)
        {
            throw new StartupException($"{file.Name}: {e.Message}", e);
        }
    }

    private static object Parse(PropertyInfo property, string path, string text)
    {
        Type type = property.PropertyType;
        if (type == typeof(string))
        {
            // One spelling for each word, so that no code has to remember that "Need" means "need".
            return property.GetCustomAttribute<SettingAttribute>()?.OneOf?.FirstOrDefault(
                word => word.Equals(text.Trim(), StringComparison.OrdinalIgnoreCase)) ?? text;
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

    // A misspelt setting that is silently ignored costs its operator a night.
    private static void RefuseUnknown(IConfigurationSection section, string[] known)
    {
        foreach (IConfigurationSection child in section.GetChildren())
        {
            if (!known.Contains(child.Key, StringComparer.OrdinalIgnoreCase))
            {
                RemovedSettings.Refuse(child.Path);
                throw new StartupException(
                    $"Setting {child.Path} is unknown. `coord settings` lists all settings. The most similar are "
                    + $"{string.Join(", ", SettingNames.Nearest(child.Key, known))}.");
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
