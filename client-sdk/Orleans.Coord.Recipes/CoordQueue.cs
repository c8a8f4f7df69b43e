using System.Collections.Immutable;
using System.Globalization;
using System.Text;

namespace Orleans.Coord.Recipes;

/// <summary>
/// A queue of small entries. One consumer at a time works on an entry, and removes it when done. The order is by
/// priority, then by age. The layout is that of kazoo's <c>LockingQueue</c>. Keep one object for each queue: it
/// remembers the entries' names between calls. Safe for concurrent use.
/// </summary>
public sealed class CoordQueue : ICoordQueue
{
    /// <summary>The default priority of entries.</summary>
    public const int DefaultPriority = 100;

    private const int PrefixLength = 10;

    private readonly Sessions _sessions;
    private readonly string _entries;
    private readonly string _taken;
    private readonly string _delayed;
    private readonly TimeProvider _clock;
    private readonly CoordQueueOptions _options;
    private readonly SortedChildren _entryNames;
    private readonly SortedChildren _takenNames;
    private readonly SortedChildren _delayedNames;
    private readonly ClaimRace _race;
    private int _claiming;

    /// <summary>Prepares a queue. Sends nothing yet.</summary>
    /// <param name="client">The session to use.</param>
    /// <param name="path">The parent of the queue's znodes; created if it is missing.</param>
    public CoordQueue(ICoordClient client, string path)
        : this(client, path, null)
    {
    }

    /// <summary>Prepares a queue. Sends nothing yet.</summary>
    /// <param name="client">The session to use.</param>
    /// <param name="path">The parent of the queue's znodes; created if it is missing.</param>
    /// <param name="options">What to do with entries that fail; null for the defaults.</param>
    public CoordQueue(ICoordClient client, string path, CoordQueueOptions? options)
        : this(new Sessions(client), path, options)
    {
    }

    /// <summary>
    /// Like the other constructor, but uses the sessions of a data source. If one is lost, it uses the next.
    /// </summary>
    /// <param name="source">The sessions to use, one after the other.</param>
    /// <param name="path">The parent of the queue's znodes; created if it is missing.</param>
    public CoordQueue(CoordDataSource source, string path)
        : this(source, path, null)
    {
    }

    /// <summary>
    /// Like the other constructor, but uses the sessions of a data source. If one is lost, it uses the next.
    /// </summary>
    /// <param name="source">The sessions to use, one after the other.</param>
    /// <param name="path">The parent of the queue's znodes; created if it is missing.</param>
    /// <param name="options">What to do with entries that fail; null for the defaults.</param>
    public CoordQueue(CoordDataSource source, string path, CoordQueueOptions? options)
        : this(new Sessions(source), path, options)
    {
    }

    private CoordQueue(Sessions sessions, string path, CoordQueueOptions? options)
    {
        Path = Paths.Checked(path);
        _options = options ?? new();
        _options.Validate(path);
        _sessions = sessions;
        _entries = EntriesOf(path);
        _taken = Paths.Join(path, "taken");
        _delayed = Paths.Join(path, "delayed");
        _clock = sessions.Options.ScheduleClock;
        _entryNames = new(_entries, Comparer<string>.Create(CompareEntries));
        _takenNames = new(_taken, StringComparer.Ordinal);
        _delayedNames = new(_delayed, StringComparer.Ordinal);
        _race = new(_entries, _taken);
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
            Path, (client, token) => client.ExistsAsync(_entries, token), cancellationToken).ConfigureAwait(false);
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
        _sessions.WaitAsync(
            "queue",
            Path,
            timeout,
            async (client, wait) => await TakeFirstAsync(client, wait.Token).ConfigureAwait(false)
                ?? (wait.MayWait ? await WaitAsync(client, wait).ConfigureAwait(false) : null),
            cancellationToken);

    /// <summary>One attempt of <see cref="TryTakeAsync(TimeSpan, CancellationToken)"/>.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    public Task<QueueItem?> TryTakeAsync(CancellationToken cancellationToken) =>
        TryTakeAsync(TimeSpan.Zero, cancellationToken);

    internal static string EntriesOf(string queue) => Paths.Join(queue, "entries");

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

    private Task<bool> PutAsync(
        string parent, string prefix, ReadOnlyMemory<byte> data, CancellationToken cancellationToken) =>
        _sessions.WriteAsync(Path, (client, token) => PutAsync(client, parent, prefix, data, token), cancellationToken);

    private static async Task<bool> PutAsync(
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
                return true;
            }

