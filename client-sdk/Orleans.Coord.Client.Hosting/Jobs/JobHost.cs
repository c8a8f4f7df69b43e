using Microsoft.Extensions.DependencyInjection;

namespace Orleans.Coord.Client.Hosting;

/// <summary>What the jobs of one host and one client share.</summary>
internal sealed class JobHost
{
    public JobHost(
        IServiceProvider services, CoordDataSource source, string? clientKey, LastTries lastTries,
        CancellationToken stopping, CancellationToken stopped)
    {
        (Services, LastTries, Stopping, Stopped) = (services, lastTries, stopping, stopped);
        Work = services.GetRequiredService<WorkHost>();
        Clock = new(source, clientKey is null ? services.GetService<ReferenceClock>() : null, Work, Gate);
        Work.Gate.Changed += FollowStandby;
        FollowStandby();

        void FollowStandby() => Gate.Set(Closures.Standby, !Work.Gate.IsOpen);
    }

    /// <summary>The application's services.</summary>
    public IServiceProvider Services { get; }

    public WorkHost Work { get; }

    /// <summary>Closed during standby, and while the clock is wrong.</summary>
    public WorkGate Gate { get; } = new();

    public JobClock Clock { get; }

    public LastTries LastTries { get; }

    /// <summary>Cancelled when the host begins to stop. No run begins after that.</summary>
    public CancellationToken Stopping { get; }

    /// <summary>Cancelled when the host no longer waits for its runs.</summary>
    public CancellationToken Stopped { get; }

    /// <summary>Its name in the jobs' locks. The other hosts find it there by the id at its end.</summary>
    public string Candidate => $"{ThisProcess.Name} {Work.Id}";

    public CauseLog Causes { get; } = new(TimeProvider.System);

    /// <summary>Waits until a run may begin. Dispose the result when its work has ended.</summary>
    public async Task<IDisposable> AdmitAsync(bool isLastTry, CancellationToken stop)
    {
        // After a jump of the clock, the next check either ends the doubt or closes the gate.
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stop, Gate.Closed);
        for (_ = Clock.Now; Clock.IsInDoubt;)
        {
            await Task.Delay(Refusals.Pause, end.Token).ConfigureAwait(false);
        }

        end.Token.ThrowIfCancellationRequested();
        return await LastTries.EnterAsync(isLastTry, end.Token).ConfigureAwait(false);
    }
}
