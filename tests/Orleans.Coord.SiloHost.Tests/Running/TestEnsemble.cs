using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.SiloHost.Tests.Running;

/// <summary>Silos of one ensemble in this process, each with its data, its ports and its log.</summary>
internal sealed class TestEnsemble : IAsyncDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("coord-silos-").FullName;
    private readonly Dictionary<int, (SiloComposition Silo, CancellationTokenSource Stop, Task Serving)> _running = [];
    private readonly Dictionary<int, TestLog> _logs = [];
    private readonly int[] _ports;
    private readonly int _count;
    private readonly (string Key, string Value)[] _settings;

    /// <param name="count">How many members there are; 1 for a silo alone.</param>
    /// <param name="settings">Further settings, without their section.</param>
    public TestEnsemble(int count, params (string Key, string Value)[] settings)
    {
        _count = count;
        _settings = settings;
        _ports = FreePorts.Find(3 * count);
    }

    /// <summary>What the silos are part of.</summary>
    public SiloEnvironment Environment { get; init; } = new();

    /// <summary>What happens after a replica has started, and before its port opens.</summary>
    public Func<RunningSilo, Task> WhileStarting { get; set; } = _ => Task.CompletedTask;

    private int PeerPort(int id) => _ports[3 * (id - 1)];

    public int ClientPort(int id) => _ports[(3 * (id - 1)) + 1];

    private int AdminPort(int id) => _ports[(3 * (id - 1)) + 2];

    /// <summary>A member's log, of all its lives.</summary>
    public TestLog LogOf(int id)
    {
        if (!_logs.TryGetValue(id, out TestLog? log))
        {
            _logs[id] = log = new TestLog { Least = LogLevel.Information };
        }

        return log;
    }

    /// <summary>The texts of one event in a member's log, oldest first.</summary>
    public IReadOnlyList<string> Told(int id, int eventId) =>
        [.. LogOf(id).Lines.Where(line => line.Id == eventId).Select(line => line.Text)];

    /// <summary>Waits until the event is in the log. A member may log it after clients have seen its effect.</summary>
    public async Task<IReadOnlyList<string>> ToldAsync(int id, int eventId)
    {
        await Eventually.TrueAsync(() => Told(id, eventId).Count > 0, $"event {eventId} of member {id}");
        return Told(id, eventId);
    }

    public string FolderOf(int id) => Path.Combine(_folder, id.ToString(CultureInfo.InvariantCulture));

    /// <summary>Starts members; the port for clients opens once they serve.</summary>
    public void Start(params int[] ids)
    {
        foreach (int id in ids)
        {
            TestLog log = LogOf(id);
            SiloComposition silo = Task.Run(
                () => SiloComposition.OpenAsync(SiloDescription.Of(SettingsOf(id), Environment), log))
                .GetAwaiter().GetResult();
            var stop = new CancellationTokenSource();
            _running[id] = (silo, stop, Task.Run(async () =>
            {
                await WhileStarting(silo.Root);
                await silo.ServeAsync(stop.Token);
            }));
        }
    }

    public async Task StartAndServeAsync()
    {
        Start([.. Enumerable.Range(1, _count)]);
        await Task.WhenAll(_running.Values.Select(one => one.Serving)).Soon();
    }

    public async Task StopAsync(int id)
    {
        (SiloComposition silo, CancellationTokenSource stop, Task serving) = _running[id];
        _running.Remove(id);
        await stop.CancelAsync();
        await serving.ContinueWith(_ => { }, TaskScheduler.Default);
        await silo.DisposeAsync();
        stop.Dispose();
    }

    /// <summary>The answer to a four-letter word.</summary>
    public async Task<string> AskAsync(int id, string word)
    {
        using var client = new TcpClient();
        await client.ConnectAsync("127.0.0.1", ClientPort(id));
        NetworkStream stream = client.GetStream();
        await stream.WriteAsync(Encoding.ASCII.GetBytes(word));
        using var reader = new StreamReader(stream);
        return await reader.ReadToEndAsync();
    }

    /// <summary>The lines of <c>mntr</c>.</summary>
    public async Task<Dictionary<string, string>> MonitorAsync(int id) =>
        (await AskAsync(id, "mntr")).Split('\n', StringSplitOptions.RemoveEmptyEntries)
            .Select(line => line.Split('\t', 2)).ToDictionary(pair => pair[0], pair => pair[^1]);

    /// <summary>What the admin server answers.</summary>
    public async Task<(int Status, string Text)> GetAsync(int id, string path)
    {
        using var http = new HttpClient();
        using HttpResponseMessage answer = await http.GetAsync(
            new Uri(string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{AdminPort(id)}{path}")));
        return ((int)answer.StatusCode, await answer.Content.ReadAsStringAsync());
    }

    /// <summary>Asks the admin server as its operator, who has the token; posts if there is a body.</summary>
    public async Task<(int Status, string Text)> AskAdminAsync(
        int id, string path, string? body = null, params (string Name, string Value)[] headers)
    {
        string token = (await File.ReadAllTextAsync(Path.Combine(FolderOf(id), "admin-token"))).Trim();
        using var http = new HttpClient();
        using var request = new HttpRequestMessage(
            body is null ? HttpMethod.Get : HttpMethod.Post,
            string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{AdminPort(id)}{path}"));
        request.Content = body is null ? null : new StringContent(body);
        request.Headers.TryAddWithoutValidation("Authorization", "Bearer " + token);
        foreach ((string name, string value) in headers)
        {
            request.Headers.Remove(name);
            request.Headers.TryAddWithoutValidation(name, value);
        }

        using HttpResponseMessage answer = await http.SendAsync(request);
        return ((int)answer.StatusCode, await answer.Content.ReadAsStringAsync());
    }

    /// <summary>A figure that Prometheus reads; null if it is not there.</summary>
    public async Task<double?> FigureAsync(int id, string name)
    {
        string text = (await GetAsync(id, "/metrics")).Text;
        string? line = text.Split('\n').FirstOrDefault(one => one.StartsWith(name + " ", StringComparison.Ordinal));
        return line is null ? null : double.Parse(line[(name.Length + 1)..], CultureInfo.InvariantCulture);
    }

    /// <summary>The member that leads.</summary>
    public async Task<int> LeaderAsync()
    {
        int leader = 0;
        await Eventually.TrueAsync(
            async () =>
            {
                foreach (int id in _running.Keys)
                {
                    leader = await FigureAsync(id, "coord_is_leader") == 1 ? id : leader;
                }

                return leader != 0 && _running.ContainsKey(leader);
            },
            "a leader");
        return leader;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (int id in _running.Keys.ToArray())
        {
            await StopAsync(id);
        }

        Directory.Delete(_folder, recursive: true);
    }

    private CoordSettings SettingsOf(int id)
    {
        Dictionary<string, string?> pairs = new()
        {
            ["Coord:Host"] = "standalone",
            ["Coord:DataDirectory"] = FolderOf(id),
            ["Coord:ClientPort"] = ClientPort(id).ToString(CultureInfo.InvariantCulture),
            ["Coord:AdminPort"] = AdminPort(id).ToString(CultureInfo.InvariantCulture),
        };
        if (_count > 1)
        {
            // On a busy machine a leader may be silent for longer than the default allows.
            pairs["Coord:ElectionTimeoutMs"] = "2000";
            pairs["Coord:ReplicaId"] = id.ToString(CultureInfo.InvariantCulture);
            pairs["Coord:Members"] = string.Join(
                ',', Enumerable.Range(1, _count).Select(
                    one => string.Create(
                        CultureInfo.InvariantCulture, $"{one}=127.0.0.1:{PeerPort(one)};127.0.0.1:{ClientPort(one)}")));
        }

        foreach ((string key, string value) in _settings)
        {
            pairs["Coord:" + key] = value;
        }

        return SettingsLoader.Bind(new ConfigurationBuilder().AddInMemoryCollection(pairs).Build());
    }
}
