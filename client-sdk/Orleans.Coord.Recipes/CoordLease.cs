using System.Data.Common;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Orleans.Coord.Recipes;

/// <summary>A lease as it was granted or last renewed.</summary>
/// <param name="Owner">The name that its owner gave.</param>
/// <param name="Duration">How long it lasts after each renewal.</param>
/// <param name="FencingToken">Higher for each later grant; a renewal keeps it. It renews and releases the
/// lease.</param>
/// <param name="ExpiresAt">Its end by the servers' clock, for people to read. An owner counts the duration on its own
/// clock, from before its call.</param>
public sealed record LeaseGrant(string Owner, TimeSpan Duration, long FencingToken, DateTimeOffset ExpiresAt);

/// <summary>
/// A right that one owner has for a fixed time. Unlike a lock it belongs to no session: it outlives its process, and
/// any process that knows the fencing token can renew or release it. The servers' time decides when it expires. Safe
/// for concurrent use.
/// </summary>
/// <remarks>
/// The znode <c>holder</c> describes the grant, and its modification time is the last renewal. Beside it is a znode
/// with a name that no other grant has. Each change touches that one too, so it cannot hit a later grant.
/// </remarks>
public sealed class CoordLease
{
    // Each leader stamps writes with a time that is at most 10 s from the middle one of the members' clocks.
    private static readonly TimeSpan LeadersDifferBy = TimeSpan.FromSeconds(20);

    private readonly Sessions _sessions;
    private readonly string _holder;
    private volatile FencedGrant? _fenced;

    /// <summary>Prepares a lease. Sends nothing yet.</summary>
    /// <param name="client">The session to read and write with.</param>
    /// <param name="path">The lease's name: the parent of its znodes; created if it is missing.</param>
    public CoordLease(ICoordClient client, string path)
        : this(new Sessions(client), path)
    {
    }

    /// <summary>
    /// Like the other constructor, but uses the sessions of a data source. If one is lost, it uses the next.
    /// </summary>
    /// <param name="source">The sessions to use, one after the other.</param>
    /// <param name="path">The lease's name: the parent of its znodes; created if it is missing.</param>
    public CoordLease(CoordDataSource source, string path)
        : this(new Sessions(source), path)
    {
    }

    private CoordLease(Sessions sessions, string path)
    {
        Path = Paths.Checked(path);
        _sessions = sessions;
        _holder = Paths.Join(path, "holder");
    }

    /// <summary>The lease's name.</summary>
    public string Path { get; }

