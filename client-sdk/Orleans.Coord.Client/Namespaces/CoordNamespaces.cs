using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using System.Text.Json;

namespace Orleans.Coord.Client;

/// <summary>
/// Makes, lists and deletes the namespaces of a cluster, and hands out their data sources. A namespace is a consensus
/// group of its own, with its own znodes, sessions and limits. Safe for concurrent use.
/// </summary>
/// <remarks>
/// A silo of <c>UseCoordCluster</c> or <c>AddCoord</c>, and an Orleans client of <c>UseCoordCluster</c>, may change
/// namespaces. Any other program needs the right that <c>coord namespace</c> needs: put the super user's credential
/// into <see cref="CoordClientOptions.Auth"/>. All methods but <see cref="GetDataSource"/> need the default tree's
/// quorum, and throw <see cref="CoordTimeoutException"/> after <see cref="CoordClientOptions.OperationTimeout"/>.
/// </remarks>
public sealed class CoordNamespaces : IAsyncDisposable, IDisposable
{
    private readonly Lock _gate = new();

    // Callers may pass any name, so a source lives only as long as they, or its session, refer to it.
    private readonly Dictionary<string, WeakReference<CoordDataSource>> _sources = [];
    private readonly ConditionalWeakTable<CoordDataSource, string> _owned = [];
    private readonly CoordClientOptions _options;
    private readonly CoordClientOptions _catalog;
    private readonly int _members;

    // The planner takes one request at a time. A caller's time limit begins when it is its turn.
    [SuppressMessage("Usage", "CA2213", Justification = "It has no wait handle, so it holds no resource.")]
    private readonly SemaphoreSlim _turn = new(1);

    // Each look at the catalog takes a session, and a thread to open it.
    [SuppressMessage("Usage", "CA2213", Justification = "It has no wait handle, so it holds no resource.")]
    private readonly SemaphoreSlim _looks = new(8);
    private int _purgeAt;
    private bool _disposed;

    /// <summary>Creates the service. It sends nothing yet. With dependency injection, inject it instead.</summary>
    /// <param name="options">
    /// The servers of the default tree, and the options of each data source. Later changes have no effect.
    /// </param>
    /// <exception cref="ArgumentException">An option is not valid.</exception>
    /// <exception cref="FormatException">The connection string is not valid.</exception>
    public CoordNamespaces(CoordClientOptions options)
        : this(options, access: null)
    {
    }

    internal CoordNamespaces(CoordClientOptions options, CatalogAccess? access)
    {
        ArgumentNullException.ThrowIfNull(options);
        options.Validate();
        _options = options.Clone();
        _catalog = NamespaceDirectory.OfDefaultTree(options);
        _members = access?.Members ?? 3;
        if (access is not null)
        {
            (_catalog.GrainCallback, _catalog.ConnectCallback) = (null, null);
            access.Configure(_catalog);
        }
    }

    /// <summary>
    /// The data source of a namespace, on which all recipes work. It connects when it is first used. This never creates
    /// a namespace: with a misspelt name, the source's calls fail with <see cref="CoordErrorCode.BadArguments"/>. Once
    /// its namespace is deleted, they fail with <see cref="CoordErrorCode.AuthFailed"/>, even if the name returns.
    /// </summary>
    /// <param name="name">The namespace.</param>
    /// <returns>
    /// The same source for each call, until its session ends. So a new call leads to the namespace that has the name
    /// now. This service owns the source; do not dispose it.
    /// </returns>
    /// <exception cref="ObjectDisposedException">This service was disposed.</exception>
    public CoordDataSource GetDataSource(string name)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            if (Find(name) is { } known && !MayBeOutdated(known))
            {
                return known;
            }

            if (_sources.Count >= _purgeAt)
            {
                Array.ForEach([.. _sources.Keys.Where(key => Find(key) is null)], key => _sources.Remove(key));
                _purgeAt = 2 * _sources.Count;
            }

