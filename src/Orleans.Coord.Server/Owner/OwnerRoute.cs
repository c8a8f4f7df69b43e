using System.Diagnostics.CodeAnalysis;
using System.Net;
using Orleans.Coord.Gateway;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Grains.Owner;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Silo;

namespace Orleans.Coord.Server.Owner;

/// <summary>
/// This silo's way to the owner of one epoch. The connections of its grains and of its port are carried there, and all
/// of them end with the route. So no client has to find out by a time-out that the owner has changed.
/// </summary>
/// <param name="owner">Null while no silo of this cluster owns the log.</param>
/// <param name="epoch">That owner's epoch.</param>
/// <param name="grains">Those of this silo.</param>
/// <param name="doubt">Called when the owner has not taken a connection.</param>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer, so it holds no resource.")]
internal sealed class OwnerRoute(SiloAddress? owner, long epoch, IGrainFactory grains, Action doubt)
{
    /// <summary>Marks a silo's own session among the identities of a carried connection.</summary>
    public const string OfSilo = "coord.silo";

    // A client that waits here is served as soon as the owner is. One that is turned away would back off first.
    private const int PatienceMs = 5000;

    private readonly CancellationTokenSource _ends = new();
    private TaskCompletionSource _opened = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile bool _isFull;
    private long _wroteAtMs = long.MinValue / 2;

    public SiloAddress? Owner => owner;

    public long Epoch => epoch;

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
        var carried = new CarriedFrontend(connection => ConnectAsync(
            connection.RemoteEndPoint, connection.IsOfSilo ? [(OfSilo, "")] : [],
            () => connection is LocalConnection { IsClosed: true }));
        return new(id, here ?? (ICoordFrontend)carried, carried, static (_, _) => false)
        {
            LargeBuffers = here is null ? null : LargeBuffers.Shared,
            Failed = Ends,
        };
    }

    /// <summary>Opens a connection to the owner; null if it does not serve soon. Never fails.</summary>
    /// <param name="client">The client's address.</param>
    /// <param name="identities">What its connection proves.</param>
    /// <param name="hasLeft">Whether the client has given up. Its late request would end its next connection.</param>
    public async Task<ICarriedSessionGrain?> ConnectAsync(
        IPEndPoint client, IReadOnlyList<(string Scheme, string Id)> identities, Func<bool> hasLeft)
    {
        string[] proven = [.. identities.SelectMany(static identity => new[] { identity.Scheme, identity.Id })];
        long deadline = Environment.TickCount64 + PatienceMs;
        while (!Ends.IsCancellationRequested && !hasLeft() && Environment.TickCount64 < deadline)
        {
            if (Volatile.Read(ref _opened).Task is { IsCompleted: false } closed)
            {
                var left = TimeSpan.FromMilliseconds(Math.Max(0, deadline - Environment.TickCount64));
                await closed.WaitAsync(left, Ends).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                continue;
            }

            var grain = grains.GetGrain<ICarriedSessionGrain>(GridKeys.NewId());
            Task<bool> opening = Task.Run(() => grain.OpenAsync(epoch, client.ToString(), proven));
            opening.Ignore();
            await ((Task)opening).WaitAsync(Ends).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (opening is not { IsCompletedSuccessfully: true, Result: true })
            {
                Hold();
                doubt();
            }
            else if (!hasLeft())
            {
                return grain;
            }

            Task.Run(grain.CloseAsync).Ignore();
        }

        return null;
    }
}