    /// <summary>Takes the lease if it is free or has expired. Returns null otherwise, whoever the owner is.</summary>
    /// <param name="owner">The new owner's name, which others can read.</param>
    /// <param name="duration">How long the lease lasts, from 1 ms to ten years.</param>
    /// <param name="cancellationToken">Stops waiting. The lease may still be granted, and then expires.</param>
    /// <exception cref="CoordTimeoutException">No server answers. The lease may still be granted.</exception>
    /// <exception cref="FormatException">The znodes at this path are not those of a lease.</exception>
    public Task<LeaseGrant?> TryAcquireAsync(
        string owner, TimeSpan duration, CancellationToken cancellationToken = default)
    {
        ArgumentException.ThrowIfNullOrEmpty(owner);
        ArgumentOutOfRangeException.ThrowIfLessThan(duration, TimeSpan.FromMilliseconds(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(duration, TimeSpan.FromDays(3653));
        var wanted = new LeaseRecord(Paths.Unique(), owner, duration, Term: 0);
        return RecipeTelemetry.WaitAsync(
            "lease", Path, cancellationToken,
            caller => RunAsync((client, token) => AcquireAsync(client, wanted, token), caller));
    }

    /// <summary>
    /// Starts the lease's duration again. Returns null if it was released, or granted again. An expired lease that
    /// nobody has taken can be renewed.
    /// </summary>
    /// <param name="fencingToken">The token of the grant.</param>
    /// <param name="cancellationToken">Stops waiting. The lease may still be renewed.</param>
    /// <exception cref="CoordTimeoutException">No server answers. The lease may still be renewed.</exception>
    public async Task<LeaseGrant?> TryRenewAsync(long fencingToken, CancellationToken cancellationToken = default)
    {
        LeaseGrant? renewed = await RunAsync(
            (client, token) => RenewAsync(client, fencingToken, token), cancellationToken).ConfigureAwait(false);
        if (renewed is null)
        {
            RecipeTelemetry.Lost("lease");
        }

        return renewed;
    }

    /// <summary>Frees the lease at once. Does nothing if it was released, or granted again.</summary>
    /// <param name="fencingToken">The token of the grant.</param>
    /// <param name="cancellationToken">Stops waiting. The lease may still be released.</param>
    /// <exception cref="CoordTimeoutException">No server answers. The lease may still be released.</exception>
    public Task ReleaseAsync(long fencingToken, CancellationToken cancellationToken = default) => RunAsync(
        async (client, token) =>
            await ReadAsync(client, token).ConfigureAwait(false) is { } held && held.Stat.Czxid == fencingToken
                ? await TryCommitAsync(client.CreateTransaction().Delete(MarkOf(held.Record)).Delete(_holder), token)
                    .ConfigureAwait(false)
                : null,
        cancellationToken);

    /// <summary>Reads the last grant, which may have expired; null if the lease is free.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    public Task<LeaseGrant?> GetAsync(CancellationToken cancellationToken = default) => RunAsync(
        async (client, token) => (await ReadAsync(client, token).ConfigureAwait(false))?.Grant, cancellationToken);

    /// <summary>
    /// Begins a fenced transaction in PostgreSQL. It never commits after a later owner's fenced transaction has begun,
    /// and it sees all that earlier owners have committed in theirs. An expired lease that nobody has taken still
    /// counts. Only what is read and written inside fenced transactions is protected.
    /// </summary>
    /// <param name="fencingToken">The token of the grant.</param>
    /// <param name="connection">An <c>NpgsqlConnection</c>. If it is closed, it is opened, and stays open.</param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="cancellationToken">Cancels the call, which may wait for an earlier owner's transaction.</param>
    /// <returns>The connection's own transaction. You commit and dispose it.</returns>
    /// <exception cref="NotHeldException">The lease was released, or granted again.</exception>
    /// <exception cref="NotSupportedException">The connection cannot be fenced. The message says why.</exception>
    /// <exception cref="CoordTimeoutException">No server answers.</exception>
    public Task<DbTransaction> BeginTransactionAsync(
        long fencingToken, DbConnection connection, FencedTransactionOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ReopenGuard.MarkCaller();
        return BeginAsync(fencingToken, connection, options, cancellationToken);
    }

    /// <inheritdoc cref="BeginTransactionAsync(long, DbConnection, FencedTransactionOptions, CancellationToken)"/>
    public Task<DbTransaction> BeginTransactionAsync(
        long fencingToken, DbConnection connection, CancellationToken cancellationToken) =>
        BeginTransactionAsync(fencingToken, connection, null, cancellationToken);

    // The number of the leader whose writes the server has applied last; 0 if it does not tell.
    private static async Task<long> TermAsync(ICoordClient client, CancellationToken cancellationToken) =>
        client is CoordClient own ? await own.GetTermAsync(cancellationToken).ConfigureAwait(false) : 0;

    // Returns null if somebody else was faster.
    private static async Task<IReadOnlyList<TransactionResult>?> TryCommitAsync(
        CoordTransaction change, CancellationToken cancellationToken)
    {
        try
        {
            return await change.CommitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (TransactionFailedException e) when (
            e.Code is CoordErrorCode.NoNode or CoordErrorCode.NodeExists or CoordErrorCode.BadVersion)
        {
            return null;
        }
    }

    // Every step begins with a read that shows what an earlier try has done, so it may be repeated.
    private Task<T> RunAsync<T>(
        Func<ICoordClient, CancellationToken, Task<T>> step, CancellationToken cancellationToken) =>
        _sessions.RunAsync(Path, (client, token) => client.InsistAsync(() => step(client, token)), cancellationToken);

    private async Task<LeaseGrant?> AcquireAsync(
        ICoordClient client, LeaseRecord wanted, CancellationToken cancellationToken)
    {
        while (true)
        {
            Held? held = await ReadAsync(client, cancellationToken).ConfigureAwait(false);
            if (held?.Record.Id == wanted.Id)
            {
                return held.Grant;
            }

            CoordTransaction change = client.CreateTransaction();
            if (held is null)
            {
                await OwnNode.EnsureAsync(client, Path, CreateMode.Container).WaitAsync(cancellationToken)
                    .ConfigureAwait(false);
            }
            else if (await HasExpiredAsync(client, held, cancellationToken).ConfigureAwait(false) == false)
            {
                return null;
            }
            else
            {
                change.Delete(MarkOf(held.Record)).Delete(_holder, held.Stat.Version);
            }

            byte[] data = await StampAsync(client, wanted, cancellationToken).ConfigureAwait(false);
            await TryCommitAsync(change.Create(_holder, data).Create(MarkOf(wanted)), cancellationToken)
                .ConfigureAwait(false);
        }
    }

    private async Task<LeaseGrant?> RenewAsync(ICoordClient client, long token, CancellationToken cancellationToken)
    {
        if (await ReadAsync(client, cancellationToken).ConfigureAwait(false) is not { } held
            || held.Stat.Czxid != token)
        {
            return null;
        }

        byte[] data = await StampAsync(client, held.Record, cancellationToken).ConfigureAwait(false);
        return await TryCommitAsync(
            client.CreateTransaction().Check(MarkOf(held.Record)).Set(_holder, data), cancellationToken)
            .ConfigureAwait(false) is [_, SetResult renewed]
            ? (held with { Stat = renewed.Stat }).Grant
            : null;
    }

    private async Task<DbTransaction> BeginAsync(
        long fencingToken, DbConnection connection, FencedTransactionOptions? options,
        CancellationToken cancellationToken)
    {
        if (_fenced is not { } grant || grant.Token != fencingToken)
        {
            _fenced = grant = await RunAsync(
                (client, token) => FenceAsync(client, fencingToken, token), cancellationToken).ConfigureAwait(false);
        }

        return await grant.Fence.BeginAsync(connection, options, ConfirmAsync, cancellationToken).ConfigureAwait(false);

        Task<bool> ConfirmAsync() => _sessions.RunAsync(
            Path,
            (client, token) => Fence.PassesAsync(client, () => client.CreateTransaction().Check(grant.Mark), token),
            cancellationToken);
    }

    private async Task<FencedGrant> FenceAsync(ICoordClient client, long token, CancellationToken cancellationToken)
    {
        if (await ReadAsync(client, cancellationToken).ConfigureAwait(false) is not { } held
            || held.Stat.Czxid != token)
        {
            throw new NotHeldException(Path);
        }

        Fence fence = await Fence.OfLeaseAsync(client, Path, token, cancellationToken).ConfigureAwait(false);
        return new(token, MarkOf(held.Record), fence);
    }

    // Only a write tells the servers' time. The term is read before the renewal and after this write. If it is the
    // same, one leader has stamped both. Otherwise the lease lasts as much longer as two leaders' clocks can differ.
    // Returns null if the grant is gone.
    private async Task<bool?> HasExpiredAsync(ICoordClient client, Held held, CancellationToken cancellationToken)
    {
        CoordResult<Stat> now =
            await client.TrySetAsync(MarkOf(held.Record), default, cancellationToken).ConfigureAwait(false);
        if (!now.Succeeded)
        {
            return (await ReadAsync(client, cancellationToken).ConfigureAwait(false))?.Record.Id == held.Record.Id
                ? throw new FormatException(
                    $"Somebody has deleted {MarkOf(held.Record)}. Delete {_holder} too, once its owner has stopped")
                : null;
        }

        long term = await TermAsync(client, cancellationToken).ConfigureAwait(false);
        TimeSpan margin = term != 0 && term == held.Record.Term ? TimeSpan.Zero : LeadersDifferBy;
        return TimeSpan.FromMilliseconds(now.Value.Mtime - held.Stat.Mtime) > held.Record.Duration + margin;
    }

    private static async Task<byte[]> StampAsync(
        ICoordClient client, LeaseRecord record, CancellationToken cancellationToken) =>
        JsonSerializer.SerializeToUtf8Bytes(
            record with { Term = await TermAsync(client, cancellationToken).ConfigureAwait(false) },
            LeaseJson.Default.LeaseRecord);

    private async Task<Held?> ReadAsync(ICoordClient client, CancellationToken cancellationToken)
    {
        if (await client.TryGetAsync(_holder, ReadMode.Linearizable, cancellationToken).ConfigureAwait(false)
            is not { } node)
        {
            return null;
        }

        try
        {
            return JsonSerializer.Deserialize(node.Data.Span, LeaseJson.Default.LeaseRecord)
                is { Id.Length: > 0, Owner: not null } record
                ? new(record, node.Stat)
                : throw new JsonException("It names no owner");
        }
        catch (JsonException e)
        {
            throw new FormatException($"{_holder} does not describe a lease: {e.Message}", e);
        }
    }

    private string MarkOf(LeaseRecord record) => Paths.Join(Path, record.Id);

    private sealed record FencedGrant(long Token, string Mark, Fence Fence);

    private sealed record Held(LeaseRecord Record, Stat Stat)
    {
        public LeaseGrant Grant => new(
            Record.Owner, Record.Duration, Stat.Czxid,
            DateTimeOffset.FromUnixTimeMilliseconds(Stat.Mtime) + Record.Duration);
    }
}

/// <summary>The data of a lease's znode <c>holder</c>.</summary>
internal sealed record LeaseRecord(string Id, string Owner, TimeSpan Duration, long Term);

/// <summary>Reads and writes leases without reflection.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(LeaseRecord))]
internal sealed partial class LeaseJson : JsonSerializerContext;
