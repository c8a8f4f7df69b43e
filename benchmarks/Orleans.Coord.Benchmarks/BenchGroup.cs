using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Benchmarks;

/// <summary>Members on one thread, with disks and links of memory and a clock that only the set-up moves.</summary>
internal sealed class BenchGroup
{
    private readonly Member[] _members;
    private long _nowMs = 1_000_000;

    public BenchGroup(int members)
    {
        ReplicaId[] voters = [.. Enumerable.Range(1, members).Select(id => new ReplicaId((byte)id))];
        _members = [.. voters.Select(id => new Member(this, id, voters))];
        for (int i = 0; i < 10_000 && !_members.All(m => m.Replica.CanServe); i++)
        {
            _nowMs += 20;
            for (int member = 0; member < members; member++)
            {
                Turn(member, replica => replica.Tick());
            }

            RunUntilIdle();
        }
    }

    /// <summary>Measures the turns, if there is one.</summary>
    public TurnClock? Clock { get; init; }

    /// <summary>Runs after the next turn.</summary>
    public Action? AfterTurn { get; set; }

    public Replica this[int member] => _members[member].Replica;

    public int FindFollower() => Array.FindIndex(_members, m => m.Replica.Raft.Role == RaftRole.Follower);

    public BenchClient Connect(int member)
    {
        var client = new BenchClient(this, member);
        var request = new ConnectRequest(0, 0, 30_000, 0, new byte[16], false, true);
        Turn(member, replica => replica.Connect(client, request));
        RunUntilIdle();
        return client;
    }

    public void Turn(int member, Action<Replica> events)
    {
        Replica replica = _members[member].Replica;
        Clock?.Begin();
        replica.BeginTurn(new TurnTime(_nowMs, _nowMs));
        events(replica);
        replica.EndTurn();
        Clock?.End();
        EndTurn();
    }

    /// <summary>Syncs disks and delivers messages until there are none.</summary>
    public void RunUntilIdle()
    {
        bool any = true;
        while (any)
        {
            any = false;
            foreach (Member member in _members)
            {
                if (!member.HasWork)
                {
                    continue;
                }

                any = true;
                Clock?.Begin();
                member.Replica.BeginTurn(new TurnTime(_nowMs, _nowMs));
                member.Work();
                member.Replica.EndTurn();
                Clock?.End();
                EndTurn();
            }
        }
    }

    private void EndTurn()
    {
        Action? after = AfterTurn;
        AfterTurn = null;
        after?.Invoke();
    }

    private sealed class Member : ILogStore, ISnapshotStore, ISnapshotWriter, IPeerTransport
    {
        private readonly BenchGroup _group;
        private readonly ReplicaId _id;
        private readonly List<Entry> _entries = [];
        private readonly Queue<(ReplicaId From, byte[] Bytes)> _inbox = [];
        private long _trimmed;
        private long _token;
        private SnapshotMetadata? _writing;
        private SnapshotMetadata? _written;

        public Member(BenchGroup group, ReplicaId id, ReplicaId[] voters)
        {
            _group = group;
            _id = id;
            var options = new ReplicaOptions { Id = id, Voters = voters, PasswordSecret = new byte[16] };
            Replica = Replica.Open(
                options, this, this, voters.Length > 1 ? this : null, new SplitMix64(id.Value), new TurnTime(1, 1));
        }

        public Replica Replica { get; }

        public bool HasWork => _token != 0 || _inbox.Count > 0 || _written is not null || Replica.WantsTurn;

        public HardState HardState => default;

        public LogIndex FirstIndex => new(_trimmed + 1);

        public LogIndex LastIndex => new(_trimmed + _entries.Count);

        public SnapshotMetadata? Latest { get; private set; }

        public long PendingBytes => 0;

        public void Work()
        {
            if (_token != 0)
            {
                Replica.Persisted(_token);
                _token = 0;
            }

            if (_written is { } snapshot)
            {
                _written = null;
                Replica.SnapshotPersisted(snapshot);
            }

            for (int left = _inbox.Count; left > 0; left--)
            {
                (ReplicaId from, byte[] bytes) = _inbox.Dequeue();
                Replica.PeerMessage(from, bytes);
            }
        }

        public void Append(ReadOnlySpan<Entry> entries, HardState? hardState, long token)
        {
            _token = token;
            if (entries.Length > 0)
            {
                int keep = (int)(entries[0].Index.Value - _trimmed - 1);
                _entries.RemoveRange(keep, _entries.Count - keep);
                _entries.AddRange(entries);
            }
        }

        public void Read(LogIndex from, LogIndex to, int maxBytes, List<Entry> entries) => entries.AddRange(
            _entries.GetRange((int)(from.Value - _trimmed - 1), (int)(to.Value - from.Value + 1)));

        public void TrimTo(LogIndex index)
        {
            _entries.RemoveRange(0, (int)Math.Max(0, index.Value - _trimmed));
            _trimmed = Math.Max(_trimmed, index.Value);
        }

        public void Reset(LogIndex index, Term term, long token)
        {
            _entries.Clear();
            _trimmed = index.Value;
            _token = token;
        }

        public ISnapshotWriter Create(SnapshotMetadata metadata)
        {
            _writing = metadata;
            return this;
        }

        // Nobody falls behind here.
        public IEnumerable<ReadOnlyMemory<byte>> ReadChunks(SnapshotMetadata metadata) => [];

        public void Write(ReadOnlySpan<byte> chunk)
        {
        }

        public void Commit() => Latest = _written = _writing;

        public void Abort() => _writing = null;

        public void Send(ReplicaId to, ReadOnlySpan<byte> envelope) =>
            _group._members[to.Value - 1]._inbox.Enqueue((_id, envelope.ToArray()));

        public void Flush()
        {
        }
    }
}
