using System.Net;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Grains.Links;

/// <summary>
/// The link to one other member. It makes one grain call at a time, which takes everything that was queued during the
/// one before. So envelopes arrive in order, calls carry batches under load, and a failed call reveals a broken link.
/// </summary>
internal sealed class PeerLink(
    (ReplicaId Id, PeerIdentity Data, string Founders) self,
    ReplicaId peer,
    IGrainFactory grains,
    ReplicaSilos silos,
    Func<ReplicaId, long?> keyOf,
    IPeerObserver observer,
    Action<ReplicaId, string> dropped,
    ILogger logger)
    : IThreadPoolWorkItem
{
    private const int KeptBufferBytes = 256 << 10;
    private static readonly TimeSpan _retryDelay = TimeSpan.FromMilliseconds(50);

    private readonly Lock _lock = new();
    private readonly long[] _run = [(long)self.Data.Run, self.Data.LastIndex];
    private readonly JuteWriter _turn = new();
    private readonly JuteWriter _pending = new();
    private IReplicaGrain? _grain;
    private long _grainKey;
    private bool _sending;
    private bool _stopped;
    private bool _broken;
    private string? _refusal;
    private TaskCompletionSource _gone = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Queues an envelope during the turn. Drops it if the queue is full.</summary>
    public void Send(ReadOnlySpan<byte> envelope)
    {
        if (_turn.Length + envelope.Length <= CoordLimits.MaxGrainQueueBytes)
        {
            _turn.WriteBuffer(envelope);
            return;
        }

        Overflow();
    }

    /// <summary>Sends what the turn queued. Call it after the turn.</summary>
    public void Flush()
    {
        if (_turn.Length == 0)
        {
            return;
        }

        lock (_lock)
        {
            bool fits = _pending.Length + _turn.Length <= CoordLimits.MaxGrainQueueBytes;
            if (!_stopped && fits)
            {
                _pending.WriteRaw(_turn.Written);
            }
            else if (!fits)
            {
                Overflow();
            }

            _turn.Clear(KeptBufferBytes);
            if (_sending || _pending.Length == 0)
            {
                return;
            }

            _sending = true;
        }

        // A grain call is too expensive for the replica's turn. It must not run in a grain's turn either, if this is a
        // grain's thread.
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: true);
    }

    /// <summary>Drops what is queued, now and later.</summary>
    public void Stop()
    {
        lock (_lock)
        {
            _stopped = true;
            _pending.Clear();
        }
    }

    /// <summary>A silo has ended. If it is the peer's, a call that waits for its answer would wait for long.</summary>
    public void SiloEnded(IPEndPoint silo)
    {
        if (silo.Equals(EndpointOfPeer()))
        {
            Interlocked.Exchange(ref _gone, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();
            Down(SiloGone());
        }
    }

    void IThreadPoolWorkItem.Execute() => _ = SendQueuedAsync();

    private async Task SendQueuedAsync()
    {
        while (TakeQueued() is { } batch)
        {
            Task gone = Volatile.Read(ref _gone).Task;
            try
            {
                // Checked first, because Orleans would log each call that nobody takes, or hold it for a frozen silo.
                long key = keyOf(peer) ?? throw new SiloUnavailableException("no active silo runs it");
                Task call = CallAsync(GrainOf(key), batch);
                if (await Task.WhenAny(call, gone) != call)
                {
                    call.Ignore();
                    throw SiloGone();
                }

                await call;
                Up();
            }
#pragma warning disable CA1031 // Whatever went wrong, the envelopes are lost and the link tries again.
            catch (Exception exception)
#pragma warning restore CA1031
            {
                Down(exception);
                await Task.Delay(_retryDelay);
            }
        }
    }

    private Task CallAsync(IReplicaGrain grain, byte[] batch)
    {
        (byte id, PeerIdentity data) = (self.Id.Value, self.Data);
        if (grain is INamespaceReplicaGrain member)
        {
            return member.ReceiveAsync(id, data.Incarnation, data.Generation, data.Run, data.LastIndex, batch);
        }

        RequestContext.Set(ReplicaGrain.RunKey, _run);
        RequestContext.Set(ReplicaGrain.FoundersKey, self.Founders);
        return grain.ReceiveAsync(id, data.Incarnation, data.Generation, batch);
    }

    private static SiloUnavailableException SiloGone() => new("its silo has ended");

    private IPEndPoint? EndpointOfPeer() =>
        keyOf(peer) is { } key && ReplicaSilos.ReadKey(GridKeys.PlaceOf(key)) is { } place
            ? silos.Find(place.Silo)?.Endpoint
            : null;

    private IReplicaGrain GrainOf(long key)
    {
        if (_grain is null || _grainKey != key)
        {
            _grain = GridKeys.Contains(key)
                ? grains.GetGrain<INamespaceReplicaGrain>(key)
                : grains.GetGrain<IReplicaGrain>(key);
            _grainKey = key;
        }

        return _grain;
    }

    private byte[]? TakeQueued()
    {
        lock (_lock)
        {
            if (_pending.Length == 0)
            {
                _sending = false;
                return null;
            }

            byte[] batch = _pending.Written.ToArray();
            _pending.Clear(KeptBufferBytes);
            return batch;
        }
    }

    private void Overflow()
    {
        dropped(peer, $"too many bytes wait for it ({nameof(CoordLimits.MaxGrainQueueBytes)})");
        if (!_broken)
        {
            _broken = true;
            observer.Unreachable(peer);
        }
    }

    private void Up()
    {
        if (_broken)
        {
            _broken = false;
            LinkLog.Up(logger, peer);
        }
    }

    private void Down(Exception exception)
    {
        lock (_lock)
        {
            _pending.Clear();
            if (_stopped)
            {
                return;
            }
        }

        // A refusal says what to do. So it is logged even if the link was already down for another reason.
        string? refusal = (exception as ReplicaRefusedException)?.Message;
        if (!_broken || (refusal is not null && refusal != _refusal))
        {
            (_broken, _refusal) = (true, refusal);
            LinkLog.Down(logger, peer, exception.Message.TrimEnd('.'));
        }

        observer.Unreachable(peer);
    }
}
