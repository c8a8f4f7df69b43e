using System.Net;
using System.Text;

namespace Orleans.Coord.Gateway.Tests;

/// <summary>Callers that ask for large reports, and then leave or do not read.</summary>
public sealed class CostlyAnswerTests
{
    private const int OverLimitEvent = 117;

    private static readonly GatewayOptions _options = new()
    {
        AdminEndPoint = new IPEndPoint(IPAddress.Loopback, 0),
        FourLetterWords = ["*"],
    };

    [Fact]
    public async Task A_caller_that_is_gone_leaves_the_line_at_once()
    {
        var line = new AnswerLine();
        var held = new TaskCompletionSource();
        using var gone = new CancellationTokenSource();
        Task<bool>[] callers = [.. Enumerable.Range(0, 3).Select(_ => line.TryRunAsync(() => held.Task, gone.Token))];
        Assert.True(line.IsWanted);
        await gone.CancelAsync();
        await Eventually.TrueAsync(() => !line.IsWanted, "the third caller to leave");
        held.SetResult();
        bool[] served = await Task.WhenAll(callers);
        Assert.Equal([true, true, false], served);
    }

    [Fact]
    public async Task Replaced_connections_do_not_pile_up_while_they_wait_for_an_answer()
    {
        var held = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        bool isHeld = true;
        var report = new FakeReport { Before = () => isHeld ? held.Task : Task.CompletedTask };
        await using GatewayFixture gateway =
            await GatewayFixture.StartAsync(_options with { MaxConnections = 4 }, report);
        try
        {
            for (int i = 1; i <= 50; i++)
            {
                using TestClient asker = await gateway.OpenAsync();
                await asker.SendAsync("mntr");
                await Eventually.TrueAsync(
                    () => gateway.Server.Counters.PacketsReceived.Value >= i, "the word to be read");
            }

            isHeld = false;
            int listed = int.MaxValue;
            for (int attempt = 0; attempt < 100 && listed > 6; attempt++)
            {
                await Task.Delay(attempt);
                listed = (await gateway.AskAsync("cons")).Count(static letter => letter == '(');
            }

            Assert.InRange(listed, 1, 6);
        }
        finally
        {
            held.SetResult();
        }
    }

    [LinuxFact]
    public async Task Unread_answers_to_words_count_for_the_limit_on_unsent_bytes()
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(
            _options with { DrainTimeout = TimeSpan.FromHours(1) }, WithLongDump(),
            budgets: FakeFrontend.NewBudgets(replyBytes: 1_500_000));
        using TestClient first = await gateway.OpenAsync(2048), second = await gateway.OpenAsync(2048);
        foreach (TestClient asker in (TestClient[])[first, second])
        {
            await asker.SendAsync("dump");
            asker.EndSending();
            await Task.Delay(100);
        }

        await Eventually.TrueAsync(() => gateway.Server.Counters.ConnectionsUnread.Value > 0, "one to be cut off");
    }

    [LinuxFact]
    public async Task An_admin_caller_that_closes_its_half_leaves_no_unread_answer_in_the_kernel()
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(_options, WithLongDump());
        IPEndPoint admin = gateway.Server.AdminEndPoint!;
        using TestClient caller = await TestClient.OpenAsync(admin, 2048);
        string ends = $":{admin.Port:X4} 0100007F:{caller.LocalEndPoint.Port:X4} ";
        await caller.SendAsync("GET /commands/dump HTTP/1.1\r\nHost: localhost\r\n\r\n");
        await Eventually.TrueAsync(HasUnsent, "the answer to wait in the kernel");
        caller.EndSending();
        await Eventually.TrueAsync(() => !HasUnsent(), "the kernel to drop it");

        // The two ends are followed by the state, and by the unsent bytes.
        bool HasUnsent() => File.ReadLines("/proc/net/tcp")
            .Any(line => line.Split(ends) is [_, var rest] && rest[3..11] != "00000000");
    }

    [Fact]
    public async Task A_strangers_long_body_in_chunks_is_not_read_to_its_end()
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync(_options, new FakeReport());
        using TestClient caller = await TestClient.OpenAsync(gateway.Server.AdminEndPoint!);
        await caller.SendAsync(
            "GET /livez HTTP/1.1\r\nHost: localhost\r\nTransfer-Encoding: chunked\r\n\r\n"
            + string.Concat(Enumerable.Repeat("1\r\nX\r\n", 2000))
            + "0\r\n\r\nGET /next HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n");
        string answers = Encoding.ASCII.GetString(await caller.ReadToEndAsync());
        Assert.DoesNotContain("404 Not Found", answers, StringComparison.Ordinal);
    }

    [LinuxFact]
    public async Task Callers_that_do_not_read_their_lists_give_way_to_one_that_waits()
    {
        int asked = 0;
        await using GatewayFixture gateway =
            await GatewayFixture.StartAsync(_options, WithLongDump(() => Interlocked.Increment(ref asked)));
        IPEndPoint admin = gateway.Server.AdminEndPoint!;
        using TestClient first = await TestClient.OpenAsync(admin, 2048);
        using TestClient second = await TestClient.OpenAsync(admin, 2048);
        string requests = string.Concat(Enumerable.Repeat("GET /commands/dump HTTP/1.1\r\nHost: localhost\r\n\r\n", 9));
        await Task.WhenAll(first.SendAsync(requests), second.SendAsync(requests));
        await Eventually.TrueAsync(() => Volatile.Read(ref asked) >= 2, "both to have a place");
        for (int attempt = 0; attempt < 20 && !gateway.Log.Has(OverLimitEvent, "to read a list"); attempt++)
        {
            await gateway.AskAsync("cons");
        }

        Assert.True(gateway.Log.Has(OverLimitEvent, "to read a list"));
        Assert.False(gateway.Log.Has(OverLimitEvent, "more than 30 s"));
        Assert.DoesNotContain(AnswerLine.Refusal, await gateway.AskAsync("cons"), StringComparison.Ordinal);
    }

    private static FakeReport WithLongDump(Func<int>? asked = null) => new()
    {
        Statistics = FakeReport.Sample with { Sessions = [new(1, 10_000, null, [new string('p', 1_000_000)])] },
        Before = () => Task.FromResult(asked?.Invoke()),
    };
}