            CoordClientOptions own = _options.Clone();
            own.Namespace = name;
            var source = new CoordDataSource(own);
            source.Options.Pin!.Source = source;
            _sources[name] = new(source);
            _owned.Add(source, name);
            return source;
        }
    }

    /// <summary>Creates a namespace with the default options unless it exists, and waits until it serves.</summary>
    /// <inheritdoc cref="CreateIfAbsentAsync(string, CoordNamespaceOptions, CancellationToken)"/>
    public Task<CoordNamespaceInfo> CreateIfAbsentAsync(string name, CancellationToken cancellationToken = default) =>
        CreateIfAbsentAsync(name, new CoordNamespaceOptions(), cancellationToken);

    /// <summary>Creates a namespace unless it exists, and waits until it serves.</summary>
    /// <param name="name">1 to 40 of the characters a-z, 0-9, - and _.</param>
    /// <param name="options">They do not change a namespace that exists.</param>
    /// <param name="cancellationToken">Stops waiting. The namespace may be created all the same.</param>
    /// <exception cref="CoordException">
    /// <see cref="CoordErrorCode.NoAuth"/> without the right. <see cref="CoordErrorCode.BadArguments"/> if the cluster
    /// refuses the name or the options, or has no room. The message says why.
    /// </exception>
    /// <remarks>If a deleted namespace had the name and held locks, this waits until their sessions end.</remarks>
    public async Task<CoordNamespaceInfo> CreateIfAbsentAsync(
        string name, CoordNamespaceOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentNullException.ThrowIfNull(options);
        if (options.Port is < 1 or > ushort.MaxValue)
        {
            throw new ArgumentOutOfRangeException(nameof(options), "A port is a number from 1 to 65535, or null.");
        }

        byte[] request = Request("Create", name, options);
        CoordNamespaceInfo? made = (await LookAsync(cancellationToken).ConfigureAwait(false)).Find(name);
        if (made is null)
        {
            await ChangeAsync(request, directory => directory.Find(name) is not null, cancellationToken)
                .ConfigureAwait(false);
        }

        if (made?.LeaderSilo is null)
        {
            made = await InSessionAsync(AwaitLeaderAsync, cancellationToken).ConfigureAwait(false);
        }

        // Somebody else may have deleted an earlier namespace of this name. A source never moves on to another one.
        await DropAsync(name, source => source.Options.Pin?.Id is > 0 and long id && id != made.Identity)
            .ConfigureAwait(false);
        return made;

        async Task<CoordNamespaceInfo> AwaitLeaderAsync(CoordClient client, CancellationToken limit)
        {
            while (true)
            {
                NamespaceDirectory directory = await NamespaceDirectory.ReadAsync(client, limit).ConfigureAwait(false);
                if (directory.Require(name).Find(name) is { LeaderSilo: not null } found)
                {
                    return found;
                }

                await PlannerRequests.PauseAsync(client, limit).ConfigureAwait(false);
            }
        }
    }

    /// <summary>All namespaces, in the order of their creation.</summary>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<IReadOnlyList<CoordNamespaceInfo>> ListAsync(CancellationToken cancellationToken = default) =>
        (await LookAsync(cancellationToken).ConfigureAwait(false)).Namespaces;

    /// <summary>Describes a namespace. Returns null if there is none of that name.</summary>
    /// <param name="name">The namespace.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    public async Task<CoordNamespaceInfo?> DescribeAsync(string name, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        return (await LookAsync(cancellationToken).ConfigureAwait(false)).Find(name);
    }

    /// <summary>Deletes a namespace or a pool, with all znodes and sessions. This cannot be undone.</summary>
    /// <param name="name">The namespace or the pool.</param>
    /// <param name="cancellationToken">Stops waiting. The namespace may be deleted all the same.</param>
    /// <returns>False if there was none of that name.</returns>
    /// <exception cref="CoordException">The caller lacks the right, or names one stripe of a pool.</exception>
    public async Task<bool> DeleteAsync(string name, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        bool hasDeleted = await ChangeAsync(
            Request("Delete", name, options: null),
            directory => directory.Find(name) is null && directory.StripesOf(name).Length == 0,
            cancellationToken).ConfigureAwait(false);
        await DropAsync(name, static _ => true).ConfigureAwait(false);
        return hasDeleted;
    }

    /// <summary>Ends the sessions of all data sources.</summary>
    public async ValueTask DisposeAsync()
    {
        CoordDataSource[] sources;
        lock (_gate)
        {
            (_disposed, sources) = (true, [.. _owned.Select(static pair => pair.Key)]);
            _sources.Clear();
        }

        await Task.WhenAll(sources.Select(static source => source.DisposeAsync().AsTask())).ConfigureAwait(false);
    }

    /// <summary>Like <see cref="DisposeAsync"/>, but blocks the thread. Use it only where you cannot await.</summary>
    public void Dispose() => Blocking.Finish(DisposeAsync(), _catalog.OperationTimeout);

    /// <inheritdoc cref="CoordDataSource.LeaveAsync"/>
    internal Task LeaveAsync(bool hasWorkEnded)
    {
        CoordDataSource[] sources;
        lock (_gate)
        {
            sources = [.. _owned.Select(static pair => pair.Key)];
        }

        return Task.WhenAll(sources.Select(source => source.LeaveAsync(hasWorkEnded)));
    }

    // A source without a session would not have heard that its namespace was deleted.
    private static bool MayBeOutdated(CoordDataSource source) => source.IsDisposed || source.Options.Pin!.IsDeleted
        || (source.Options.Pin.Id != 0 && source.State is SessionState.Expired or SessionState.Closed);

    private CoordDataSource? Find(string name) =>
        _sources.TryGetValue(name, out var weak) && weak.TryGetTarget(out CoordDataSource? source) ? source : null;

    private byte[] Request(string action, string name, CoordNamespaceOptions? options)
    {
        var bytes = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(bytes))
        {
            json.WriteStartObject();
            json.WriteString("action", action);
            json.WriteString("name", name);
            if (options is not null)
            {
                json.WriteNumber("members", options.Members ?? _members);
                json.WriteNumber("port", options.Port ?? 0);
                json.WriteNumber("memoryBytes", options.MemoryBytes);
                json.WriteNumber("rate", options.RequestsPerSecond);
            }

            json.WriteEndObject();
        }

        return bytes.WrittenSpan.ToArray();
    }

    // Returns false if the catalog was as wanted already, perhaps because another caller was faster.
    private async Task<bool> ChangeAsync(
        byte[] request, Func<NamespaceDirectory, bool> isAsWanted, CancellationToken cancellationToken)
    {
        bool hasChanged = false;
        PlannerRefusal? last = await PlannerRequests.RepeatAsync(
            () => InTurnAsync(_turn, SubmitAsync, cancellationToken), _catalog.OperationTimeout, _catalog.TimeProvider,
            cancellationToken).ConfigureAwait(false);
        return last switch
        {
            null => hasChanged,
            { Cause: PlannerRefusal.NoRight } => throw new CoordException(
                CoordErrorCode.NoAuth, null,
                "Changing namespaces needs the super user's right. Add its credential to CoordClientOptions.Auth."),
            { Cause: PlannerRefusal.NameHeld } => throw new CoordTimeoutException(null, $"{last.Text} Call again."),
            _ => throw new CoordException(CoordErrorCode.BadArguments, null, last.Text),
        };

        async Task<PlannerRefusal?> SubmitAsync(CoordClient client, CancellationToken limit)
        {
            if (isAsWanted(await NamespaceDirectory.ReadAsync(client, limit).ConfigureAwait(false)))
            {
                return null;
            }

            PlannerRefusal? refusal = await PlannerRequests.SubmitAsync(client, request, limit).ConfigureAwait(false);
            hasChanged = refusal is null;
            return hasChanged || isAsWanted(await NamespaceDirectory.ReadAsync(client, limit).ConfigureAwait(false))
                ? null
                : refusal;
        }
    }

    private Task<NamespaceDirectory> LookAsync(CancellationToken cancellationToken) =>
        InTurnAsync(_looks, NamespaceDirectory.ReadAsync, cancellationToken);

    private async Task<T> InTurnAsync<T>(
        SemaphoreSlim turn, Func<CoordClient, CancellationToken, Task<T>> work, CancellationToken cancellationToken)
    {
        using Semaphores.Place place = await turn.EnterAsync(cancellationToken).ConfigureAwait(false);
        return await InSessionAsync(work, cancellationToken).ConfigureAwait(false);
    }

    // Each call has a session of its own. So a request that it leaves behind ends with it, and blocks nobody.
    private async Task<T> InSessionAsync<T>(
        Func<CoordClient, CancellationToken, Task<T>> work, CancellationToken cancellationToken)
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _disposed), this);
        using var limit = new TimeLimit(_catalog.OperationTimeout, _catalog.TimeProvider, cancellationToken);
        try
        {
            var client = new CoordClient(_catalog);
            await using (client.ConfigureAwait(false))
            {
                await client.ConnectAsync(limit.Token).ConfigureAwait(false);
                return await work(client, limit.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (limit.IsOver)
        {
            throw new CoordTimeoutException(
                null,
                $"The cluster did not finish within {_catalog.OperationTimeout.TotalSeconds:0.###} s. It needs silos "
                + "with Orleans and data directories, and a quorum. A change may have been made. Call again.",
                outcomeUnknown: true);
        }
    }

    private ValueTask DropAsync(string name, Func<CoordDataSource, bool> isOutdated)
    {
        CoordDataSource? source;
        lock (_gate)
        {
            if ((source = Find(name)) is null || !isOutdated(source))
            {
                return default;
            }

            _sources.Remove(name);
        }

        return source.DisposeAsync();
    }
}

/// <summary>A service of silos and clients that may change namespaces without a credential.</summary>
/// <param name="Configure">Makes a client connect to the default tree with that right.</param>
/// <param name="Members">The members of a new namespace, if that is not the usual number.</param>
internal sealed record CatalogAccess(Action<CoordClientOptions> Configure, int? Members = null);
