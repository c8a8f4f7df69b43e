using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;

namespace Orleans.Coord.SiloHost;

/// <summary>
/// Translates one server's <c>zoo.cfg</c> into our settings. Most lines find their setting by the name that its
/// declaration gives. Every line is either translated or named in <see cref="Notes"/>.
/// </summary>
internal sealed partial class ZooCfg
{
    private const int ZooKeeperTickMs = 3000;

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

        JavaProperty? data = Take("dataDir");
        TranslateMembers(data?.Value, myid);
        TranslateFolders(data);
        TranslatePorts();
        TranslateTls();
        TranslateLogins();
        foreach (JavaProperty line in _lines.Values)
        {
            TranslateByName(line);
        }

        KeepDefaults();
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

    private void TranslateFolders(JavaProperty? data)
    {
        JavaProperty? logs = Take("dataLogDir");
        if (logs is not null)
        {
            Note(logs, "has no counterpart: a silo keeps log and snapshots in one folder. Put it on the faster disk.");
        }

        if (data is not { Value.Length: > 0 })
        {
            return;
        }

        // A folder at the top is a volume, as in ZooKeeper's image. Beside it is only the container's own layer.
        string folder = data.Value.TrimEnd('/', '\\');
        bool isInside = folder.EndsWith('.') || (data.Value[0] == '/' && folder.LastIndexOf('/') <= 0);
        string ours = isInside ? folder + "/coord-data" : folder + "-coord";
        _settings["DataDirectory"] = ours;
        string volume = isInside
            ? "Keep that folder when you delete ZooKeeper's files."
            : $"If {data.Value} is a volume or a mount, that folder is not on it: choose one that is, such as "
                + $"{folder}/coord-data.";
        string fromLogs = logs is null ? "" : $" --from-logs {logs.Value}";
        string import = _voters.Length == 0
            ? $": coord import --from-data {data.Value}{fromLogs} --data {ours}"
            : $", and make the folders of all voters with one command: coord import --from-data {data.Value}{fromLogs}"
                + string.Concat(_voters.Select(static id => $" --data d{id}"))
                + $" --voters {string.Join(',', _voters)}";
        Note(
            data,
            $"stays ZooKeeper's, and the silo gets {ours}. {volume} To copy the znodes, see "
            + $"docs/service/from-zookeeper.md{import}");
    }

    // ZooKeeper ignores words that it does not know, and always answers srvr.
    private void TranslateWords(JavaProperty line)
    {
        string[] words = line.Value.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        string[] known = [.. words.Where(Gateway.FourLetterWord.All.Contains)];
        _settings["FourLetterWords"] = words is ["*"] ? "*" : string.Join(',', known.Union(["srvr"]));
        if (words is not ["*"] && words.Except(known).ToArray() is [_, ..] unknown)
        {
            Note(line, $"has {string.Join(", ", unknown)}, which ZooKeeper ignores there too. That is left out.");
        }
    }

    private void KeepDefaults()
    {
        // Session time-outs follow from it.
        _settings.TryAdd("TickTimeMs", ZooKeeperTickMs);
        // ZooKeeper ignores a hard quota unless it is told otherwise, so its tree may have some that are exceeded.
        _settings.TryAdd("EnforceQuota", false);
        if (!PeerSecurity.IsLoopback($"{_settings["ClientAddress"]}"))
        {
            _settings["AllowAnonymous"] = "any";
            Note(
                null,
                "AllowAnonymous is any, because ZooKeeper does not ask where clients without a login come from. To "
                + "keep strangers out, name your clients' networks there, such as 10.0.0.0/8.");
        }

        if (!_settings.ContainsKey("MaxClientConnections"))
        {
            Note(
                null,
                "ZooKeeper admits 60 connections from one address, and a silo "
                + $"{new CoordSettings().MaxClientConnections}. To keep that limit, set MaxClientConnections.");
        }

        if (!_settings.ContainsKey("ReadOnlyMode"))
        {
            Note(
                null,
                "Without a quorum, a silo serves reads to clients that ask for that. ZooKeeper does so only with "
                + "-Dreadonlymode.enabled=true. To serve nobody then, set ReadOnlyMode to false.");
        }
    }

    private void TranslateByName(JavaProperty line)
    {
        Setting? setting = SettingOf(line.Key);
        switch (line.Key)
        {
            case var _ when setting is null || line.Key == "myid":
                Note(line, $"has no counterpart{(AdviceFor(line.Key) is { } advice ? ": " + advice : "")}.");
                break;
            case "minSessionTimeout" or "maxSessionTimeout" or "snapSizeLimitInKb" when line.AsNumber() <= 0:
                // That asks for ZooKeeper's default, or turns something off that a silo always does.
                Note(line, $"is not positive, so {setting.Path} keeps its default.");
                break;
            case "snapSizeLimitInKb":
                Set(setting.Path, line, factor: 1024);
                break;
            case "4lw.commands.whitelist":
                TranslateWords(line);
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
            "Options of the JVM (-Dzookeeper.…, -Djute.maxbuffer) and the JAAS file were not read. "
            + "docs/reference/settings.md has ZooKeeper's name beside each of ours.");
    }
}
