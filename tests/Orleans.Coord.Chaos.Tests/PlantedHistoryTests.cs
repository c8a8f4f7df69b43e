using System.Diagnostics;
using Orleans.Coord.Chaos.Checks;

namespace Orleans.Coord.Chaos.Tests;

/// <summary>Each check accepts a sound history, and names what is wrong once a bug is planted in it.</summary>
public sealed class PlantedHistoryTests
{
    [Fact]
    public void A_write_under_an_old_token_is_caught()
    {
        var writes = new FencedWrites("lock");
        writes.Wrote(token: 9, position: 3);
        writes.Wrote(token: 7, position: 1);
        writes.Wrote(token: 7, position: 2);
        Assert.Empty(writes.Check());

        writes.Wrote(token: 7, position: 4);
        Assert.Equal(["lock: token 7 wrote after token 9"], writes.Check());
    }

    [Fact]
    public void A_guarded_write_after_the_release_is_caught()
    {
        var writes = new FencedWrites("lock");
        writes.AfterRelease(token: 7, passed: false);
        Assert.Empty(writes.Check());

        writes.AfterRelease(token: 8, passed: true);
        Assert.Equal(["lock: token 8 wrote after its lock was released"], writes.Check());
    }

    [Theory]
    [InlineData("fact grain-state 50 51 c 2 0", "c: version 2 has two values")]
    [InlineData("fact grain-state 50 51 c 0 0", "is older than")]
    [InlineData("fact singleton 50 51 importer 2 9", "importer: version 2 has two values")]
    [InlineData("fact singleton 50 51 importer 3 5", "the singleton: token 5 wrote after token 6")]
    [InlineData("fact job 50 51 tick 100 9", "the job finished 100 twice")]
    [InlineData("fact job 50 51 tick 101 9", "the job finished 101, and its write is missing")]
    [InlineData("fact job 70 71 tick 101 7", "the job: token 7 wrote after token 8")]
    public void A_broken_promise_to_an_application_is_caught(string planted, string expected)
    {
        DutyHistory history = SoundDuties();
        Assert.Empty(history.Check(recordedUntil: 60));

        history.Add(Fact.Parse(2, planted)!);
        Assert.Contains(history.Check(recordedUntil: 60), one => one.Contains(expected, StringComparison.Ordinal));
    }

    [Fact]
    public void A_second_finish_is_caught_even_if_nobody_heard_of_it()
    {
        DutyHistory history = SoundDuties();
        history.Recorded("100-0000000002");
        Assert.Equal(["the job finished 100 twice"], history.Check(recordedUntil: 60));
    }

    [Fact]
    public void Duties_that_do_not_return_are_named()
    {
        DutyHistory history = SoundDuties();
        Assert.Empty(history.Lacking(since: 9, [1]));
        Assert.Equal(["a grain call of silo 2 has not worked"], history.Lacking(since: 9, [1, 2]));
        Assert.Equal(5, history.Lacking(since: 40, [1]).Count());

        history.Add(Fact.Parse(1, "fact reminder-set 50 51 lost 0 0")!);
        Assert.Equal(["the reminder lost has not worked"], history.Lacking(since: 9, [1]));
    }

    [Theory]
    [InlineData(5, false)]
    [InlineData(20, true)]
    [InlineData(38, false)]
    public void Health_that_hides_an_outage_is_caught(int saidAtSecond, bool isCaught)
    {
        var history = new ServiceHistory(["default", "orders"], [1, 2]);
        for (int second = 0; second <= 50; second++)
        {
            history.Wrote("default", 1, At(second), At(second));
            if (second is <= 1 or >= 40)
            {
                history.Wrote("orders", 1, At(second), At(second));
            }
        }

        history.SaidAllIsWell(2, At(saidAtSecond), At(saidAtSecond));

        string[] expected = isCaught ? ["silo 2 said that all is well when orders had taken no write for 19 s"] : [];
        Assert.Equal(expected, history.Check(At(50)));
    }

    [Fact]
    public void An_outage_that_never_ends_counts_too()
    {
        var history = new ServiceHistory(["orders"], [1, 2]);
        history.Wrote("orders", 1, At(1), At(1));
        history.SaidAllIsWell(1, At(30), At(30));

        Assert.Single(history.Check(At(60)));
        Assert.Equal(["orders takes no steady writes at silo 2"], history.Lacking("orders", At(0)));
        Assert.Equal(2, history.Lacking("orders", At(2)).Count());
    }

