using Orleans.Coord.Jute;

namespace Orleans.Coord.Replication.Tests;

/// <summary>The promise of docs/inside/performance.md at one member with little room for replies.</summary>
public sealed class ReplyBudgetTests
{
    private const int Limit = 4 << 20;
    private const int LargeBytes = 200_000;

    private readonly ClientBudgets _budgets = new(requestBytes: Limit, replyBytes: Limit);
    private readonly List<Client> _clients = [];
    private readonly TestSilo _silo;
    private long _mostHeld;

    public ReplyBudgetTests() => _silo = new TestSilo(
        TestSilo.DefaultOptions with { Budgets = _budgets, MaxSessionTimeoutMs = int.MaxValue / 2 });

    [Fact]
    public void A_client_that_pipelines_creates_and_lists_and_reads_late_gets_every_answer()
    {
        const int Pairs = 1_000;
        Client client = Join(reads: false);
        client.Wire.AddCreate("/queue");
        for (int i = 0; i < Pairs; i++)
        {
            client.Wire.AddCreate("/queue/item-", mode: 2);
            AddList(client, "/queue");
        }

        Send(client);
        Run(200);
        client.Reads = true;
        RunUntil(() => client.Replies.Count == 1 + (2 * Pairs));
        Assert.Equal(
            Enumerable.Range(1, Pairs),
            client.Replies.Where(static (_, i) => i > 0 && i % 2 == 0).Select(static list => list.Size));
        AssertPromiseKept();
    }

    [Fact]
    public void A_herd_that_reads_more_than_the_budget_takes_turns()
    {
        Set(Join(), "/", LargeBytes);
        Client[] herd = [.. Enumerable.Range(0, 200).Select(_ => Join())];
        Array.ForEach(herd, static client => client.Wire.AddGet("/"));
        Send(herd);
        RunUntil(() => herd.All(static client => client.Replies is [{ Size: LargeBytes }]));
        AssertPromiseKept(Limit * 3 / 4);
    }

    [Fact]
    public void Clients_that_do_not_read_are_closed_and_the_others_go_on_meanwhile()
    {
        Set(Join(), "/", LargeBytes);
        Client[] deaf = [.. Enumerable.Range(0, 30).Select(_ => Join(reads: false))];
        (Client small, Client large) = (Join(), Join());
        Array.ForEach([.. deaf, large], static client => client.Wire.AddGet("/"));
        Send([.. deaf, large]);
        Run(100);
        small.Wire.AddCreate("/small", "data");
        small.Wire.AddGet("/small");
        large.Wire.Add(OpCode.Ping, xid: -2);
        Send(small, large);
        RunUntil(() => small.Replies.Count == 2);
        Assert.Equal(-2, Assert.Single(large.Replies).Xid);
        Assert.DoesNotContain(deaf, static client => client.IsClosed);

        RunUntil(() => large.Replies.Count == 2);
        Assert.Contains(deaf, static client => client.IsClosed);
        AssertPromiseKept(Limit * 3 / 4);
    }

