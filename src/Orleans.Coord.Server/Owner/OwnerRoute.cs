using System.Diagnostics.CodeAnalysis;
using Orleans.Coord.Gateway;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Owner;
using Orleans.Coord.Grains.Znodes;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Silo;

namespace Orleans.Coord.Server.Owner;

/// <summary>
/// This silo's way to the owner of one epoch. Its sessions, its znode grains and the sockets of its port reach session
/// grains there, and all these connections end with the route. So none has to find out by a time-out that the owner has
/// changed.
/// </summary>
/// <param name="owner">Null while no silo of this cluster owns the log.</param>
/// <param name="epoch">That owner's epoch.</param>
/// <param name="grains">Those of this silo.</param>
/// <param name="doubt">Called when the owner has not taken a connection.</param>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer, so it holds no resource.")]
internal sealed class OwnerRoute(SiloAddress? owner, long epoch, IGrainFactory grains, Action doubt)
{
    // A client that waits here is served as soon as the owner is. One that is turned away would back off first.
    private const int PatienceMs = 5000;

    private readonly CancellationTokenSource _ends = new();
    private TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isFull;
    private long _wroteAtMs = long.MinValue / 2;

    public SiloAddress? Owner => owner;

    public long Epoch => epoch;

    /// <summary>Whether connections may pass.</summary>
    public bool IsOpen => Volatile.Read(ref _opened).Task.IsCompleted && !Ends.IsCancellationRequested;

    /// <summary>Cancelled when another route has replaced this one.</summary>
    public CancellationToken Ends => _ends.Token;

    /// <summary>How long ago the owner last wrote the head while it served, as far as this silo knows.</summary>
    public long QuietMs => Environment.TickCount64 - Volatile.Read(ref _wroteAtMs);

    /// <summary>Whether the owner's tree was full at its last report.</summary>
    public bool IsFull => _isFull;

    /// <summary>Asks a silo for its report; null if its log is not in grain storage.</summary>
    public static Task<OwnerReport?> CallAsync(IGrainFactory grains, SiloAddress silo) =>
        Task.Run(() => grains.GetGrain<IOwnerGrain>(silo.ToParsableString()).ProbeAsync());

    /// <summary>Asks the owner for its report; null if it gives none. If it serves, connections may pass.</summary>
    public async Task<OwnerReport?> ProbeAsync()
    {
        Task<OwnerReport?> asking = CallAsync(grains, owner!);
        await ((Task)asking).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        OwnerReport? report = asking.IsCompletedSuccessfully ? await asking : null;
        if (report?.ServedEpoch == epoch)
        {
            _isFull = report.IsFull;
            Open(report.QuietMs);
        }

        return report;
    }

    /// <summary>Lets connections pass, because the owner serves.</summary>
    public void Open(long quietMs)
    {
        Volatile.Write(ref _wroteAtMs, Environment.TickCount64 - quietMs);
        Volatile.Read(ref _opened).TrySetResult();
    }

    /// <summary>Lets new connections wait, because the owner may be gone.</summary>
    public void Hold()
    {
        if (Volatile.Read(ref _opened) is { Task.IsCompleted: true } open)
        {
            Interlocked.CompareExchange(ref _opened, new(TaskCreationOptions.RunContinuationsAsynchronously), open);
        }
    }

    /// <summary>Ends all its connections.</summary>
    public Task EndAsync() => _ends.CancelAsync();

    /// <summary>The owner's replica as the grains of this silo see it.</summary>
    /// <param name="id">The group's one member.</param>
    /// <param name="here">The replica, if this silo is the owner.</param>
    public LocalReplica ForGrains(ReplicaId id, ReplicaPump? here)
    {
        ICoordFrontend carried = new CarriedFrontend(() => ConnectAsync(socket: null, CancellationToken.None));
        return new(id, here ?? carried)
        {
            LargeBuffers = here is null ? null : LargeBuffers.Shared,
            Failed = Ends,
        };
    }

    /// <summary>Waits until connections may pass. Returns false if the route ends first, or the token.</summary>
    public async Task<bool> WaitAsync(CancellationToken cancelled)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Ends, cancelled);
        await Volatile.Read(ref _opened).Task.WaitAsync(limit.Token)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return !limit.IsCancellationRequested;
    }

    /// <summary>Opens a session grain on the owner; null if that does not serve soon. Never fails.</summary>
    /// <param name="socket">Null for a caller that sends whole frames.</param>
    /// <param name="cancelled">Gives up.</param>
    public async Task<SessionLink?> ConnectAsync(CarriedSocket? socket, CancellationToken cancelled)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Ends, cancelled);
        limit.CancelAfter(PatienceMs);
        while (await WaitAsync(limit.Token))
        {
            var link = SessionLink.To(grains, name: null);
            if (await link.TryOpenAsync(socket, limit.Token))
            {
                return link;
            }

            if (!limit.IsCancellationRequested)
            {
                Hold();
                doubt();
            }
        }

        return null;
    }
}
