using System.Net;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Orleans.Coord.Wal;

namespace Orleans.Coord.SiloHost;

/// <summary>
/// Translates one server's <c>zoo.cfg</c> into our settings. Most lines find their setting by the name that its
/// declaration gives. Every line is either translated or named in <see cref="Notes"/>.
/// </summary>
internal sealed partial class ZooCfg
{
    private static readonly JsonSerializerOptions _readable =
        new() { WriteIndented = true, Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping };

    private readonly string _file;

    // The lines that nothing has taken yet.
    private readonly Dictionary<string, JavaProperty> _lines = [];
    private readonly Dictionary<string, JsonNode> _settings = [];
    private readonly List<(JavaProperty? Line, string Text)> _notes = [];

    /// <param name="file">The zoo.cfg.</param>
    /// <param name="myid">The server's id, if the file <c>myid</c> is not to be read.</param>
    /// <exception cref="InputException">A file cannot be read, or has a value that cannot be used.</exception>
    public ZooCfg(string file, long? myid)
    {
        _file = file;
        Read(file);
        if (!_lines.Keys.Any(static key => SettingOf(key) is not null || IsServer(key) || AdviceFor(key) is not null
            || key == "dynamicConfigFile"))
        {
            throw new InputException(file, 0, "this is no zoo.cfg: it has none of ZooKeeper's settings.");
        }

        TranslateMembers(TranslateFolders(), myid);
        TranslatePorts();
        TranslateTls();
        TranslateLogins();
        foreach (JavaProperty line in _lines.Values)
        {
            TranslateByName(line);
        }

        NoteWhatIsMissing();
    }

    /// <summary>What the operator must know or do, in the order of the lines. They never show a password.</summary>
    public IEnumerable<string> Notes => _notes
        .OrderBy(note => (note.Line is null, note.Line?.File != _file, note.Line?.Line))
        .Select(static note => note.Line is { } at ? $"{at.File}, line {at.Line}: {at.Key} {note.Text}" : note.Text);

    /// <summary>The text of an appsettings.json.</summary>
    public string ToJson()
    {
        var section = new JsonObject();
        foreach (Setting setting in Setting.All.Where(setting => _settings.ContainsKey(setting.Path)))
        {
            string[] names = setting.Path.Split(':');
            JsonNode group = names[..^1].Aggregate(
                (JsonNode)section, static (node, name) => node[name] ??= new JsonObject());
            group[names[^1]] = _settings[setting.Path].DeepClone();
        }

        return new JsonObject { ["Coord"] = section }.ToJsonString(_readable) + "\n";
    }

    private static Setting? SettingOf(string key) =>
        Setting.All.FirstOrDefault(setting => setting.Declared.ZooKeeper == key && key is not [.., '.', 'N']);

    private void Read(string file)
    {
        foreach (JavaProperty line in JavaProperty.ReadAll(file))
        {
            if (_lines.Remove(line.Key, out JavaProperty? earlier) && earlier.Value != line.Value)
            {
                Note(earlier, $"is set again in line {line.Line}, and only that counts.");
            }

            _lines.Add(line.Key, line);
        }
    }

    private JavaProperty? Take(string key) => _lines.Remove(key, out JavaProperty? line) ? line : null;

    private JavaProperty[] TakeAll(Func<string, bool> fits) =>
        [.. _lines.Keys.Where(fits).ToArray().Select(key => Take(key)!).OrderBy(static line => line.Line)];

    private void Note(JavaProperty? line, string text) => _notes.Add((line, text));

    // Converts the line's value to the setting's type, and checks its range.
    private void Set(string path, JavaProperty line, long factor = 1)
    {
        Setting setting = Setting.All.First(setting => setting.Path == path);
        Type type = setting.Property.PropertyType;
        object value = type == typeof(bool) ? line.AsBool()
            : type == typeof(string) ? line.Value
            : Math.Clamp(line.AsNumber(), long.MinValue / factor, long.MaxValue / factor) * factor;
        _settings[path] = setting.Declared.Refuse(value) is { } allowed
            ? throw line.Invalid($"{allowed} for Coord:{path}")
            : JsonSerializer.SerializeToNode(value)!;
    }