    [Fact]
    public void Long_lists_that_fill_the_budget_before_any_is_finished_finish_one_at_a_time()
    {
        const int Children = 5_000;
        Client writer = Join();
        for (int i = 0; i < Children; i++)
        {
            writer.Wire.AddCreate($"/{i}-{new string('x', 100)}");
        }

        Send(writer);
        RunUntil(() => writer.Replies.Count == Children);
        Client[] listers = [.. Enumerable.Range(0, 40).Select(_ => Join())];
        Array.ForEach(listers, static client => AddList(client, "/"));
        Send(listers);
        RunUntil(() => listers.All(static client => client.Replies is [{ Size: Children + 1 }]));
        Assert.Equal(0, _budgets.Replies.Bytes);
        AssertPromiseKept();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Reads_between_writes_whose_znode_has_grown_hold_up_entries_and_not_memory(bool reads)
    {
        const int Pairs = 300;
        (Client client, Client grower) = (Join(reads), Join());
        client.Wire.AddCreate("/own");
        for (int i = 0; i < Pairs; i++)
        {
            client.Wire.AddGet("/");
            client.Wire.AddSet("/own", "");
        }

        grower.Wire.AddSet("/", new string('x', LargeBytes));
        Send(grower, client);
        Set(grower, "/own", 1);
        RunUntil(() => client.IsClosed || client.Replies.Count == 1 + (2 * Pairs));
        Assert.Equal(reads ? Pairs : 0, client.Replies.Count(static reply => reply.Size == LargeBytes));
        AssertPromiseKept();
    }

    [Fact]
    public void One_deaf_watcher_after_the_other_holds_up_the_entries_only_once()
    {
        const int Watchers = 6;
        Client writer = Join();
        string[] paths = [.. Enumerable.Range(0, Watchers).Select(i => $"/{i}{new string('x', 10_000)}")];
        foreach (string path in paths)
        {
            writer.Wire.AddCreate(path);
            Client watcher = Join(reads: false);
            watcher.Wire.AddWatch(path);
            Send(writer, watcher);
        }

        Client[] writers = [.. paths.Select(_ => Join())];
        foreach ((Client one, string path) in writers.Zip(paths))
        {
            for (int i = 0; i < 500; i++)
            {
                one.Wire.AddSet(path, "");
            }
        }

        long began = _silo.NowMs;
        Send(writers);
        RunUntil(() => writers.All(static one => one.Replies.Count == 500));
        Assert.InRange(_silo.NowMs - began, CoordLimits.MaxStallMs, 3 * CoordLimits.MaxStallMs);
        AssertPromiseKept();
    }

    private static void AddList(Client client, string path) => client.Wire.Add(OpCode.GetChildren, w =>
    {
        w.WriteString(path);
        w.WriteBool(false);
    });

    private Client Join(bool reads = true)
    {
        var client = new Client(_silo.Join(timeoutMs: 1_000_000), new Holder(_budgets)) { Reads = reads };
        client.Wire.ForgetOutput();
        _clients.Add(client);
        return client;
    }

    private void Set(Client client, string path, int bytes)
    {
        int xid = client.Wire.AddSet(path, new string('x', bytes));
        Send(client);
        RunUntil(() => client.Replies.Exists(reply => reply.Xid == xid));
    }

    private void Send(params Client[] clients) =>
        Turn(replica => Array.ForEach(clients, client => client.Wire.SendIn(replica)));

    private void Run(int ms)
    {
        long end = _silo.NowMs + ms;
        RunUntil(() => _silo.NowMs >= end);
    }

    // Each turn takes a millisecond, and ends with a sync.
    private void RunUntil(Func<bool> condition)
    {
        for (long end = _silo.NowMs + 60_000; !condition();)
        {
            Assert.True(_silo.NowMs++ < end, "it never came");
            Turn(replica =>
            {
                if (_silo.Store.Sync() is var token and not 0)
                {
                    replica.Persisted(token);
                }

                if (_silo.NowMs % TestSilo.DefaultOptions.TickMs == 0)
                {
                    replica.Tick();
                }
            });
        }
    }

    // Does what a host does around a turn.
    private void Turn(Action<Replica> events)
    {
        _silo.RawTurn(replica =>
        {
            _clients.ForEach(client => client.Read(replica));
            events(replica);
        });
        _clients.ForEach(static client => client.Count());
        _mostHeld = Math.Max(_mostHeld, _budgets.Replies.Bytes);
    }

    private void AssertPromiseKept(int mostBytes = Limit + (2 * LargeBytes))
    {
        Assert.DoesNotContain(_clients, static client => client is { Reads: true, IsClosed: true });
        Assert.InRange(_mostHeld, 0, mostBytes);
    }

    private sealed record Client(TestClient Wire, Holder Holder)
    {
        public bool Reads { get; set; }

        /// <summary>The size is the first number of the body: the length of data, or of a list.</summary>
        public List<(int Xid, int Size)> Replies { get; } = [];

        public bool IsClosed => (Wire.Closed ?? Holder.Evicted) is not null;

        public void Count()
        {
            Holder.Account.IsSendBlocked = Wire.HasFrame;
            Holder.Account.HoldReplies(Wire.Output.Length);
            Wire.IsOutputFull = Holder.Account.IsOutputFull;
        }

        public void Read(Replica replica)
        {
            if (IsClosed)
            {
                replica.Disconnected(Wire);
            }
            else if (Reads && Wire.HasFrame)
            {
                Holder.Account.Moved(Wire.Output.Length);
                while (Wire.HasFrame && Wire.Next() is var reply)
                {
                    Replies.Add((reply.Xid, new JuteReader(reply.Body).ReadInt()));
                }

                Wire.ForgetOutput();
                Count();
                replica.Drained(Wire);
            }
        }
    }
}
