using System.Reflection;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Newtonsoft.Json.Serialization;
using Orleans.Serialization.TypeSystem;

namespace Orleans.Coord.Clustering;

/// <summary>
/// Orleans' JSON names the class of each object in <c>$type</c>, and cannot be read once such a class is renamed or
/// moved. This replaces those names, wherever the state's declaration leaves no doubt about the class.
/// </summary>
internal sealed partial class RenamedTypes(Type state)
{
    private const string TypeName = "$type";

    private readonly DefaultContractResolver _contracts = new();

    /// <summary>The JSON with today's classes.</summary>
    /// <exception cref="InvalidOperationException">An object might be of several classes.</exception>
    public BinaryData Mend(ReadOnlyMemory<byte> json)
    {
        JsonNode? root = JsonNode.Parse(json.Span);
        Mend(root, state);
        return new(root?.ToJsonString() ?? "");
    }

    /// <summary>
    /// Refuses a binary copy that names a class which is gone. Orleans would read such an object as its base class, and
    /// drop its other members.
    /// </summary>
    public static void CheckCopy(ReadOnlySpan<byte> json, byte[] copy, TypeConverter types)
    {
        string? gone = StoredTypes().Matches(Encoding.UTF8.GetString(json))
            .Select(static match => match.Groups[1].Value.Replace(", ", ",", StringComparison.Ordinal)).Distinct()
            .FirstOrDefault(
                name => copy.AsSpan().IndexOf(Encoding.UTF8.GetBytes(name)) >= 0 && !types.TryParse(name, out _));
        if (gone is not null)
        {
            throw new InvalidOperationException(
                $"The stored state has an object of the class '{gone}', which does not exist any more. Give the class "
                + "that name again, and an [Alias]. It can be renamed or moved once the state is written with that.");
        }
    }

    [GeneratedRegex(@"""\$type"":\s*""([^""]+)""")]
    private static partial Regex StoredTypes();

    private static string SimpleNameOf(string stored) => stored.Split(',')[0].Split('.', '+')[^1];

    private void Mend(JsonNode? node, Type declared)
    {
        if (node is not JsonObject value)
        {
            MendItems(node as JsonArray, _contracts.ResolveContract(declared));
            return;
        }

        JsonContract contract = _contracts.ResolveContract(Retype(value, declared));
        MendItems(value["$values"] as JsonArray, contract);
        foreach ((string name, JsonNode? member) in value.Where(static pair => pair.Key is not ("$values" or TypeName)))
        {
            Type? type = (contract as JsonDictionaryContract)?.DictionaryValueType
                ?? (contract as JsonObjectContract)?.Properties.GetClosestMatchProperty(name)?.PropertyType;
            if (type is not null)
            {
                Mend(member, type);
            }
        }
    }

    private void MendItems(JsonArray? items, JsonContract contract)
    {
        foreach (JsonNode? item in items ?? [])
        {
            Mend(item, (contract as JsonArrayContract)?.CollectionItemType ?? typeof(object));
        }
    }

    // Returns the object's class.
    private Type Retype(JsonObject value, Type declared)
    {
        declared = Nullable.GetUnderlyingType(declared) ?? declared;
        if (value[TypeName]?.GetValue<string>() is not { } stored)
        {
            return declared;
        }

        if (Type.GetType(stored, throwOnError: false) is { } known && known.IsAssignableTo(declared))
        {
            return known;
        }

        Type found = _contracts.ResolveContract(declared) is JsonArrayContract or JsonDictionaryContract
            ? declared
            : Find(stored, declared);
        if (MayLoseMembers(value, stored, declared, found))
        {
            throw new InvalidOperationException(
                $"The stored state has an object of the class '{stored}', which this silo does not have. As "
                + $"{found.Name} it would lose members. Run the version that has the class. If it was renamed, edit "
                + $"{TypeName} in the state's znode.");
        }

        if (found == declared)
        {
            value.Remove(TypeName);
        }
        else
        {
            value[TypeName] = $"{found.FullName}, {found.Assembly.GetName().Name}";
        }

        return found;
    }

    // The only class that fits need not be the renamed one. The object may be of a subclass that a newer version has.
    private bool MayLoseMembers(JsonObject value, string stored, Type declared, Type found) =>
        declared != state && !declared.IsSealed && found.Name != SimpleNameOf(stored)
        && _contracts.ResolveContract(found) is JsonObjectContract contract
        && value.Any(one => one.Key is not ['$', ..] && contract.Properties.GetClosestMatchProperty(one.Key) is null);

    // A class that has only moved is known by its name. A renamed one is known if no other class fits its place.
    private Type Find(string stored, Type declared)
    {
        Assembly[] own = declared == typeof(object) ? [state.Assembly] : [state.Assembly, declared.Assembly];
        Type[] fitting = declared.IsSealed ? [declared] :
        [
            .. own.SelectMany(static assembly => assembly.GetTypes()).Append(declared).Distinct()
                .Where(type => !type.IsAbstract && type.IsAssignableTo(declared)),
        ];
        return Array.FindAll(fitting, type => fitting.Length == 1 || type.Name == SimpleNameOf(stored)) is [var only]
            ? only
            : throw new InvalidOperationException(
                $"The stored state has an object of the class '{stored}', which does not exist any more. Several "
                + $"classes could take its place as {declared.Name}. Give the right one that name again, or edit "
                + $"{TypeName} in the state's znode.");
    }
}
