using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Testing;

/// <summary>
/// A lock without a server, for unit tests of code that uses an <see cref="ICoordLock"/>. It has one holder at a time,
/// in the order of the requests, with rising fencing tokens. <see cref="Lose"/> takes it away, as the end of a session
/// does.
/// </summary>
/// <param name="path">Its name.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore is only awaited, so there is nothing to free.")]
public sealed class FakeCoordLock(string path = "/fake") : ICoordLock
{
    private readonly SemaphoreSlim _turn = new(1, 1);
    private FakeHandle? _holder;
    private long _token;

    /// <inheritdoc/>
    public string Path => path;

    /// <summary>The lock's holder; null if there is none.</summary>
    public CoordHandle? Holder => _holder;

    /// <summary>
    /// Takes the lock from its holder. The holder's token is cancelled, its guarded writes are refused, and the next
    /// waiter gets the lock.
    /// </summary>
    /// <returns>False if it was not held.</returns>
    public bool Lose() => _holder is { } holder && holder.End(isLost: true);

    /// <inheritdoc/>
    public async Task<CoordHandle> AcquireAsync(
        TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        await TryAcquireAsync(timeout ?? Timeout.InfiniteTimeSpan, cancellationToken).ConfigureAwait(false)
        ?? throw new TimeoutException($"{path} was not free in time");

    /// <inheritdoc/>
    public Task<CoordHandle> AcquireAsync(CancellationToken cancellationToken) => AcquireAsync(null, cancellationToken);

    /// <inheritdoc/>
    public async Task<CoordHandle?> TryAcquireAsync(
        TimeSpan timeout = default, CancellationToken cancellationToken = default) =>
        await _turn.WaitAsync(timeout, cancellationToken).ConfigureAwait(false)
            ? _holder = new FakeHandle(this, ++_token)
            : null;

    /// <inheritdoc/>
    public Task<CoordHandle?> TryAcquireAsync(CancellationToken cancellationToken) =>
        TryAcquireAsync(default, cancellationToken);

    /// <summary>The holder, if there is one.</summary>
    /// <param name="cancellationToken">Not used.</param>
    public Task<IReadOnlyList<LockContender>> GetContendersAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult<IReadOnlyList<LockContender>>(
            _holder is { } holder ? [new("fake", holder.FencingToken)] : []);

    /// <summary>Cancels the holder's <see cref="CoordHandle.RevocationRequested"/>.</summary>
    /// <param name="cancellationToken">Not used.</param>
    /// <returns>False if nobody held it.</returns>
    public Task<bool> RequestRevocationAsync(CancellationToken cancellationToken = default) =>
        Task.FromResult(_holder is { } holder && holder.Ask());

    private sealed class FakeHandle(FakeCoordLock owner, long token) : CoordHandle
    {
        private readonly CancellationTokenSource _lost = new();
        private readonly CancellationTokenSource _asked = new();
        private int _ended;

        public override string Path => string.Create(CultureInfo.InvariantCulture, $"{owner.Path}/{token}");

        public override long FencingToken => token;

        public override CancellationToken HandleLostToken => _lost.Token;

        public override CancellationToken RevocationRequested => _asked.Token;

        public override bool IsHeld => Volatile.Read(ref _ended) == 0;

        public override CoordTransaction CreateGuardedTransaction() => new FakeTransaction(this);

        // An ordinary transaction, so that a test can use any database.
        public override async Task<DbTransaction> BeginTransactionAsync(
            DbConnection connection, FencedTransactionOptions? options = null,
            CancellationToken cancellationToken = default)
        {
            ArgumentNullException.ThrowIfNull(connection);
            if (!IsHeld)
            {
                throw new NotHeldException(owner.Path);
            }

            if (connection.State != ConnectionState.Open)
            {
                await connection.OpenAsync(cancellationToken).ConfigureAwait(false);
            }

            IsolationLevel level = options?.IsolationLevel ?? IsolationLevel.Unspecified;
            return await connection.BeginTransactionAsync(level, cancellationToken).ConfigureAwait(false);
        }

        public override ValueTask DisposeAsync()
        {
            End(isLost: false);
            return ValueTask.CompletedTask;
        }

        public bool Ask()
        {
            _asked.Cancel();
            return IsHeld;
        }

        public bool End(bool isLost)
        {
            if (Interlocked.Exchange(ref _ended, 1) != 0)
            {
                return false;
            }

            if (isLost)
            {
                _lost.Cancel();
            }

            owner._holder = null;
            owner._turn.Release();
            return true;
        }
    }

    /// <summary>
    /// A transaction that writes nothing. Like a real one, it is refused once the lock is no longer held.
    /// </summary>
    private sealed class FakeTransaction(FakeHandle handle) : CoordTransaction
    {
        public override CoordTransaction Create(
            string path, ReadOnlyMemory<byte> data = default, CreateMode mode = CreateMode.Persistent,
            IReadOnlyList<Acl>? acl = null, TimeSpan? ttl = null) => this;

        public override CoordTransaction Set(
            string path, ReadOnlyMemory<byte> data, int version = CoordClient.AnyVersion) => this;

        public override CoordTransaction Delete(string path, int version = CoordClient.AnyVersion) => this;

        public override CoordTransaction Check(string path, int version = CoordClient.AnyVersion) => this;

        public override async Task<IReadOnlyList<TransactionResult>> CommitAsync(
            CancellationToken cancellationToken = default)
        {
            TransactionOutcome outcome = await TryCommitAsync(cancellationToken).ConfigureAwait(false);
            return outcome.Committed
                ? outcome.Results
                : throw new TransactionFailedException(outcome.Code, handle.Path, outcome.FailedIndex);
        }

        public override Task<TransactionOutcome> TryCommitAsync(CancellationToken cancellationToken = default) =>
            Task.FromResult(handle.IsHeld
                ? new TransactionOutcome(CoordErrorCode.Ok, -1, [])
                : new TransactionOutcome(CoordErrorCode.NoNode, 0, []));
    }
}
