using Microsoft.Extensions.Logging;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Hosting;

/// <summary>One time that a host asks for a singleton's lock, and works under it.</summary>
internal sealed class SingletonTerm
{
    // A key that keeps failing records its error only this often.
    private static readonly TimeSpan ErrorEvery = TimeSpan.FromMinutes(1);

    private readonly SingletonKey _key;
    private readonly SingletonClass _kind;
    private readonly SingletonHost _host;
    private readonly TaskCompletionSource _asked = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _wasRemoved;
    private volatile bool _wasGranted;
    private long _keyCzxid;
    private int _stateBytes;

    /// <summary>Makes it the key's term. Call it under the loop's gate.</summary>
    public SingletonTerm(SingletonKey key, WorkAttempt attempt)
    {
        (_key, _kind, _host, Attempt) = (key, key.Class, key.Class.Host, attempt);
        key.Term = this;
        key.Loop.Reconsider(key);
    }

    public WorkAttempt Attempt { get; }

    /// <summary>Ends when the server has the request for the lock, or the term has ended without that.</summary>
    public Task Asked => _asked.Task;

    /// <summary>Whether the term has ended because the class has no such key, or because its key was removed.</summary>
    public bool WasRemoved => _wasRemoved;

    /// <summary>Whether the term has got the lock.</summary>
    public bool WasGranted => _wasGranted;

    /// <summary>Whether the term has ended because the key is paused.</summary>
    public bool IsPaused { get; private set; }

    private CancellationToken Stop => Attempt.Stop.Token;

    private string Title => _kind.TitleOf(_key.Name);

    private string StatePath => _host.Paths.StateOf(_kind.Name, _key.Name);

    private string KeyPath => _host.Paths.KeyOf(_kind.Name, _key.Name);

