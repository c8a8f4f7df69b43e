using System.Globalization;
using System.Text;

namespace Orleans.Coord.Recipes;

/// <summary>
/// A queue of small entries. One consumer at a time works on an entry, and removes it when done. The order is by
/// priority, then by age. The layout is that of kazoo's <c>LockingQueue</c>. For thousands of entries, not for
/// millions.
/// </summary>
public sealed class CoordQueue : ICoordQueue
{
    /// <summary>The default priority of entries.</summary>
    public const int DefaultPriority = 100;

    private readonly Sessions _sessions;
    private readonly string _entries;
    private readonly string _taken;
    private readonly string _delayed;
    private readonly TimeProvider _clock;

    /// <summary>Prepares a queue. Sends nothing yet.</summary>
    /// <param name="client">The session to use.</param>
    /// <param name="path">The parent of the queue's znodes; created if it is missing.</param>
    public CoordQueue(ICoordClient client, string path)
        : this(new Sessions(client), TimeProvider.System, path)
    {
    }

    /// <summary>
    /// Like the other constructor, but uses the sessions of a data source. If one is lost, it uses the next.
    /// </summary>
    /// <param name="source">The sessions to use, one after the other.</param>
    /// <param name="path">The parent of the queue's znodes; created if it is missing.</param>
    public CoordQueue(CoordDataSource source, string path)
        : this(new Sessions(source), source.TimeProvider, path)
    {
    }

    private CoordQueue(Sessions sessions, TimeProvider clock, string path)
    {
        Path = Paths.Checked(path);
        _sessions = sessions;
        _entries = Paths.Join(path, "entries");
        _taken = Paths.Join(path, "taken");
        _delayed = Paths.Join(path, "delayed");
        _clock = clock;
    }

    /// <summary>The parent of the queue's znodes.</summary>
    public string Path { get; }

    /// <summary>Adds an entry.</summary>
    /// <param name="data">The entry. Do not change it before the task completes.</param>
    /// <param name="priority">0 to 999. Lower numbers are taken first.</param>
    /// <param name="cancellationToken">Stops waiting. The entry may still be added.</param>
    /// <exception cref="OutcomeUnknownException">The connection was lost before the answer came.</exception>
    public Task EnqueueAsync(
        ReadOnlyMemory<byte> data, int priority = DefaultPriority, CancellationToken cancellationToken = default)
    {
        CheckPriority(priority);
        return PutAsync(_entries, PrefixOf(priority), data, cancellationToken);
    }

    /// <inheritdoc cref="EnqueueAsync(ReadOnlyMemory{byte}, int, CancellationToken)"/>
    public Task EnqueueAsync(ReadOnlyMemory<byte> data, CancellationToken cancellationToken) =>
        EnqueueAsync(data, DefaultPriority, cancellationToken);

    /// <summary>
    /// Adds an entry that nobody can take before a delay has passed, by the clocks of this machine and of the
    /// consumers. Then a consumer that uses this library moves it to the other entries. Consumers that use other
    /// libraries do not see it earlier.
    /// </summary>
    /// <param name="data">The entry. Do not change it before the task completes.</param>
    /// <param name="delay">How long to wait; not negative.</param>
    /// <param name="priority">0 to 999. Among the entries that are due, lower numbers are taken first.</param>
    /// <param name="cancellationToken">Stops waiting. The entry may still be added.</param>
    /// <exception cref="OutcomeUnknownException">The connection was lost before the answer came.</exception>
    public Task EnqueueAfterAsync(
        ReadOnlyMemory<byte> data,
        TimeSpan delay,
        int priority = DefaultPriority,
        CancellationToken cancellationToken = default)
    {
        CheckPriority(priority);
        ArgumentOutOfRangeException.ThrowIfLessThan(delay, TimeSpan.Zero);
        return PutAsync(_delayed, DelayedEntries.NameOf(priority, delay, _clock), data, cancellationToken);
    }

    /// <inheritdoc cref="EnqueueAfterAsync(ReadOnlyMemory{byte}, TimeSpan, int, CancellationToken)"/>
    public Task EnqueueAfterAsync(ReadOnlyMemory<byte> data, TimeSpan delay, CancellationToken cancellationToken) =>
        EnqueueAfterAsync(data, delay, DefaultPriority, cancellationToken);