    // Returns ZooKeeper's data folder.
    private string? TranslateFolders()
    {
        JavaProperty? logs = Take("dataLogDir");
        if (logs is not null)
        {
            Note(logs, "has no counterpart: a silo keeps log and snapshots in one folder. Put it on the faster disk.");
        }

        if (Take("dataDir") is not { Value.Length: > 0 } data)
        {
            return null;
        }

        string folder = data.Value.TrimEnd('/', '\\');
        string ours = folder.EndsWith('.') ? folder + "/coord-data" : folder + "-coord";
        _settings["DataDirectory"] = ours;
        string fromLogs = logs is null ? "" : $" --from-logs {logs.Value}";
        Note(
            data,
            $"stays ZooKeeper's, and the silo gets {ours}. To copy the znodes, see docs/MIGRATING.md: coord import "
            + $"--from-data {data.Value}{fromLogs} --data {ours}");
        return data.Value;
    }

    private void TranslatePorts()
    {
        JavaProperty? address = Take("clientPortAddress");
        JavaProperty? secureAddress = Take("secureClientPortAddress");
        if (address is not null && secureAddress is not null && address.Value != secureAddress.Value)
        {
            Note(secureAddress, "has no counterpart: both ports for clients listen on ClientAddress.");
        }

        // ZooKeeper listens on all addresses unless told otherwise.
        address ??= secureAddress;
        string host = address?.Value.Trim('[', ']') ?? "";
        bool isAny = host is "" or "0.0.0.0" or "::";
        bool isUsable = isAny || host == "localhost" || IPAddress.TryParse(host, out _);
        _settings["ClientAddress"] = isAny ? "*" : isUsable ? host : "localhost";
        if (!isUsable)
        {
            Note(address, $"names the host {host}. Set ClientAddress to its IP address, or to * for all addresses.");
        }

        JavaProperty? port = Take("admin.serverPort");
        bool? isOn = Take("admin.enableServer")?.AsBool();
        if (isOn != false && port is not null)
        {
            Set("AdminPort", port);
        }
        else if (isOn == true)
        {
            _settings["AdminPort"] = 8080;
        }

        if (Take("metricsProvider.httpPort") is not { } metrics)
        {
            return;
        }

        if (_settings.TryGetValue("AdminPort", out JsonNode? admin))
        {
            Note(metrics, $"has no counterpart: /metrics is on the admin port, {admin}.");
        }
        else
        {
            Set("AdminPort", metrics);
            Note(metrics, "has become AdminPort, which has /metrics and the admin server's commands.");
        }
    }

    private void TranslateByName(JavaProperty line)
    {
        Setting? setting = SettingOf(line.Key);
        switch (line.Key)
        {
            case var _ when setting is null or { Declared.Retired: true } || line.Key == "myid":
                Note(line, $"has no counterpart{(AdviceFor(line.Key) is { } advice ? ": " + advice : "")}.");
                break;
            case "minSessionTimeout" or "maxSessionTimeout" or "snapSizeLimitInKb" when line.AsNumber() <= 0:
                // That asks for ZooKeeper's default, or turns something off that a silo always does.
                Note(line, $"is not positive, so {setting.Path} keeps its default.");
                break;
            case "snapSizeLimitInKb":
                Set(setting.Path, line, factor: 1024);
                break;
            case "audit.enable":
                _settings[setting.Path] = line.AsBool() ? "audit.log" : "";
                break;
            default:
                Set(setting.Path, line);
                break;
        }
    }

    // Some of ZooKeeper's configuration is in other files, so the result may be incomplete.
    private void NoteWhatIsMissing()
    {
        try
        {
            SettingsLoader.Bind(
                _settings.Select(static pair => KeyValuePair.Create(pair.Key, (string?)pair.Value.ToString())));
        }
        catch (StartupException e)
        {
            Note(null, "Mend this before the first start: " + e.Message);
        }

        Note(
            null,
            "Options of the JVM (-Dzookeeper.…, -Djute.maxbuffer) and the JAAS file were not read. docs/SETTINGS.md "
            + "has ZooKeeper's name beside each of ours.");
    }
}