    /// <summary>Runs the work on the caller's scheduler, under the lock. It logs the errors of both.</summary>
    /// <param name="work">Gets the lock, the stored state, and the token that tells it to stop.</param>
    public async Task RunAsync(Func<CoordHandle, ReadOnlyMemory<byte>, CancellationToken, Task> work)
    {
        try
        {
            await Task.Delay(Attempt.Rest, _host.Clock, Stop).ConfigureAwait(true);
            if (await PrepareAsync().ConfigureAwait(true) is { } client)
            {
                await HoldAsync(client, work).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (!Stop.IsCancellationRequested)
        {
            _kind.Report(Title, e);
        }
        catch (Exception)
        {
            // The singleton moves, is paused, or its host stops.
        }
        finally
        {
            lock (_key.Loop.Gate)
            {
                _key.Term = _key.Term == this ? null : _key.Term;
                IsPaused |= _kind.RecordOf(_key.Name).Paused is not null;
            }

            _asked.TrySetResult();
        }
    }

    /// <summary>Writes the state, if the lock is still held and the key has not been removed.</summary>
    public async Task WriteStateAsync(CoordHandle hold, ReadOnlyMemory<byte> state, CancellationToken cancellationToken)
    {
        // A key's state passes a full tree only with the room that it has, or that adding the key has counted.
        bool needsRoom = _kind.IsKeyed && state.Length > Math.Max(_stateBytes, SingletonZnodes.CountedStateBytes);
        CoordTransaction write = needsRoom
            ? ((HeldZnode)hold).Guard(_host.Source.Current.UsingReserve(ReserveLevel.Keys).CreateTransaction())
            : hold.CreateGuardedTransaction();
        if (_kind.IsKeyed)
        {
            write.IfCreatedAt(KeyPath, _keyCzxid).Check(KeyPath);
        }

        try
        {
            await write.Set(StatePath, state).CommitAsync(cancellationToken).ConfigureAwait(false);
            _stateBytes = state.Length;
        }
        catch (TransactionFailedException e) when (_kind.IsKeyed && e.FailedIndex == 1)
        {
            // The watch of the key is about to say the same. Until then, this would count as the work's failure.
            EndAsRemoved();
            throw new OperationCanceledException($"The key of {Title} was removed.", e, Stop);
        }
    }

    private SingletonZnodes ZnodesOf(CoordClient client) => new(client, _host.Paths, _kind.Name, _key.Name);

    // Returns null if the singleton must not run here, or the class has no such key.
    private async Task<CoordClient?> PrepareAsync()
    {
        if (_host.IsLeaving)
        {
            return null;
        }

        await _kind.ClaimAsync().WaitAsync(Stop).ConfigureAwait(false);
        CoordClient client = await _kind.SourceOf(_key.Name).GetAsync(Stop).ConfigureAwait(false);
        _wasRemoved = !await ZnodesOf(client).PrepareAsync(_kind.IsKeyed, _host.Acl, Stop).ConfigureAwait(false);
        return _wasRemoved ? null : client;
    }

    private async Task HoldAsync(
        CoordClient client, Func<CoordHandle, ReadOnlyMemory<byte>, CancellationToken, Task> work)
    {
        var election = new CoordElection(client, _key.LockPath, ThisProcess.Name)
        {
            HasPlace = () =>
            {
                _asked.TrySetResult();
                Attempt.LeavePlace();
            },
        };
        try
        {
            await election.RunOrWithdrawAsync(client, (hold, lost) => WorkAsync(client, hold, work, lost), Stop)
                .ConfigureAwait(false);
        }
        finally
        {
            if (WasRemoved)
            {
                await ZnodesOf(client).CleanUpAsync(CancellationToken.None).ConfigureAwait(false);
            }
        }
    }

    private async Task WorkAsync(
        CoordClient client, CoordHandle hold, Func<CoordHandle, ReadOnlyMemory<byte>, CancellationToken, Task> work,
        CancellationToken lost)
    {
        _wasGranted = true;
        Attempt.Granted();
        long began = _host.Clock.GetTimestamp();
        using var ended = new CancellationTokenSource();
        Task recovery = Task.CompletedTask;
        try
        {
            // The session that got the lock has seen all writes of earlier holders, and every pause before its grant.
            Task<bool> hasKey = _kind.IsKeyed ? WatchKeyAsync(client) : Task.FromResult(true);
            Task<ZnodeData?> status = client.ReadAsync(_host.Paths.StatusOf(_kind.Name, _key.Name), lost);
            Task<ReadOnlyMemory<byte>> state = ReadStateAsync(client, lost);
            await Task.WhenAll(hasKey, status, state).ConfigureAwait(true);
            SingletonRecord record = SingletonRecord.Parse(await status.ConfigureAwait(true));
            IsPaused = record.Paused is not null;
            _kind.Fault = null;

            // After a pause of the process, the token may be late. IsHeld checks the clock.
            if (IsPaused || !await hasKey.ConfigureAwait(true) || !hold.IsHeld || lost.IsCancellationRequested)
            {
                return;
            }

            if (record is { IsFailing: true, Error: { } last })
            {
                recovery = RecoverAsync(last.Proof, ended.Token);
            }

            LogLevel level = _kind.IsKeyed ? LogLevel.Debug : LogLevel.Information;
            SingletonLog.Works(_kind.Log, level, Title, hold.FencingToken);
            await work(hold, await state.ConfigureAwait(true), lost).ConfigureAwait(true);
            if (record.IsFailing && !lost.IsCancellationRequested)
            {
                await RecoverAsync(TimeSpan.Zero, CancellationToken.None).ConfigureAwait(false);
            }
        }
        catch (Exception e) when (!hold.IsHeld)
        {
            Exception? error = e is OperationCanceledException ? null : e;
            LogLevel level = _host.IsLeaving ? LogLevel.Debug : _kind.LevelOf("lost", error, LogLevel.Warning);
            SingletonLog.Lost(_kind.Log, level, Title, error);
        }
        catch (OperationCanceledException) when (lost.IsCancellationRequested || WasRemoved)
        {
            // The singleton moves, is paused or removed, or its host stops.
        }
        catch (Exception e) when (lost.IsCancellationRequested)
        {
            // Work that was told to stop may throw anything, as a database's driver does. That is no failure.
            LogLevel level = _kind.LevelOf("stopped", e, LogLevel.Warning);
            SingletonLog.Failed(_kind.Log, level, Title, e);
        }
        catch (Exception e)
        {
            TimeSpan lasted = _host.Clock.GetElapsedTime(began);
            LogLevel level = _kind.LevelOf("failed", e, LogLevel.Error);
            SingletonLog.Failed(_kind.Log, level, Title, e);
            SingletonTelemetry.Failed(_kind.Name);
            await ended.CancelAsync().ConfigureAwait(false);
            await recovery.ConfigureAwait(false);
            await RecordFailureAsync(e, lasted).ConfigureAwait(false);
            _key.Failed(this);
        }
        finally
        {
            await ended.CancelAsync().ConfigureAwait(false);
        }
    }

    private async Task<ReadOnlyMemory<byte>> ReadStateAsync(CoordClient client, CancellationToken lost)
    {
        ZnodeData? stored = await client.ReadAsync(StatePath, lost).ConfigureAwait(false);

        // If the key was removed and added again while a term asked for the lock, the lock has created this znode as
        // its parent, without the protection of a login.
        IReadOnlyList<Acl> ofParents = _host.Source.Options.DefaultAcl;
        if (_kind.IsKeyed && stored is { Data.IsEmpty: true, Stat.Aversion: 0 } && _host.Acl != ofParents
            && (await client.GetAclAsync(StatePath, lost).ConfigureAwait(false)).Entries.SequenceEqual(ofParents))
        {
            await client.TrySetAclAsync(StatePath, _host.Acl, aclVersion: 0, lost).ConfigureAwait(false);
        }

        _stateBytes = stored?.Data.Length ?? 0;
        return stored?.Data ?? default;
    }

    private Task RecordFailureAsync(Exception error, TimeSpan lasted)
    {
        var failure = new WorkError(ErrorText.Of(error), _host.Clock.GetUtcNow(), ThisProcess.Name, lasted);
        return ChangeRecordAsync(_kind.HasFewRecords ? ReserveLevel.State : ReserveLevel.Keys, record =>
            record is { IsFailing: true, Error: { } last } && (failure.At - last.At).Duration() < ErrorEvery
                ? null
                : record with { Error = failure, ErrorHost = _host.Id, IsFailing = true });
    }

    private async Task RecoverAsync(TimeSpan after, CancellationToken ended)
    {
        await Task.Delay(after, _host.Clock, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!ended.IsCancellationRequested)
        {
            await ChangeRecordAsync(
                ReserveLevel.State, static record => record.IsFailing ? record with { IsFailing = false } : null)
                .ConfigureAwait(false);
        }
    }

    // The work goes on without its status.
    private async Task ChangeRecordAsync(ReserveLevel reserve, Func<SingletonRecord, SingletonRecord?> change)
    {
        try
        {
            // A class of fixed singletons does not grow with the application.
            CoordClient client = _host.Source.Current.UsingReserve(_kind.IsKeyed ? reserve : ReserveLevel.Cluster);
            await ZnodesOf(client).ChangeRecordAsync(_kind.IsKeyed, _host.Acl, change, Stop).ConfigureAwait(false);
        }
        catch (KeyNotFoundException)
        {
            // The key was removed.
        }
        catch (Exception e) when (e is CoordException or ObjectDisposedException or OperationCanceledException)
        {
            _kind.Report(Title, e);
        }
    }

    // Returns false if the key was removed while this term waited for the lock.
    private async Task<bool> WatchKeyAsync(CoordClient client)
    {
        Watched<Stat?> added = await client.LookAndWatchAsync(KeyPath, Stop).ConfigureAwait(false);
        _wasRemoved = added.Value is null;
        if (added.Value is { } stat)
        {
            _keyCzxid = stat.Czxid;
            EndWithKeyAsync(client, added.Changed).Forget();
        }

        return added.Value is not null;
    }

    // The list of keys would not show a key that is removed and added again at once. This watch does.
    private async Task EndWithKeyAsync(CoordClient client, Task changed)
    {
        try
        {
            while (await Task.WhenAny(Attempt.Ended, changed).ConfigureAwait(false) == changed)
            {
                (Stat? stat, changed) = await client.LookAndWatchAsync(KeyPath, Stop).ConfigureAwait(false);
                if (stat?.Czxid != _keyCzxid)
                {
                    EndAsRemoved();
                    return;
                }
            }
        }
        catch (CoordException e) when (e is not SessionLostException)
        {
            // From now on nobody would notice a removal.
            await TokenThreads.CancelAsync(Attempt.Stop).ConfigureAwait(false);
        }
    }

    private void EndAsRemoved()
    {
        _wasRemoved = true;
        _ = TokenThreads.CancelAsync(Attempt.Stop);
    }
}