    /// <summary>Counts the entries, including those being worked on, but not those that are not due yet.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    public async Task<int> CountAsync(CancellationToken cancellationToken = default)
    {
        Stat? entries = await _sessions.RunAsync(
            client => client.ExistsAsync(_entries, cancellationToken), cancellationToken).ConfigureAwait(false);
        return entries?.NumChildren ?? 0;
    }

    /// <summary>Waits for an entry and takes it.</summary>
    /// <param name="timeout">How long to wait; null for no limit.</param>
    /// <param name="cancellationToken">Cancels the call, which then takes nothing.</param>
    /// <exception cref="TimeoutException">No entry was available in time.</exception>
    /// <exception cref="CoordException">Only entries that cannot be used are left. The error names one.</exception>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public Task<QueueItem> TakeAsync(TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Steps.OrThrowAsync(TryTakeAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken), Path);

    /// <inheritdoc cref="TakeAsync(TimeSpan?, CancellationToken)"/>
    public Task<QueueItem> TakeAsync(CancellationToken cancellationToken) => TakeAsync(null, cancellationToken);

    /// <summary>Takes an entry. Returns null if none is available in time.</summary>
    /// <param name="timeout">How long to wait; zero for one attempt.</param>
    /// <param name="cancellationToken">Cancels the call, which then takes nothing.</param>
    /// <exception cref="CoordException">Only entries that cannot be used are left. The error names one.</exception>
    /// <exception cref="SessionLostException">The session has expired.</exception>
    public Task<QueueItem?> TryTakeAsync(TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        Steps.TryAsync(
            timeout,
            limit => _sessions.RepeatAsync(
                async client => await TakeFirstAsync(client, limit).ConfigureAwait(false)
                    ?? (timeout == TimeSpan.Zero ? null : await WaitAsync(client, limit).ConfigureAwait(false)),
                limit),
            cancellationToken);

    /// <summary>One attempt of <see cref="TryTakeAsync(TimeSpan, CancellationToken)"/>.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    public Task<QueueItem?> TryTakeAsync(CancellationToken cancellationToken) =>
        TryTakeAsync(TimeSpan.Zero, cancellationToken);

    /// <summary>The beginning of an entry's name.</summary>
    internal static string PrefixOf(int priority) =>
        string.Create(CultureInfo.InvariantCulture, $"entry-{priority:D3}-");

    /// <summary>Whether an entry may not be read, has children, or is too large to be moved.</summary>
    internal static bool ConcernsOneEntry(CoordException error) =>
        error.Code is CoordErrorCode.NoAuth or CoordErrorCode.NotEmpty or CoordErrorCode.BadArguments;

    private static void CheckPriority(int priority)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(priority);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(priority, 999);
    }

    private Task PutAsync(
        string parent, string prefix, ReadOnlyMemory<byte> data, CancellationToken cancellationToken) =>
        _sessions.RunAsync(client => PutAsync(client, parent, prefix, data, cancellationToken), cancellationToken);

    private static async Task PutAsync(
        ICoordClient client, string parent, string prefix, ReadOnlyMemory<byte> data,
        CancellationToken cancellationToken)
    {
        while (true)
        {
            CoordResult<CreatedZnode> made = await client.TryCreateAsync(
                Paths.Join(parent, prefix), data, CreateMode.PersistentSequential, cancellationToken: cancellationToken)
                    .ConfigureAwait(false);
            if (made.Succeeded)
            {
                return;
            }

            await client.EnsureAsync(parent, cancellationToken).ConfigureAwait(false);
        }
    }

    private DelayedEntries Delayed(ICoordClient client) => new(client, _delayed, _entries, _clock);

    /// <summary>
    /// Of all consumers that find the queue empty, only one watches it. The others stand in line behind it.
    /// </summary>
    private async Task<QueueItem?> WaitAsync(ICoordClient client, CancellationToken cancellationToken)
    {
        var line = new WaitingLine(client, Paths.Join(Path, "waiting"), new());
        CreatedZnode? turn =
            await line.EnterAsync(LockPart.Whole, wait: true, cancellationToken).ConfigureAwait(false);
        try
        {
            while (true)
            {
                Watched<ZnodeChildren?> entries =
                    await client.ListAndWatchAsync(_entries, cancellationToken).ConfigureAwait(false);
                Watched<ZnodeChildren?> taken =
                    await client.ListAndWatchAsync(_taken, cancellationToken).ConfigureAwait(false);
                Watched<ZnodeChildren?> delayed =
                    await client.ListAndWatchAsync(_delayed, cancellationToken).ConfigureAwait(false);
                if (await TakeFirstAsync(client, cancellationToken).ConfigureAwait(false) is { } item)
                {
                    return item;
                }

                using var done = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
                Task due = Delayed(client).WaitForNextAsync(delayed.Value?.Names ?? [], done.Token);
                await Task.WhenAny(entries.Changed, taken.Changed, delayed.Changed, due)
                    .WaitAsync(cancellationToken).ConfigureAwait(false);
                await done.CancelAsync().ConfigureAwait(false);
            }
        }
        finally
        {
            line.LeaveAsync(turn!).Forget();
        }
    }

