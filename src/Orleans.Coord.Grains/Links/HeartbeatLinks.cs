using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Grains.Links;

/// <summary>
/// One link to each other silo, for the heartbeats of all namespaces. A grain call costs far more than the turn that
/// answers a heartbeat. A <see cref="PeerLink"/> counts its part of a shared call as its one call under way, so its
/// envelopes keep their order.
/// </summary>
/// <param name="self">This silo's id.</param>
/// <param name="grains">Reaches the other silos.</param>
/// <param name="silos">Finds them.</param>
/// <param name="inOneRound">Runs work that posts to many members, and then their turns.</param>
internal sealed class HeartbeatLinks(int self, IGrainFactory grains, ReplicaSilos silos, Action<Action> inOneRound)
{
    // The links on which this thread has queued since it began to run turns together; null if it does not.
    [ThreadStatic]
    private static List<Link>? _held;

    private readonly Link?[] _links = new Link?[byte.MaxValue + 1];

    /// <summary>Runs the turns that some work causes. Their heartbeats leave when all have run.</summary>
    public void Together(Action work)
    {
        List<Link> held = _held = [];
        try
        {
            inOneRound(work);
        }
        finally
        {
            _held = null;
            held.ForEach(static link => link.Flush());
        }
    }

    /// <summary>The link to the silo of a member's grain; null if that silo is not active.</summary>
    public Link? To(long memberKey)
    {
        byte id = (byte)(memberKey >> 8);
        if (silos.Find(new ReplicaId(id)) is not { } silo)
        {
            return null;
        }

        if (_links[id] is { } known && known.Silo.Equals(silo))
        {
            return known;
        }

        // If two threads make one, each of them works.
        return _links[id] = new Link(silo, grains.GetGrain<IHeartbeatGrain>((id << 8) | self));
    }

    /// <summary>Makes one call at a time, with all that was queued during the one before.</summary>
    internal sealed class Link(SiloAddress silo, IHeartbeatGrain grain) : IThreadPoolWorkItem
    {
        private readonly Lock _lock = new();
        private readonly JuteWriter _entries = new();
        private List<PeerLink> _senders = [];
        private bool _sending;

        /// <summary>The run of the silo at the other end.</summary>
        public SiloAddress Silo => silo;

        /// <summary>Queues a member's envelopes. The outcome goes to <see cref="PeerLink.SharedCallEnded"/>.</summary>
        public void Send(PeerLink sender, long key, ReplicaId from, ulong run, ReadOnlySpan<byte> envelopes)
        {
            lock (_lock)
            {
                _entries.WriteLong(key);
                _entries.WriteInt(from.Value);
                _entries.WriteLong((long)run);
                _entries.WriteBuffer(envelopes);
                _senders.Add(sender);
            }

            if (_held is null)
            {
                Flush();
            }
            else if (!_held.Contains(this))
            {
                _held.Add(this);
            }
        }

        /// <summary>Begins a call, unless one is under way.</summary>
        public void Flush()
        {
            lock (_lock)
            {
                if (_sending || _senders.Count == 0)
                {
                    return;
                }

                _sending = true;
            }

            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: true);
        }

        void IThreadPoolWorkItem.Execute() => _ = SendQueuedAsync();

        private async Task SendQueuedAsync()
        {
            while (TakeQueued() is var (entries, senders))
            {
                (int[] returned, Exception? failure) = ([], null);
                try
                {
                    returned = await grain.ReceiveAsync(entries);
                }
                catch (Exception exception)
                {
                    // Whatever went wrong, the envelopes are lost, and each sender tries again.
                    failure = exception;
                }

                for (int number = 0; number < senders.Count; number++)
                {
                    senders[number].SharedCallEnded(failure, isReturned: returned.Contains(number));
                }
            }
        }

        private (byte[] Entries, List<PeerLink> Senders)? TakeQueued()
        {
            lock (_lock)
            {
                _sending = _senders.Count > 0;
                if (!_sending)
                {
                    return null;
                }

                (byte[], List<PeerLink>) queued = (_entries.Written.ToArray(), _senders);
                _entries.Clear();
                _senders = [];
                return queued;
            }
        }
    }
}
