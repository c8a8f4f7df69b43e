using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Text.Json;

namespace Orleans.Coord.Clustering;

/// <summary>
/// Compares a state with what a serializer has made of it. It looks at the fields, so it sees what every serializer
/// overlooks, and runs no property that is computed. Collections are compared by their items.
/// </summary>
internal sealed class StateComparer
{
    private const BindingFlags OwnFields =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, (string Name, FieldInfo Field)[]> Fields = new();

    // The pairs that were met before, because a state may have cycles.
    private readonly Dictionary<object, object> _seen = new(ReferenceEqualityComparer.Instance);

    /// <summary>The first member that differs, such as <c>.Items[2].Name</c>; null if there is none.</summary>
    public static string? FindDifference(object? written, object? read) => new StateComparer().Compare(written, read);

    // The fields of the framework's and the serializers' classes are caches, capacities and the like.
    private static bool IsOfLibrary(Type type) => type.IsArray
        || type.Namespace?.Split('.') is ["System" or "Newtonsoft", ..] or ["Orleans", "Runtime", ..]
        || type.Name.StartsWith("<>z__", StringComparison.Ordinal);

    private static bool IsText(Type type) => IsOfLibrary(type) && !type.IsGenericType
        && (!type.IsValueType || type == typeof(JsonElement))
        && type.GetMethod(nameof(ToString), Type.EmptyTypes)?.DeclaringType != typeof(object);

    private static IEnumerable<(string, FieldInfo)> FindFields(Type type) =>
        from field in type.GetFields(OwnFields)
        let name = field.Name.StartsWith('<') ? field.Name[1..field.Name.IndexOf('>', StringComparison.Ordinal)]
            : field.Name
        let marks = field.GetCustomAttributes()
            .Concat(type.GetProperty(name, OwnFields)?.GetCustomAttributes() ?? [])
            .Select(static mark => mark.GetType().Name).ToArray()
        where marks.Contains(nameof(IdAttribute))
            || !marks.Intersect(["NonSerializedAttribute", "JsonIgnoreAttribute", "IgnoreDataMemberAttribute"]).Any()
        select (name, field);

    private static object? ComparerOf(object collection) =>
        (collection.GetType().GetProperty("Comparer") ?? collection.GetType().GetProperty("KeyComparer"))
            ?.GetValue(collection);

    private string? Compare(object? written, object? read)
    {
        if (ReferenceEquals(written, read) || written is Delegate or Pointer)
        {
            return null;
        }

        // A collection expression or a query has a hidden type, and may come back as a list.
        Type? type = written?.GetType();
        bool isHidden = written is IEnumerable && read is IEnumerable && IsOfLibrary(type!) && !type!.IsVisible;
        if (type is null || read is null || (type != read.GetType() && !isHidden))
        {
            return "";
        }

        if (type.IsPrimitive || type.IsEnum || written is string or decimal)
        {
            return written!.Equals(read) ? null : "";
        }

        if (!type.IsValueType)
        {
            if (_seen.TryGetValue(written!, out object? before) && ReferenceEquals(before, read))
            {
                return null;
            }

            _seen[written!] = read;
        }

        return CompareAs(type, written!, read);
    }

    // Compares what one class declares, and then what its base classes do.
    private string? CompareAs(Type type, object written, object read)
    {
        if (IsText(type))
        {
            return written.ToString() == read.ToString() ? null : "";
        }

        if (IsOfLibrary(type) && !type.IsValueType && type.IsAssignableTo(typeof(IEnumerable)))
        {
            return Compare(ComparerOf(written), ComparerOf(read)) is null
                ? CompareItems((IEnumerable)written, (IEnumerable)read)
                : ".Comparer";
        }

        foreach ((string name, FieldInfo field) in Fields.GetOrAdd(type, static of => [.. FindFields(of)]))
        {
            if (Compare(field.GetValue(written), field.GetValue(read)) is { } below)
            {
                return $".{name}{below}";
            }
        }

        return type is { IsValueType: false, BaseType: { } parent } ? CompareAs(parent, written, read) : null;
    }

    private string? CompareItems(IEnumerable written, IEnumerable read)
    {
        if (written is byte[] bytes && read is byte[] readBytes)
        {
            return bytes.AsSpan().SequenceEqual(readBytes) ? null : "";
        }

        // The order of some dictionaries depends on how they have grown.
        if (written is IDictionary map && read is IDictionary readMap && map.Count == readMap.Count
            && map.Keys.Cast<object>().All(readMap.Contains))
        {
            written = map.Keys.Cast<object>().Select(key => map[key]);
            read = map.Keys.Cast<object>().Select(key => readMap[key]);
        }

        object?[] items = [.. written];
        object?[] readItems = [.. read];
        for (int i = 0; i < Math.Min(items.Length, readItems.Length); i++)
        {
            if (Compare(items[i], readItems[i]) is { } below)
            {
                return $"[{i}]{below}";
            }
        }

        return items.Length == readItems.Length ? null : ".Count";
    }
}
