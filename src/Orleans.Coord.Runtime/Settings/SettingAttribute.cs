using System.Globalization;
using System.Reflection;

namespace Orleans.Coord.Runtime;

/// <summary>
/// Declares a setting once: its description for the operator, and the values that it accepts. Binding, checks and
/// <c>docs/reference/settings.md</c> all use it.
/// </summary>
/// <param name="meaning">What the setting does, in Markdown, without the last full stop.</param>
[AttributeUsage(AttributeTargets.Property)]
internal sealed class SettingAttribute(string meaning) : Attribute
{
    /// <summary>What the setting does.</summary>
    public string Meaning { get; } = meaning;

    /// <summary>The smallest number that it accepts.</summary>
    public long Min { get; init; } = long.MinValue;

    /// <summary>The largest number that it accepts.</summary>
    public long Max { get; init; } = long.MaxValue;

    /// <summary>The unit of a number: <c>ms</c> or <c>bytes</c>; null for a count, a port or a word.</summary>
    public string? Unit { get; init; }

    /// <summary>The words that it accepts, in upper or lower case; null for any text.</summary>
    public string[]? OneOf { get; init; }

    /// <summary>ZooKeeper's name for it; null if ZooKeeper has no such setting.</summary>
    public string? ZooKeeper { get; init; }

    /// <summary>The ways to run in which it has an effect. The others refuse it.</summary>
    public Ways Ways { get; init; } = Ways.All;

    /// <summary>Why a value is refused; null if it is accepted.</summary>
    public string? Refuse(object? value)
    {
        if (value is int or long)
        {
            long number = Convert.ToInt64(value, CultureInfo.InvariantCulture);
            return number >= Min && number <= Max ? null : Bounds;
        }

        return OneOf is null || OneOf.Contains(value as string, StringComparer.OrdinalIgnoreCase)
            ? null
            : string.Join(", ", OneOf.Where(word => word.Length > 0).SkipLast(1)) + " or " + OneOf[^1];
    }

    private string Bounds => Max == long.MaxValue ? $"a number of at least {Min}" : $"a number from {Min} to {Max}";
}

/// <summary>One setting: its place in the file, its default and its declaration.</summary>
/// <param name="Path">Its name below section <c>Coord</c>, for instance <c>ClientTls:Port</c> for one in a
/// group.</param>
/// <param name="Property">The property that holds it.</param>
/// <param name="Declared">Its declaration.</param>
internal sealed record Setting(string Path, PropertyInfo Property, SettingAttribute Declared)
{
    /// <summary>All settings, in the order of their declarations. Settings of a group follow each other.</summary>
    public static IReadOnlyList<Setting> All { get; } = [.. Of(typeof(CoordSettings), "")];

    /// <summary>The setting with this path.</summary>
    public static Setting Named(string path) => All.First(setting => setting.Path == path);

    /// <summary>Its value in <paramref name="settings"/>.</summary>
    public object? In(CoordSettings settings)
    {
        object owner = settings;
        string[] parts = Path.Split(':');
        foreach (string group in parts.AsSpan(0, parts.Length - 1))
        {
            owner = owner.GetType().GetProperty(group)!.GetValue(owner)!;
        }

        return Property.GetValue(owner);
    }

    /// <summary>Whether the operator has chosen something other than the default.</summary>
    public bool IsChanged(CoordSettings settings) => !Equals(In(settings), In(new CoordSettings()))
        && In(settings) is not Dictionary<string, string> { Count: 0 };

    /// <summary>Whether a property holds a group of settings.</summary>
    public static bool IsGroup(PropertyInfo property) =>
        property.PropertyType.IsClass && property.PropertyType != typeof(string)
        && property.PropertyType != typeof(Dictionary<string, string>);

    private static IEnumerable<Setting> Of(Type type, string prefix) => type
        .GetProperties(BindingFlags.Public | BindingFlags.Instance)
        .SelectMany(property => IsGroup(property)
            ? Of(property.PropertyType, prefix + property.Name + ":")
            : [new Setting(prefix + property.Name, property, property.GetCustomAttribute<SettingAttribute>()
                ?? throw new InvalidOperationException($"Setting {property.Name} is not declared."))]);
}
