using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Client.Hosting;

/// <summary>Follows a subtree of znodes, and notifies the configuration's users of every change.</summary>
internal sealed class CoordConfigurationProvider : ConfigurationProvider, IAsyncDisposable, IDisposable
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    // Learns of each key that a provider answers on this thread.
    [ThreadStatic]
    private static Action<CoordConfigurationSource, string>? _answered;

    private readonly CancellationTokenSource _stop = new();
    private readonly TaskCompletionSource _read = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CoordConfigurationSource _source;
    private readonly CoordDataSource? _ownSessions;
    private readonly ILogger _log;
    private readonly Lock _gate = new();
    private Task? _run;
    private volatile Exception? _failure;
    private bool _startedWithoutServers;

    public CoordConfigurationProvider(CoordConfigurationSource source)
    {
        _source = source;
        Durations.RefuseDays(source.StartTimeout, nameof(source.StartTimeout));
        CoordClientOptions options = source.Client.Clone();
        options.LoggerFactory ??= Log;
        // Shorter than the wait in Load, so that Load can say why no server was available.
        options.ConnectTimeout = source.StartTimeout * 0.79;
        _log = options.LoggerFactory.CreateLogger<CoordConfigurationSource>();
        _ownSessions = source.StartsWithHost ? null : new CoordDataSource(options);
    }

    public CoordConfigurationSource Source => _source;

    /// <summary>Where it logs, unless the client's options say otherwise.</summary>
    public LateLoggerFactory Log { get; } = new();

    /// <summary>A znode of these sources whose value <paramref name="read"/> takes; null if there is none.</summary>
    public static string? FindUsedZnode(CoordConfigurationSource[] sources, Action read)
    {
        string? found = null;
        _answered = (source, key) =>
            found ??= sources.Contains(source) ? $"{source.Path.TrimEnd('/')}/{key.Replace(':', '/')}" : null;
        try
        {
            read();
            return found;
        }
        finally
        {
            _answered = null;
        }
    }

    public override bool TryGet(string key, out string? value)
    {
        if (!base.TryGet(key, out value))
        {
            return false;
        }

        _answered?.Invoke(_source, key);
        return true;
    }

    /// <summary>Reads the znodes, or the file if no server answers in time.</summary>
    /// <exception cref="InvalidOperationException">Neither was available.</exception>
    public override void Load()
    {
        // Once it runs, the content is always up to date.
        if (_run is null && _ownSessions is { } sessions)
        {
            _run = Background.RunAsync(() => RunAsync(sessions));
            // The configuration's interface has no asynchronous start.
            Task.WaitAny([_read.Task], _source.StartTimeout);
            EndStart();
        }
    }

    /// <summary>Like <see cref="Load"/>, with the application's data source.</summary>
    public async Task StartAsync(CoordDataSource sessions, CancellationToken cancellationToken)
    {
        _run = Background.RunAsync(() => RunAsync(sessions));
        await _read.Task.WaitAsync(_source.StartTimeout, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellationToken.ThrowIfCancellationRequested();
        EndStart();
        // Options that were bound before the start must have the values before the next service starts.
        OnReload();
    }

    // Does not wait, because it may be called from a callback of the change that it reports.
    public void Dispose() => _ = DisposeAsync().AsTask();

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        if (_run is not null)
        {
            await _run.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (_ownSessions is not null)
        {
            await _ownSessions.DisposeAsync().ConfigureAwait(false);
        }
    }

    private void EndStart()
    {
        lock (_gate)
        {
            if (_read.Task.IsCompleted)
            {
                _read.Task.GetAwaiter().GetResult();
                return;
            }

            _startedWithoutServers = true;
            if (_source.CacheFile is { } file && TryReadFile(file) is { } content)
            {
                Data = content;
                HostingLog.StartedFromFile(_log, _source.Path, file);
                return;
            }
        }

        if (!_source.Optional)
        {
            Dispose();
            throw new InvalidOperationException(
                $"The configuration at {_source.Path} could not be read within "
                + $"{_source.StartTimeout.TotalSeconds:0.###} s, and there is no usable file with an earlier one. "
                + "Start a server, or make it optional."
                + (_ownSessions is null ? "" : " If your own silos are the servers, use AddCoordConfiguration.")
                + (_failure is null ? "" : $" {_failure.Message}"),
                _failure);
        }
    }

    private async Task RunAsync(CoordDataSource sessions)
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                CoordClient client = await sessions.GetAsync(_stop.Token).ConfigureAwait(false);
                CoordTreeCache cache = await CoordTreeCache.StartAsync(
                    client, _source.Path, cancellationToken: _stop.Token).ConfigureAwait(false);
                await using (cache.ConfigureAwait(false))
                {
                    await foreach (IReadOnlyDictionary<string, ZnodeData> znodes in
                        cache.WatchAsync(_stop.Token).ConfigureAwait(false))
                    {
                        Take(znodes);
                    }
                }
            }
            catch (Exception e) when (!_stop.IsCancellationRequested)
            {
                // At the start, Load throws the refusal. Later, the application keeps the last content.
                if (e is CoordException { Code: CoordErrorCode.NoAuth or CoordErrorCode.AuthFailed })
                {
                    _read.TrySetException(e);
                }

                _failure = e;
                HostingLog.ConfigurationUnread(_log, _source.Path, e);
                await Task.Delay(RetryDelay, _stop.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private void Take(IReadOnlyDictionary<string, ZnodeData> znodes)
    {
        var next = new Dictionary<string, string?>(StringComparer.OrdinalIgnoreCase);
        int prefix = _source.Path.Length == 1 ? 1 : _source.Path.Length + 1;
        foreach ((string path, ZnodeData node) in znodes)
        {
            if (path.Length > prefix && node.Data.Length > 0)
            {
                next[path[prefix..].Replace('/', ':')] = Encoding.UTF8.GetString(node.Data.Span);
            }
        }

        bool tell;
        lock (_gate)
        {
            bool same = next.Count == Data.Count
                && next.All(pair => Data.TryGetValue(pair.Key, out string? value) && value == pair.Value);
            Data = next;
            tell = (!_read.TrySetResult() || _startedWithoutServers) && !same;
        }

        if (tell)
        {
            OnReload();
        }

        if (_source.CacheFile is { } file)
        {
            TryWriteFile(file, next);
        }
    }

    // Written to a separate file and renamed, so a crash leaves either the old content or the new.
    private void TryWriteFile(string file, Dictionary<string, string?> content)
    {
        try
        {
            string aside = file + ".new";
            var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
            File.Delete(aside);
            // A configuration may contain secrets.
            using (FileStream output = SecretFile.Open(aside, options))
            {
                JsonSerializer.Serialize(output, content!, ConfigurationJson.Default.DictionaryStringString);
            }

            File.Move(aside, file, overwrite: true);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // The application has its configuration, and a full disk must not take that away.
            HostingLog.FileUnwritten(_log, file, e);
        }
    }

    // Null if there is no file, or if it is damaged, for instance because a machine lost power during a write.
    private Dictionary<string, string?>? TryReadFile(string file)
    {
        if (!File.Exists(file))
        {
            return null;
        }

        try
        {
            Dictionary<string, string?>? content = JsonSerializer.Deserialize(
                File.ReadAllBytes(file), ConfigurationJson.Default.DictionaryStringString)!;
            return new(content ?? [], StringComparer.OrdinalIgnoreCase);
        }
        catch (Exception e) when (e is JsonException or IOException or UnauthorizedAccessException)
        {
            HostingLog.FileUnread(_log, file, e);
            return null;
        }
    }
}

/// <summary>Reads and writes the file without reflection.</summary>
[JsonSerializable(typeof(Dictionary<string, string?>))]
internal sealed partial class ConfigurationJson : JsonSerializerContext;