    private async Task<QueueItem?> TakeFirstAsync(ICoordClient client, CancellationToken cancellationToken)
    {
        Task<ZnodeChildren?> waiting = client.ListAsync(_delayed, cancellationToken);
        waiting.Forget();
        Task<ZnodeChildren?> listing = client.ListAsync(_entries, cancellationToken);
        listing.Forget();
        ZnodeChildren? taken = await client.ListAsync(_taken, cancellationToken).ConfigureAwait(false);
        if (taken is null)
        {
            await client.EnsureAsync(_taken, cancellationToken).ConfigureAwait(false);
        }

        ZnodeChildren? delayed = await waiting.ConfigureAwait(false);
        ZnodeChildren? entries = await listing.ConfigureAwait(false);
        bool hasOthers = (entries?.Names.Count ?? 0) > (taken?.Names.Count ?? 0);
        (bool hasMoved, CoordException? refusal) = await Delayed(client)
            .MoveDueAsync(delayed?.Names ?? [], hasOthers, cancellationToken).ConfigureAwait(false);
        if (hasMoved)
        {
            entries = await client.ListAsync(_entries, cancellationToken).ConfigureAwait(false);
        }

        foreach (string name in InTurn([.. (entries?.Names ?? []).Except(taken?.Names ?? [])]))
        {
            try
            {
                QueueItem? item = await Steps.OrUndoAsync(
                    ClaimAsync(client, name),
                    late => late?.DisposeAsync().AsTask() ?? Task.CompletedTask, cancellationToken)
                    .ConfigureAwait(false);
                if (item is not null)
                {
                    return item;
                }
            }
            catch (CoordException e) when (ConcernsOneEntry(e))
            {
                refusal ??= e;
            }
        }

        // A bad entry must not block the others, but it must not stay unnoticed either.
        return refusal is null ? null : throw refusal;
    }

    // By priority, then by age. After 2^31 entries the server's number overflows, and the names no longer show the age.
    private static IOrderedEnumerable<string> InTurn(string[] names)
    {
        int start = PrefixOf(0).Length;
        int negative = names.Select(NumberOf).FirstOrDefault(static number => number < 0);
        return negative == 0
            ? names.Order(StringComparer.Ordinal)
            : names.OrderBy(name => name[..Math.Min(start, name.Length)], StringComparer.Ordinal)
                .ThenBy(name => unchecked(NumberOf(name) - negative));

        int NumberOf(string name) =>
            name.Length > start && int.TryParse(name.AsSpan(start), CultureInfo.InvariantCulture, out int number)
                ? number
                : 0;
    }

    private async Task<QueueItem?> ClaimAsync(ICoordClient client, string name)
    {
        string entry = Paths.Join(_entries, name);
        string claim = Paths.Join(_taken, name);
        ReadOnlyMemory<byte> id = Encoding.UTF8.GetBytes(Paths.Unique());
        CreatedZnode? node = await OwnNode.TryCommitAsync(client, claim, id, () => client.CreateTransaction()
            .Check(entry)
            .Create(claim, id, CreateMode.Ephemeral)).ConfigureAwait(false);
        if (node is null)
        {
            return null;
        }

        var handle = new HeldZnode(client, node) { HasSharedName = true };
        QueueItem? item = null;
        try
        {
            // Null if another program has removed the entry that this one claimed.
            ZnodeData? read = await client.ReadAsync(entry, CancellationToken.None).ConfigureAwait(false);
            if (read?.Stat.NumChildren > 0)
            {
                throw new CoordException(
                    CoordErrorCode.NotEmpty, entry, $"{entry} has children, so nobody could complete it. Delete them");
            }

            item = read is null ? null : new ClaimedItem(client, handle, entry, read.Data);
            return item;
        }
        finally
        {
            if (item is null)
            {
                await handle.DisposeAsync().ConfigureAwait(false);
            }
        }
    }
}
