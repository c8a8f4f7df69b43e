using System.Text.Json;

namespace Orleans.Coord.Cli;

/// <summary>
/// One line of a dump: a JSON object whose keys may have any letter case. An unknown key is refused, because a znode
/// would lose what that key says. Whatever is wrong with a line is a <see cref="FormatException"/> with the cause.
/// </summary>
internal sealed class DumpLine
{
    private static readonly JsonDocumentOptions _lenient = new()
    {
        AllowTrailingCommas = true,
        CommentHandling = JsonCommentHandling.Skip,
    };

    private readonly string[] _keys;
    private readonly JsonElement[] _values;

    /// <summary>Reads a line that may have these keys.</summary>
    public DumpLine(string line, string[] keys)
    {
        (_keys, _values) = (keys, new JsonElement[keys.Length]);
        foreach (JsonProperty property in Parse(line).EnumerateObject())
        {
            string name = Unescaped(() => property.Name);
            int index = Array.FindIndex(keys, key => key.Equals(name, StringComparison.OrdinalIgnoreCase));
            _values[index >= 0 ? index : throw Unknown(name)] = _values[index].ValueKind == JsonValueKind.Undefined
                ? property.Value
                : throw new FormatException($"the key \"{name}\" is there twice.");
        }
    }

    /// <summary>A text; null if the key is missing or null.</summary>
    public string? Text(string key) => Get(key, JsonValueKind.String, "text in double quotes") is { } value
        ? Unescaped(value.GetString)
        : null;

    /// <summary>A number that is not negative; null if the key is missing or null.</summary>
    public long? Number(string key) => Get(key, JsonValueKind.Number, "a number") is not { } value ? null
        : value.TryGetInt64(out long number) && number >= 0 ? number
        : throw new FormatException($"\"{key}\" must be a whole number.");

    /// <summary>An array of texts; null if the key is missing or null.</summary>
    public string[]? Texts(string key) => Get(key, JsonValueKind.Array, "an array of texts") is { } array
        ? [.. array.EnumerateArray().Select(item => item.ValueKind == JsonValueKind.String
            ? Unescaped(item.GetString)
            : throw new FormatException($"\"{key}\" must be an array of texts."))]
        : null;

    /// <summary>A path as the server spells it; null if the key is missing or null.</summary>
    public string? Path(string key) => Text(key) switch
    {
        null => null,
        "" => "/",
        var path when ZnodePath.IsValid(System.Text.Encoding.UTF8.GetBytes(path)) => path,
        var path => throw new FormatException(
            $"\"{path}\" is not a valid path. It must begin with a slash and not end with one, and must have no empty "
            + "name, no . or .., and no control character."),
    };

    private static JsonElement Parse(string line)
    {
        try
        {
            return JsonElement.Parse(line, _lenient) is { ValueKind: JsonValueKind.Object } json
                ? json
                : throw new FormatException("this is not a JSON object.");
        }
        catch (JsonException e)
        {
            throw new FormatException(line.Trim() is "{" or "["
                ? "each znode must be one JSON object on one line. `jq -c` undoes an indentation."
                : InputJson.Explain(e));
        }
    }

    private static string Unescaped(Func<string?> read)
    {
        try
        {
            return read()!;
        }
        catch (InvalidOperationException)
        {
            throw new FormatException("a \\u escape is only half of a character. Write such data as \"dataBase64\".");
        }
    }

    private FormatException Unknown(string name) =>
        new($"the key \"{name}\" is unknown. This line can have {string.Join(", ", _keys)}.");

    private JsonElement? Get(string key, JsonValueKind kind, string wanted)
    {
        JsonElement value = _values[Array.IndexOf(_keys, key)];
        return value.ValueKind == kind ? value
            : value.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null ? null
            : throw new FormatException($"\"{key}\" must be {wanted}.");
    }
}
