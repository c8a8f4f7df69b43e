using Orleans.Coord.Consensus;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication.Tests.Parts;

/// <summary>What the parts of one replica share, without the replica: a part is tested alone on it.</summary>
internal sealed class PartsOfOne : IPeerTransport
{
    public static readonly ReplicaId Me = new(1);
    public static readonly ReplicaId Other = new(2);

    private readonly MemoryStore _store = new();

    private PartsOfOne(int voters, ReplicaOptions options)
    {
        ReplicaId[] group = [.. Enumerable.Range(1, voters).Select(id => new ReplicaId((byte)id))];
        var start = new RaftStart
        {
            Id = Me,
            Snapshot = new SnapshotMetadata(default, default, QuorumConfig.Create(group).Encode()),
            ReadEntries = _store.Read,
        };
        Options = options with { Id = Me, Voters = group };
        Raft = new RaftNode(start, options.Raft, new SplitMix64(1));
        Tree = new CurrentTree(new CoordStateMachine(), Options);
        Clock = new ReplicaTime(Raft, Tree) { Now = new TurnTime(1_600_000_000_000, 1_000) };
        Status = new ReplicaStatus(Raft, isAlone: false);
        Lag = new Lag(Tree, Clock);
        var pace = new GroupPace(Options, Raft, Tree, Clock, Status, Counters, Lag);
        Links = new PeerLinks(Options, Raft, Clock, Tickets, this);
        Table = new ClientTable(Options, Tree, Clock, new WriteWindow(1, pace), new ReplyRoom(new ClientBudgets(0, 0)));
    }

    public ReplicaOptions Options { get; }

    public RaftNode Raft { get; }

    public RaftWork RaftWork { get; } = new();

    public CurrentTree Tree { get; }

    public ReplicaTime Clock { get; }

    public ReplicaStatus Status { get; }

    public ReplicaCounters Counters { get; } = new();

    public Tickets Tickets { get; } = new(100);

    public Lag Lag { get; }

    public PeerLinks Links { get; }

    public ClientTable Table { get; }

    public List<(ReplicaId To, byte[] Bytes)> Sent { get; } = [];

    /// <summary>A member of three that follows <see cref="Other"/>.</summary>
    public static PartsOfOne Follower(ReplicaOptions? options = null)
    {
        var parts = new PartsOfOne(3, options ?? TestSilo.DefaultOptions);
        parts.Status.Leader = Other;
        parts.Status.CanServe = true;
        return parts;
    }

    /// <summary>A leader that has committed an entry of its term.</summary>
    public static PartsOfOne Leader(ReplicaOptions? options = null)
    {
        var parts = new PartsOfOne(1, options ?? TestSilo.DefaultOptions);
        parts.RunRaft();
        parts.Status.Leader = Me;
        Assert.True(parts.Raft.Leads() && parts.Raft.HasCommittedInTerm);
        return parts;
    }

    /// <summary>Persists and applies all that the consensus core has; returns its answers to questions.</summary>
    public List<ReadState> RunRaft()
    {
        var answers = new List<ReadState>();
        for (long token = -1; token != 0;)
        {
            Ready ready = Raft.TakeReady();
            token = ready.Token;
            answers.AddRange(ready.ReadStates);
            if (token != 0)
            {
                _store.Append(ready.Entries, ready.HardState, token);
            }

            if (!ready.Committed.IsEmpty)
            {
                LogIndex last = ready.Committed.Last;
                Tree.Machine.Advance(last.Value);
                Raft.Applied(last);
            }

            _store.Sync();
            if (token != 0)
            {
                Raft.Persisted(token);
            }
        }

        return answers;
    }

    public void Pass(long ms)
    {
        Clock.Now = new TurnTime(Clock.Now.WallMs + ms, Clock.Now.MonotonicMs + ms);
        Clock.RanMs += ms;
    }

    /// <summary>A client with a session that is served.</summary>
    public (ClientSession Session, PartClient Client) Join()
    {
        var client = new PartClient();
        var request = new Jute.ConnectRequest(0, 0, 10_000, 0, default, false, true);
        var session = new ClientSession(client, request, new CallerIdentities("127.0.0.1", []))
        {
            Id = Table.TakeId(),
            State = SessionState.Live,
        };
        client.Attachment = session;
        Table.Add(session);
        return (session, client);
    }

    public void Send(ReplicaId to, ReadOnlySpan<byte> envelope) => Sent.Add((to, envelope.ToArray()));

    public void Flush()
    {
    }
}

/// <summary>A connection that remembers what became of it.</summary>
internal sealed class PartClient : IClientConnection
{
    public System.Net.IPEndPoint RemoteEndPoint { get; } = new(System.Net.IPAddress.Loopback, 1);

    public Jute.JuteWriter Output { get; } = new();

    public object? Attachment { get; set; }

    public string? Closed { get; private set; }

    public void FlushAfterTurn()
    {
    }

    public void Close(string reason) => Closed = reason;
}
