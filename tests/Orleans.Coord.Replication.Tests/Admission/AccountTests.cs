namespace Orleans.Coord.Replication.Tests;

/// <summary>The two budgets and the accounts of connections, without a replica.</summary>
public sealed class AccountTests
{
    private const int Limit = 4 << 20;
    private const int Large = 1 << 20;
    private const int Free = CoordLimits.FreeConnectionBytes;
    private const int Patience = CoordLimits.MaxStallMs;

    private readonly ClientBudgets _budgets = new(Limit, Limit);

    [Fact]
    public void A_connection_is_not_read_while_its_window_is_full()
    {
        Holder client = new(_budgets);
        client.Account.AddRequests(Large / 2, 1);
        Assert.True(client.Account.MayRead());
        client.Account.AddRequests(Large / 2, 1);
        Assert.False(client.Account.MayRead());
        client.Account.RemoveRequests(Large / 2, 1);
        client.Account.RemoveRequests(Large / 2, 1);
        Assert.Equal((1, true), (client.Wakes, client.Account.MayRead()));
        Assert.Equal((0, 0), (_budgets.Requests.Bytes, _budgets.Outstanding));
    }

    [Fact]
    public void Large_requests_get_room_in_their_order_and_small_ones_need_none()
    {
        Holder[] first = Reserve(4);
        (Holder second, Holder third, Holder small) = (new(_budgets), new(_budgets), new(_budgets));
        Assert.False(second.Account.MayRead(Large));
        Assert.False(third.Account.MayRead(2 * Free));
        Assert.True(small.Account.MayRead(Free));

        first[0].Account.AddRequests(Large, 1);
        Assert.Equal((0, 0), (second.Wakes, third.Wakes));
        first[0].Account.RemoveRequests(Large, 1);
        Assert.Equal((1, 0), (second.Wakes, third.Wakes));
        first[1].Account.Close();
        Assert.Equal((1, true), (third.Wakes, third.Account.MayRead(2 * Free)));
    }

    [Fact]
    public void A_connection_that_closes_while_it_waits_takes_no_room()
    {
        Holder[] first = Reserve(4);
        Holder gone = new(_budgets);
        Assert.False(gone.Account.MayRead(Large));
        gone.Account.Close();
        Array.ForEach(first, static holder => holder.Account.Close());
        Assert.Equal((1, 0), (gone.Wakes, _budgets.Requests.Bytes));
    }

    [Fact]
    public void A_short_budget_lets_a_connection_read_only_a_little_ahead()
    {
        Reserve(2);
        Holder client = new(_budgets);
        Assert.InRange(client.Account.Room, 1, Free / ClientAccount.BytesPerRequest);
        client.Account.AddRequests(100, 1);
        Assert.True(client.Account.MayRead());
        Assert.False(client.Account.MayRead(Large));
        client.Account.RemoveRequests(100, 1);
        Assert.Equal((1, true), (client.Wakes, client.Account.MayRead(Large)));
    }

    [Fact]
    public void Senders_that_trickle_are_closed_until_there_is_room_and_one_that_sends_stays()
    {
        Holder[] senders = Reserve(4);
        for (int ms = 0; ms <= Patience; ms += Patience / 10)
        {
            Assert.DoesNotContain(senders, static one => one.Evicted is not null);
            Array.ForEach(senders, one => one.Account.Moved(one == senders[0] ? Large / 20 : 1));
            _budgets.Sweep(ms);
        }

        Assert.Equal([false, true, true, true], senders.Select(static one => one.Evicted is not null));
        Assert.Equal(3, _budgets.ClosedForRequests);
    }

    [Fact]
    public void The_largest_holder_that_does_not_read_goes_first_and_only_while_the_budget_is_short()
    {
        Holder[] deaf = [Hold(Large / 2, isBlocked: true), Hold(Large, isBlocked: true)];
        _budgets.Sweep(0);
        _budgets.Sweep(10 * Patience);
        // The member has not tried to send this one's output yet, so that is not the client's fault.
        Holder unsent = Hold(Large + 1, isBlocked: false);
        _budgets.Sweep(11 * Patience);
        Assert.DoesNotContain(deaf, static one => one.Evicted is not null);
        _budgets.Sweep(12 * Patience);
        Assert.Equal((null, null), (deaf[0].Evicted, unsent.Evicted));
        Assert.Contains("MaxUnsentBytes", deaf[1].Evicted, StringComparison.Ordinal);
    }

    [Fact]
    public void The_replica_hears_once_when_a_full_output_has_room_again()
    {
        ClientAccount account = Hold(Large, isBlocked: true).Account;
        Assert.True(account.IsOutputFull);
        Assert.Equal([false, true, false], new[] { Large - 1, Free, 0 }.Select(bytes => account.HoldReplies(bytes)));
    }

    [Fact]
    public void Threads_that_compete_for_room_all_get_it_and_leave_nothing_behind()
    {
        Parallel.For(0, 8, new ParallelOptions { MaxDegreeOfParallelism = 8 }, _ =>
        {
            Holder holder = new(_budgets);
            for (int i = 0; i < 500; i++)
            {
                int wakes = holder.Wakes;
                Assert.True(
                    holder.Account.MayRead(3 * Large) || SpinWait.SpinUntil(() => holder.Wakes > wakes, 60_000));
                Assert.InRange(_budgets.Requests.Bytes, 1, Limit);
                holder.Account.AddRequests(3 * Large, 1);
                holder.Account.RemoveRequests(3 * Large, 1);
            }
        });
        Assert.Equal(0, _budgets.Requests.Bytes);
    }

    private Holder[] Reserve(int count)
    {
        Holder[] holders = [.. Enumerable.Range(0, count).Select(_ => new Holder(_budgets))];
        Assert.All(holders, static holder => Assert.True(holder.Account.MayRead(Large)));
        return holders;
    }

    private Holder Hold(int bytes, bool isBlocked)
    {
        Holder holder = new(_budgets);
        holder.Account.IsSendBlocked = isBlocked;
        holder.Account.HoldReplies(bytes);
        return holder;
    }
}

/// <summary>The owner of an account, which remembers what it was told.</summary>
internal sealed class Holder : IAccountOwner
{
    private int _wakes;

    public Holder(ClientBudgets budgets) => Account = budgets.Open(this, new(1 << 20, 4096, 512 << 10));

    public ClientAccount Account { get; }

    public int Wakes => Volatile.Read(ref _wakes);

    public string? Evicted { get; private set; }

    public void Readable() => Interlocked.Increment(ref _wakes);

    public void Evict(string reason) => Evicted = reason;
}
