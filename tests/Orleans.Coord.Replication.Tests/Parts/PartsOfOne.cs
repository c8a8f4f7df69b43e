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
        Core = new ReplicaCore(
            options with { Id = Me, Voters = group }, new RaftNode(start, options.Raft, new SplitMix64(1)),
            new CoordStateMachine(), this, firstTicket: 100, new TurnTime(1_600_000_000_000, 1_000));
        Links = new PeerLinks(Core);
        Table = new ClientTable(Core, new WriteWindow(1, Core.Pace), new ReplyRoom(new ClientBudgets(0, 0)));
    }

    public ReplicaCore Core { get; }

    public PeerLinks Links { get; }

    public ClientTable Table { get; }

    public List<(ReplicaId To, byte[] Bytes)> Sent { get; } = [];

    /// <summary>A member of three that follows <see cref="Other"/>.</summary>
    public static PartsOfOne Follower(ReplicaOptions? options = null)
    {
        var parts = new PartsOfOne(3, options ?? TestSilo.DefaultOptions);
        parts.Core.Leader = Other;
        parts.Core.CanServe = true;
        return parts;
    }

    /// <summary>A leader that has committed an entry of its term.</summary>
    public static PartsOfOne Leader(ReplicaOptions? options = null)
    {
        var parts = new PartsOfOne(1, options ?? TestSilo.DefaultOptions);
        parts.RunRaft();
        parts.Core.Leader = Me;
        Assert.True(parts.Core.Leads && parts.Core.Raft.HasCommittedInTerm);
        return parts;
    }

    /// <summary>Persists and applies all that the consensus core has; returns its answers to questions.</summary>
    public List<ReadState> RunRaft()
    {
        var answers = new List<ReadState>();
        for (long token = -1; token != 0;)
        {
            Ready ready = Core.Raft.TakeReady();
            token = ready.Token;
            answers.AddRange(ready.ReadStates);
            if (token != 0)
            {
                _store.Append(ready.Entries, ready.HardState, token);
            }

            if (!ready.Committed.IsEmpty)
            {
                LogIndex last = ready.Committed.Last;
                Core.Machine.Advance(last.Value);
                Core.Raft.Applied(last);
            }

            _store.Sync();
            if (token != 0)
            {
                Core.Raft.Persisted(token);
            }
        }

        return answers;
    }

    public void Pass(long ms)
    {
        Core.Now = new TurnTime(Core.Now.WallMs + ms, Core.Now.MonotonicMs + ms);
        Core.RanMs += ms;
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