            await client.EnsureAsync(parent, cancellationToken).ConfigureAwait(false);
        }
    }

    private DelayedEntries Delayed(ICoordClient client) => new(client, _delayed, _entries, _clock);

    /// <summary>
    /// Of all consumers that find the queue empty, only one watches it. The others stand in line behind it.
    /// </summary>
    private async Task<QueueItem?> WaitAsync(ICoordClient client, WaitLimit wait)
    {
        CancellationToken cancellationToken = wait.Token;
        var line = new WaitingLine(client, Paths.Join(Path, "waiting"), new());
        if (await line.EnterAsync(LockPart.Whole, wait).ConfigureAwait(false) is not { } turn)
        {
            // The first in the line may be frozen.
            return await TakeFirstAsync(client, cancellationToken).ConfigureAwait(false);
        }

        try
        {
            while (wait.MayWait)
            {
                Watched<ImmutableSortedSet<string>?>[] lists = await Task.WhenAll(
                    _delayedNames.WatchAsync(client, cancellationToken),
                    _entryNames.WatchAsync(client, cancellationToken),
                    _takenNames.WatchAsync(client, cancellationToken)).ConfigureAwait(false);
                // An event comes before any newer answer. So while there is none, the lists are of one moment.
                Task<QueueItem?> taking = Array.Exists(lists, static list => list.Changed.IsCompleted)
                    ? TakeFirstAsync(client, cancellationToken)
                    : TakeFirstAsync(client, lists[0].Value, lists[1].Value, lists[2].Value, cancellationToken);
                if (await taking.ConfigureAwait(false) is { } item)
                {
                    return item;
                }

                using var done = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
                Task due = Delayed(client).WaitForNextAsync(lists[0].Value ?? [], done.Token);
                await wait.UntilAsync(Task.WhenAny(lists[0].Changed, lists[1].Changed, lists[2].Changed, due))
                    .ConfigureAwait(false);
                await done.CancelAsync().ConfigureAwait(false);
            }

            return await TakeFirstAsync(client, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            line.LeaveAsync(turn).Forget();
        }
    }

    private async Task<QueueItem?> TakeFirstAsync(ICoordClient client, CancellationToken cancellationToken)
    {
        ImmutableSortedSet<string>?[] lists = await Task.WhenAll(
            _delayedNames.ReadAsync(client, cancellationToken),
            _entryNames.ReadAsync(client, cancellationToken),
            _takenNames.ReadAsync(client, cancellationToken)).ConfigureAwait(false);
        return await TakeFirstAsync(client, lists[0], lists[1], lists[2], cancellationToken).ConfigureAwait(false);
    }

    private async Task<QueueItem?> TakeFirstAsync(
        ICoordClient client, ImmutableSortedSet<string>? delayed, ImmutableSortedSet<string>? entries,
        ImmutableSortedSet<string>? taken, CancellationToken cancellationToken)
    {
        if (taken is null)
        {
            await client.EnsureAsync(_taken, cancellationToken).ConfigureAwait(false);
        }

        bool hasOthers = (entries?.Count ?? 0) > (taken?.Count ?? 0);
        (bool hasMoved, CoordException? refusal) = await Delayed(client)
            .MoveDueAsync(delayed ?? [], hasOthers, cancellationToken).ConfigureAwait(false);
        if (hasMoved)
        {
            entries = await _entryNames.ReadAsync(client, cancellationToken).ConfigureAwait(false);
            taken = await _takenNames.ReadAsync(client, cancellationToken).ConfigureAwait(false);
        }

        // Consumers of one session see the same first entry. Each goes on to one that no other is claiming.
        List<Task> others = [];
        HashSet<string> tried = [];
        foreach (string name in (entries ?? []).Where(IsFree))
        {
            if (!SharedStep.TryStart(
                client, Paths.Join(_taken, name), () => ClaimFirstAsync(client, FreeFrom(name), tried), out Task claim))
            {
                others.Add(claim);
                continue;
            }

            try
            {
                ClaimedItem? item = await Steps.OrUndoAsync(
                    (Task<ClaimedItem?>)claim, late => late?.UndoAsync() ?? Task.CompletedTask, cancellationToken)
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

        _entryNames.Forget();
        // If such a claim is refused, its entry stays. The queue must not look empty then.
        await Task.WhenAll(others).WaitAsync(cancellationToken).ConfigureAwait(false);
        // A bad entry must not block the others, but it must not stay unnoticed either.
        return refusal is null ? null : throw refusal;

        bool IsFree(string name) => taken?.Contains(name) != true && !tried.Contains(name);

        IEnumerable<string> FreeFrom(string first)
        {
            int start = entries!.IndexOf(first);
            return Enumerable.Range(start, entries.Count - start).Select(index => entries[index]).Where(IsFree);
        }
    }

    // By priority, then by age. After 2^31 entries the server's number overflows, and the names no longer show the age.
    private static int CompareEntries(string one, string other)
    {
        int order = string.CompareOrdinal(one, 0, other, 0, PrefixLength);
        order = order != 0 ? order : unchecked(NumberOf(one) - NumberOf(other));
        return order != 0 ? order : string.CompareOrdinal(one, other);

        static int NumberOf(string name) => name.Length > PrefixLength
            && int.TryParse(name.AsSpan(PrefixLength), CultureInfo.InvariantCulture, out int number) ? number : 0;
    }

    // Tries the first of these entries, or the first few if consumers of other sessions keep winning. Consumers of this
    // object that claim at the same time are at different entries already, and would only take each other's.
    private async Task<ClaimedItem?> ClaimFirstAsync(
        ICoordClient client, IEnumerable<string> free, HashSet<string> tried)
    {
        bool races = Interlocked.Increment(ref _claiming) == 1 && client.HasKnownOutcomes;
        try
        {
            string[] names = [.. free.Take(races ? _race.Width : 1)];
            if (names.Length > 1
                && await _race.TryReserveAsync(client, names, tried).ConfigureAwait(false) is { } reserved)
            {
                return await ClaimReservedAsync(client, reserved).ConfigureAwait(false);
            }

            if (tried.Contains(names[0]))
            {
                return null;
            }

            ClaimedItem? item = await ClaimAsync(client, names[0], reserved: null).ConfigureAwait(false);
            if (races)
            {
                _race.Note(passed: item is null ? null : 0);
            }

            return item;
        }
        finally
        {
            Interlocked.Decrement(ref _claiming);
        }
    }

    private async Task<ClaimedItem?> ClaimReservedAsync(ICoordClient client, ClaimRace.Reservation reserved)
    {
        ClaimedItem? item = null;
        try
        {
            return item = await ClaimAsync(client, reserved.Name, reserved).ConfigureAwait(false);
        }
        finally
        {
            if (item is null)
            {
                await reserved.UndoAsync(client).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    // The claim writes the entry's data again, so that the entry's version counts the attempts, also those that crash.
    private async Task<ClaimedItem?> ClaimAsync(ICoordClient client, string name, ClaimRace.Reservation? reserved)
    {
        string entry = Paths.Join(_entries, name);
        string claim = Paths.Join(_taken, name);
        ReadOnlyMemory<byte> id = Encoding.UTF8.GetBytes(Paths.Unique());
        bool counts = true;
        while (await client.ReadAsync(entry, CancellationToken.None).ConfigureAwait(false) is { } read)
        {
            if (read.Stat.NumChildren > 0)
            {
                throw new CoordException(
                    CoordErrorCode.NotEmpty, entry, $"{entry} has children, so nobody could complete it. Delete them");
            }

            // The entry was claimed before, probably since the caller's lists. A refused claim would cost a write.
            if (reserved is null && read.Stat.Version > 0 && await ExistsAsync(client, claim).ConfigureAwait(false))
            {
                return null;
            }

            CreatedZnode? node;
            try
            {
                node = await OwnNode.TryCommitAsync(client, claim, id, () =>
                {
                    CoordTransaction claiming = client.CreateTransaction();
                    reserved?.EndIn(claiming);
                    claiming.Create(claim, id, CreateMode.Ephemeral);
                    return counts
                        ? claiming.IfCreatedAt(entry, read.Stat.Czxid).Set(entry, read.Data, read.Stat.Version)
                        : claiming.IfCreatedAt(entry, read.Stat.Czxid).Check(entry);
                }).ConfigureAwait(false);
            }
            catch (TransactionFailedException e) when (reserved is not null && e.FailedIndex == 0)
            {
                // Somebody has deleted the reservation, and another consumer may have the entry by now.
                return null;
            }
            catch (TransactionFailedException e) when (e.Code == CoordErrorCode.BadVersion)
            {
                continue;
            }
            catch (CoordException e) when (counts && (ConcernsOneEntry(e) || e.Code == CoordErrorCode.QuotaExceeded))
            {
                // This consumer may not write the entry, or it is too large. It can still work on it.
                counts = false;
                continue;
            }

            return node is null ? null : await OfferAsync(client, node, entry, read).ConfigureAwait(false);
        }

        return null;
    }

    private static async Task<bool> ExistsAsync(ICoordClient client, string claim)
    {
        try
        {
            return await client.ReadAsync(claim, CancellationToken.None).ConfigureAwait(false) is not null;
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
        {
            return true;
        }
    }

    private async Task<ClaimedItem?> OfferAsync(ICoordClient client, CreatedZnode claim, string entry, ZnodeData read)
    {
        var item = new ClaimedItem(new(client, claim) { HasSharedName = true }, entry, read, _options);
        if (!_options.IsLast(item.Attempt - 1))
        {
            return item;
        }

        // The consumer of its last attempt has crashed, or could not move it.
        await item.BuryAsync().ConfigureAwait(false);
        return null;
    }
}
