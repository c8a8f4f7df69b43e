using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Microsoft.Extensions.Configuration;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server;

/// <summary>
/// The settings of a JSON file. Unlike .NET's own provider it takes the file however it was saved, and remembers the
/// line of each setting for messages.
/// </summary>
internal sealed partial class SettingsFile(string path) : ConfigurationProvider, IConfigurationSource
{
    private readonly Dictionary<string, int> _lines = new(StringComparer.OrdinalIgnoreCase);
    private byte[] _json = [];

    /// <summary>The file and the line of a setting or a section, for a message.</summary>
    public string PlaceOf(string name) => _lines.TryGetValue(name, out int line) ? $"{path}, line {line}" : path;

    /// <inheritdoc/>
    public IConfigurationProvider Build(IConfigurationBuilder builder) => this;

    /// <inheritdoc/>
    /// <exception cref="InputException">The file cannot be read, or is not a JSON object.</exception>
    public override void Load()
    {
        string text = InputText.ReadAll(path);
        _json = Encoding.UTF8.GetBytes(text);
        _lines.Clear();
        Data.Clear();
        var reader = new Utf8JsonReader(
            _json, new JsonReaderOptions { CommentHandling = JsonCommentHandling.Skip, AllowTrailingCommas = true });
        try
        {
            if (string.IsNullOrWhiteSpace(text) || !reader.Read() || reader.TokenType != JsonTokenType.StartObject)
            {
                throw new InputException(path, 0, "it has no JSON object. Write { \"Coord\": { … } }.");
            }

            ReadValue(ref reader, "");
            // Throws if anything follows the object.
            reader.Read();
        }
        catch (JsonException) when (!text.Contains('{', StringComparison.Ordinal) && ZooKeeperLine().IsMatch(text))
        {
            throw new InputException(
                path, 0,
                $"this looks like ZooKeeper's zoo.cfg, but settings are JSON. `coord settings --from {path}` "
                + "converts it.");
        }
        catch (JsonException e)
        {
            throw new InputException(path, (e.LineNumber ?? 0) + 1, InputJson.Explain(e));
        }
        catch (InvalidOperationException e)
        {
            throw new InputException(path, LineOf(reader), e.Message);
        }
    }

    [GeneratedRegex(@"^\s*(tickTime|dataDir|clientPort|initLimit|server\.\d+)\s*[=:]", RegexOptions.Multiline)]
    private static partial Regex ZooKeeperLine();

    private void ReadValue(ref Utf8JsonReader reader, string name)
    {
        if (reader.TokenType is not (JsonTokenType.StartObject or JsonTokenType.StartArray))
        {
            Add(name, reader.TokenType switch
            {
                JsonTokenType.String => reader.GetString(),
                JsonTokenType.Null => null,
                _ => Encoding.UTF8.GetString(reader.ValueSpan),
            }, LineOf(reader));
            return;
        }

        int count = 0;
        for (; reader.Read() && reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray); count++)
        {
            bool isNamed = reader.TokenType == JsonTokenType.PropertyName;
            string key = isNamed ? reader.GetString()! : $"{count}";
            string child = name.Length == 0 ? SettingNames.Normalize(key) : $"{name}:{key}";
            _lines.TryAdd(child, LineOf(reader));
            if (isNamed)
            {
                reader.Read();
            }

            ReadValue(ref reader, child);
        }

        if (count == 0 && name.Length > 0)
        {
            Data.TryAdd(name, reader.TokenType == JsonTokenType.EndArray ? "" : null);
        }
    }

    private void Add(string name, string? value, int line)
    {
        if (!Data.TryAdd(name, value))
        {
            throw new InputException(path, line, $"{name} is set in line {_lines[name]} already. Keep only one.");
        }
    }

    private int LineOf(in Utf8JsonReader reader) => _json.AsSpan(0, (int)reader.TokenStartIndex).Count((byte)'\n') + 1;
}