    [Theory]
    [InlineData(0.0, false)]
    [InlineData(0.1, true)]
    public void A_leak_below_a_saw_is_caught(double leakPerSample, bool isCaught)
    {
        var heap = new ResourceHistory("heap", noise: 4);
        for (int sample = 0; sample < 720; sample++)
        {
            // It warms up in the first half, and its collections free far more than has leaked between them.
            heap.Add((Math.Min(sample, 300) / 5.0) + (sample % 37) + (leakPerSample * sample));
        }

        Assert.Equal(isCaught, heap.Check().Any());
    }

    [Fact]
    public void A_soak_without_samples_does_not_pass() => Assert.Single(new ResourceHistory("heap", 4).Check());

    [Theory]
    [InlineData(1, "fact declared-dead 0 15 - 0 0", "silo 1 was declared dead, although the only fault was a proxy")]
    [InlineData(2, "fact lock-lost 15 15 b 0 5", "silo 2 lost its lock, although the only fault was a proxy")]
    public void A_cost_to_a_bystander_is_caught(int silo, string planted, string expected)
    {
        var bystanders = new Bystanders();
        bystanders.Spare([1, 2], Keeps.Process | Keeps.Lock, "a proxy", from: 10);
        bystanders.EndPromises(at: 20);
        (int Silo, string Line)[] sound =
        [
            // The silo behind the proxy, and others before and after the fault.
            (3, "fact declared-dead 0 15 - 0 0"),
            (1, "fact declared-dead 0 9 - 0 0"), (2, "fact lock-lost 21 21 b 0 2"),
        ];
        Array.ForEach(sound, one => bystanders.Add(Fact.Parse(one.Silo, one.Line)!));
        Assert.Empty(bystanders.Check());

        bystanders.Add(Fact.Parse(silo, planted)!);
        Assert.Equal([expected], bystanders.Check());
    }

    [Theory]
    [InlineData("fact holding 41 42 a@1 0 5", "a@1: two holders, with the tokens 5 and 6")]
    [InlineData("fact holding 60 61 a@1 0 4", "a@1: token 4 came after token 5")]
    [InlineData("fact rival-holds 60 61 a@1 0 7", "a@1: two holders got token 7")]
    public void The_witness_catches_a_second_holder_and_a_token_that_goes_back(string planted, string expected)
    {
        // The holder looked just before the rival's grant, and holds again after it.
        HoldHistory history = Holds(
            "fact holding 10 11 a@1 0 5", "fact holding 39 45 a@1 0 5", "fact rival-holds 38 40 a@1 0 6",
            "fact holding 50 51 a@1 0 7", "fact holding 60 61 b@1 0 2");
        Assert.Empty(history.Check());

        history.Add(Fact.Parse(1, planted)!);
        Assert.StartsWith(expected, Assert.Single(history.Check()));
    }

    [Fact]
    public void The_witness_names_holders_that_do_not_return_and_rivals_that_do_not_come()
    {
        HoldHistory history = Holds(
            "fact contends 1 2 a@1 0 0", "fact holding 10 11 b@1 0 5", "fact rival-holds 20 21 b@1 0 6",
            "fact holding 30 31 lease@1 0 3", "fact holding 30 31 c@2 0 7");
        Assert.Equal(["a@1", "b@1"], history.Unheld(since: 15));
        Assert.Equal(["a@1"], history.NotTakenOver(silo: 1, since: 15));
        Assert.Equal(["a@1", "b@1"], history.NotTakenOver(silo: 1, since: 25));
    }

    [Theory]
    [InlineData(6, 0)]
    [InlineData(4, 1)]
    public void After_the_loss_of_all_data_only_the_token_of_a_lease_counts(int token, int broken)
    {
        HoldHistory history = Holds("fact holding 10 11 lease@1 0 5");
        history.VoidLeases();
        history.Add(Fact.Parse(1, $"fact rival-holds 20 21 lease@1 0 {token}")!);
        history.Add(Fact.Parse(1, "fact holding 30 31 lease@1 0 5")!);
        Assert.Equal(broken, history.Check().Length);
    }

    private static HoldHistory Holds(params string[] lines)
    {
        var history = new HoldHistory();
        Array.ForEach(lines, line => history.Add(Fact.Parse(1, line)!));
        return history;
    }

    private static long At(int second) => second * Stopwatch.Frequency;

    private static DutyHistory SoundDuties()
    {
        var history = new DutyHistory();
        string[] lines =
        [
            "fact grain-state 10 11 c 1 0", "fact grain-state 20 21 c 2 0",
            "fact singleton 10 11 importer 1 5", "fact singleton 20 21 importer 2 6",
            "fact job 10 11 tick 100 8", "fact reminder-set 1 2 r 0 0", "fact reminder 10 11 r 0 0",
        ];
        Array.ForEach(lines, line => history.Add(Fact.Parse(1, line)!));
        history.Recorded("100-0000000001");
        return history;
    }
}
