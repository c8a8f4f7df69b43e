using System.Buffers.Binary;
using System.Net;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Consensus;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Grains.Links;

/// <summary>
/// The link to one other member. It makes one grain call at a time, which takes everything that was queued during the
/// one before. So envelopes arrive in order, calls carry batches under load, and a failed call reveals a broken link.
/// A grain call costs more than a small write, so two kinds of message that need no order take a cheaper way: the reply
/// to entries carries their acknowledgement, and the news of a commit is a one-way call.
/// </summary>
internal sealed class PeerLink(
    (ReplicaId Id, PeerIdentity Data) self,
    ReplicaId peer,
    IGrainFactory grains,
    ReplicaSilos silos,
    Func<ReplicaId, long?> keyOf,
    LocalReplica local,
    Action<ReplicaId, string> dropped,
    ILogger logger)
    : IThreadPoolWorkItem
{
    private const int KeptBufferBytes = 256 << 10;

    // With more, a turn tells of so many sessions that other groups' heartbeats would wait.
    private const int MostSharedBytes = 512;

    // A larger batch shows a load under which more entries should travel while the peer syncs.
    private const int MostWaitingBytes = 4 << 10;
    private static readonly TimeSpan _retryDelay = TimeSpan.FromMilliseconds(50);

    // The leader sends this member nothing more while a reply waits. After a slower sync, this member calls by itself.
    private static readonly TimeSpan _longestReply = TimeSpan.FromMilliseconds(10);

    private readonly Lock _lock = new();
    private readonly JuteWriter _turn = new();
    private readonly JuteWriter _pending = new();
    private INamespaceReplicaGrain? _grain;
    private long _grainKey;
    private bool _sending;
    private bool _stopped;
    private bool _broken;
    private string? _refusal;
    private MessageRoles _turnRoles;
    private MessageRoles _pendingRoles;

    // Whether the reply to the last entries carried their acknowledgement. Then the peer's silo is newer than 0.6.0.
    private bool _isAcknowledging;

    // The reply to the peer's call, while it waits for this member's acknowledgement.
    private TaskCompletionSource<byte[]?>? _reply;

    // Whether the peer has taken this member's last call, so that it knows this member's data.
    private volatile bool _isAdmitted;

    // What the shared link carries, or has returned.
    private byte[]? _shared;
    private TaskCompletionSource _gone = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Carries the turns that send only heartbeats; null if this link carries all.</summary>
    public HeartbeatLinks? Heartbeats { get; init; }

    /// <summary>Queues an envelope during the turn. Drops it if the queue is full.</summary>
    public void Send(ReadOnlySpan<byte> envelope)
    {
        if (_turn.Length + envelope.Length <= CoordLimits.MaxGrainQueueBytes)
        {
            _turn.WriteBuffer(envelope);
            _turnRoles |= EnvelopeRoles.Of(envelope);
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

        (MessageRoles roles, _turnRoles) = (_turnRoles, MessageRoles.None);
        if (roles.HasFlag(MessageRoles.Acknowledgement) && Interlocked.Exchange(ref _reply, null) is { } reply)
        {
            if (roles == MessageRoles.Acknowledgement)
            {
                reply.SetResult(ReplyOfTurn());
                _turn.Clear(KeptBufferBytes);
                return;
            }

            // Other envelopes must keep their order, so a call is due anyway. It takes the acknowledgement too.
            reply.SetResult(null);
        }

        bool isSmall = roles == MessageRoles.Heartbeat && _turn.Length <= MostSharedBytes;
        lock (_lock)
        {
            bool fits = _pending.Length + _turn.Length <= CoordLimits.MaxGrainQueueBytes;
            if (!_stopped && fits)
            {
                _pendingRoles = roles | (_pending.Length > 0 ? _pendingRoles : MessageRoles.None);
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

        if (isSmall && _isAdmitted && keyOf(peer) is { } key && Heartbeats?.To(key) is { } link)
        {
            if ((_shared = TakeQueued(out _)) is { } batch)
            {
                link.Send(this, key, self.Id, self.Data.Run, batch);
            }

            return;
        }

        SendSoon();
    }

    /// <summary>
    /// Takes this member's next acknowledgement away from the link, for the reply to the peer's call. The result is
    /// null if none comes soon, or if the link sends it after all.
    /// </summary>
    public async Task<byte[]?> TakeAcknowledgementAsync()
    {
        // The peer drops a reply unless this link's calls have shown it this member's data.
        if (!_isAdmitted)
        {
            return null;
        }

        var reply = new TaskCompletionSource<byte[]?>(TaskCreationOptions.RunContinuationsAsynchronously);
        Interlocked.Exchange(ref _reply, reply)?.SetResult(null);
        await ((Task)reply.Task.WaitAsync(_longestReply)).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        // If the turn has taken the reply out of the field meanwhile, the turn sets its result.
        return Interlocked.CompareExchange(ref _reply, null, reply) == reply ? null : await reply.Task;
    }

    /// <summary>The shared link has made the call with this link's heartbeats.</summary>
    /// <param name="failure">Why they are lost; null if they have arrived at the peer's silo.</param>
    /// <param name="isReturned">Whether they must go to the peer's own grain instead.</param>
    public void SharedCallEnded(Exception? failure, bool isReturned)
    {
        _shared = isReturned ? _shared : null;
        if (failure is not null)
        {
            Down(failure);
        }

        lock (_lock)
        {
            _sending = _shared is not null || _pending.Length > 0;
            if (!_sending)
            {
                return;
            }
        }

        SendSoon();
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

    // A grain call is too expensive for the replica's turn. It must not run in a grain's turn either, if this is a
    // grain's thread.
    private void SendSoon() => ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: true);

    private async Task SendQueuedAsync()
    {
        MessageRoles roles = MessageRoles.Heartbeat;
        while ((Interlocked.Exchange(ref _shared, null) ?? TakeQueued(out roles)) is { } batch)
        {
            Task gone = Volatile.Read(ref _gone).Task;
            try
            {
                // Checked first, because Orleans would log each call that nobody takes, or hold it for a frozen silo.
                long key = keyOf(peer) ?? throw new SiloUnavailableException("no active silo runs it");
                INamespaceReplicaGrain grain = GrainOf(key);
                if (roles == MessageRoles.Commit && _isAcknowledging)
                {
                    await grain.TellAsync(self.Id.Value, self.Data.Run, batch);
                    continue;
                }

                bool waits = roles.HasFlag(MessageRoles.Entries) && batch.Length <= MostWaitingBytes;
                Task<byte[]?> call = grain.ReceiveAsync(
                    self.Id.Value, self.Data.Incarnation, self.Data.Generation, self.Data.Run, self.Data.LastIndex,
                    batch, wantsAcknowledgement: waits);
                if (await Task.WhenAny(call, gone) != call)
                {
                    call.Ignore();
                    throw SiloGone();
                }

                byte[]? reply = await call;
                Up();
                if (waits)
                {
                    _isAcknowledging = reply is not null;
                }

                // An acknowledgement counts only if it is from data that this member has admitted.
                if (reply is not null && local.HasAdmitted(peer, BinaryPrimitives.ReadUInt64BigEndian(reply)))
                {
                    ReplicaGrain.Deliver(local, peer, reply.AsMemory(sizeof(ulong)));
                }
            }
            catch (Exception exception)
            {
                // Whatever went wrong, the envelopes are lost and the link tries again.
                Down(exception);
                await Task.Delay(_retryDelay);
            }
        }
    }

    private byte[] ReplyOfTurn()
    {
        byte[] reply = new byte[sizeof(ulong) + _turn.Length];
        BinaryPrimitives.WriteUInt64BigEndian(reply, self.Data.Run);
        _turn.Written.CopyTo(reply.AsSpan(sizeof(ulong)));
        return reply;
    }

    private static SiloUnavailableException SiloGone() => new("its silo has ended");

    private IPEndPoint? EndpointOfPeer() =>
        keyOf(peer) is { } key && ReplicaSilos.ReadKey(GridKeys.PlaceOf(key)) is { } place
            ? silos.Find(place.Silo)?.Endpoint
            : null;

    private INamespaceReplicaGrain GrainOf(long key)
    {
        if (_grain is null || _grainKey != key)
        {
            _grain = grains.GetGrain<INamespaceReplicaGrain>(key);
            (_grainKey, _isAcknowledging) = (key, false);
        }

        return _grain;
    }

    private byte[]? TakeQueued(out MessageRoles roles)
    {
        lock (_lock)
        {
            roles = _pendingRoles;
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
            local.Peers!.Unreachable(peer);
        }
    }

    private void Up()
    {
        _isAdmitted = true;
        if (_broken)
        {
            _broken = false;
            LinkLog.Up(logger, peer);
        }
    }

    private void Down(Exception exception)
    {
        (_isAdmitted, _isAcknowledging) = (false, false);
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

        local.Peers!.Unreachable(peer);
    }
}
