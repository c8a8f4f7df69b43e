using System.Text;
using System.Text.Json;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Json;

namespace Orleans.Coord.Runtime;

/// <summary>The settings of a JSON file, with errors that name the file.</summary>
internal sealed class SettingsFile(string path) : JsonStreamConfigurationProvider(new()), IConfigurationSource
{
    /// <summary>The file's name, for a message.</summary>
    public string Name => path;

    /// <inheritdoc/>
    public IConfigurationProvider Build(IConfigurationBuilder builder) => this;

    /// <inheritdoc/>
    /// <exception cref="InputException">The file cannot be read, or is not a JSON object.</exception>
    public override void Load()
    {
        // The provider's own reader would replace bytes that are not UTF-8, also in a path or a password.
        string text = InputText.ReadAll(path);
        try
        {
            Load(new MemoryStream(Encoding.UTF8.GetBytes(text)));
            Data = Data.ToDictionary(
                static pair => SettingNames.Normalize(pair.Key), static pair => pair.Value,
                StringComparer.OrdinalIgnoreCase);
        }
        catch (JsonException e)
        {
            throw text.Contains('{', StringComparison.Ordinal)
                ? new InputException(path, (e.LineNumber ?? 0) + 1, InputJson.Explain(e))
                : new InputException(
                    path, 0,
                    "it has no JSON object. Write { \"Coord\": { … } }. If this is ZooKeeper's zoo.cfg, "
                    + $"`coord settings --from {path}` converts it.");
        }
        catch (Exception e) when (e is FormatException or InvalidOperationException or ArgumentException)
        {
            throw new InputException(path, 0, e.Message);
        }
    }
}
