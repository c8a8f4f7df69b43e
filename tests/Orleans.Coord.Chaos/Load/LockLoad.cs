using Orleans.Coord.Chaos.Checks;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace Orleans.Coord.Chaos.Load;

/// <summary>
/// Sessions contend for one lock. Two never hold it at once, by the clock: a starved machine may cancel the lost token
/// late. Fencing tokens rise, and a guarded write of one who has lost it is refused.
/// </summary>
internal sealed class LockLoad(Run run) : ILoad
{
    private const string Path = "/chaos/lock";
    private const string Guarded = "/chaos/guarded";

    private readonly Lock _gate = new();
    private readonly FencedWrites _writes = new(Guarded);
    private CoordHandle? _holder;
    private long _newestToken;
    private int _grants;

    public string Summary => $"{_grants} lock grants";

    public Task PrepareAsync(CoordClient client) => client.TryCreateAsync(Guarded);

    public async Task RunAsync(int actor)
    {
        SplitMix64 choices = run.Choices(actor);
        await run.LiveAsync(async client =>
        {
            var mutex = new CoordLock(client, Path);
            while (!run.Stop.IsCancellationRequested)
            {
                await using CoordHandle handle = await mutex.AcquireAsync(cancellationToken: run.Stop);
                CancellationToken lost = handle.HandleLostToken;
                Enter(handle);
                try
                {
                    // It is made while the lock is held, and sent after that: the write of a holder that was paused.
                    CoordTransaction late = handle.CreateGuardedTransaction().Set(Guarded, default);
                    await WriteGuardedAsync(handle);
                    await Task.Delay(choices.Below(100 + (20 * run.Slowness)), lost);
                    if (choices.Below(4) == 0)
                    {
                        Leave(handle);
                        await handle.DisposeAsync();
                        _writes.AfterRelease(handle.FencingToken, (await late.TryCommitAsync()).Committed);
                    }
                }
                catch (OperationCanceledException)
                {
                    // Lost: the work is over at once.
                }
                finally
                {
                    Leave(handle);
                }
            }
        });
    }

    public Task FinishAsync(CoordClient client)
    {
        _writes.Check().ToList().ForEach(run.Report);
        return Task.CompletedTask;
    }

    // If the lock is lost meanwhile, the write is refused: that is what the guard is for.
    private async Task WriteGuardedAsync(CoordHandle handle)
    {
        TransactionOutcome outcome = await handle.CreateGuardedTransaction().Set(Guarded, default).TryCommitAsync();
        if (outcome.Committed)
        {
            _writes.Wrote(handle.FencingToken, ((SetResult)outcome.Results[^1]).Stat.Version);
        }
    }

    private void Enter(CoordHandle handle)
    {
        lock (_gate)
        {
            if (!handle.IsHeld)
            {
                // Granted and lost before we came here: nothing was promised.
                return;
            }

            if (_holder is { IsHeld: true } other)
            {
                run.Report($"{Path}: granted to {handle.Path} while {other.Path} holds it");
            }

            if (handle.FencingToken <= _newestToken)
            {
                run.Report($"{Path}: token {handle.FencingToken} came after {_newestToken}");
            }

            _newestToken = handle.FencingToken;
            _holder = handle;
            _grants++;
        }
    }

    private void Leave(CoordHandle handle)
    {
        lock (_gate)
        {
            if (ReferenceEquals(_holder, handle))
            {
                _holder = null;
            }
        }
    }
}
