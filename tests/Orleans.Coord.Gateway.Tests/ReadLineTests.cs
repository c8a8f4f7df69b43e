using System.Collections.Concurrent;
using Microsoft.Extensions.Time.Testing;

namespace Orleans.Coord.Gateway.Tests;

public sealed class ReadLineTests
{
    private const int ReadsOfRequest = 16;

    private readonly ConcurrentQueue<IThreadPoolWorkItem> _turns = [];

    [Theory]
    [InlineData(0, "flood")]
    [InlineData(500, "elsewhere")]
    [InlineData(999, "flood")]
    public Task A_large_request_is_read_long_before_those_of_a_flood(int place, string origin) => Task.Run(() =>
    {
        var line = new ReadLine { Schedule = _turns.Enqueue };
        Task[] requests =
            [.. Enumerable.Range(0, 1000).Select(i => ReadAsync(line.NewReader(i == place ? origin : "flood")))];

        Assert.InRange(TurnsUntil(requests[place]), ReadsOfRequest, 4 * ReadsOfRequest);
        TurnsUntil(Task.WhenAll(requests));
        Assert.Empty(_turns);
    });

    [Fact]
    public async Task In_a_flood_a_tiny_request_skips_the_line_and_a_small_one_goes_first()
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync();
        ReadLine line = gateway.Server.Intake.Line;
        Action<IThreadPoolWorkItem> onPool = line.Schedule;
        TestClient[] flood = await Task.WhenAll(Enumerable.Range(0, 20).Select(_ => gateway.ConnectAsync()));
        using TestClient other = await gateway.ConnectAsync();
        line.Schedule = _turns.Enqueue;
        Task<byte[]>[] large = [.. flood.Select(client => client.RequestAsync(Wire.Request(1, bodyBytes: 200_000)))];
        await Eventually.TrueAsync(() => line.Count == flood.Length && !_turns.IsEmpty, "the flood to wait");

        Assert.Equal(2, Wire.Xid(await other.RequestAsync(Wire.Request(2))));
        Task<byte[]> small = other.RequestAsync(Wire.Request(3, bodyBytes: 1000));
        await Eventually.TrueAsync(() => line.Count > flood.Length, "the small request to wait");
        await Task.Run(RunTurn);
        Assert.Equal(3, Wire.Xid(await small));
        Assert.DoesNotContain(large, static reply => reply.IsCompleted);

        line.Schedule = onPool;
        RunTurn();
        await Task.WhenAll(large);
        Array.ForEach(flood, static client => client.Dispose());
    }

    [Fact]
    public Task A_flood_of_tiny_reads_does_not_starve_a_large_request() => Task.Run(() =>
    {
        var line = new ReadLine { Schedule = _turns.Enqueue };
        Task large = ReadAsync(line.NewReader("elsewhere"));
        for (int i = 0; i < 1000; i++)
        {
            _ = ReadAsync(line.NewReader("flood"), bytes: 1);
        }

        Assert.InRange(TurnsUntil(large), ReadsOfRequest, 17 * ReadsOfRequest);
    });

    [Theory]
    [InlineData(100, true, true)]
    [InlineData(100, false, false)]
    [InlineData(5, true, false)]
    public Task Only_a_long_line_that_is_ahead_of_the_replica_rests(int readers, bool isAhead, bool rests) =>
        Task.Run(async () =>
        {
            var clock = new FakeTimeProvider();
            var line = new ReadLine { Schedule = _turns.Enqueue, IsAhead = () => isAhead, Clock = clock };
            for (int i = 0; i < readers; i++)
            {
                line.NewReader("flood").TurnFor(1).OnCompleted(() => clock.Advance(TimeSpan.FromMilliseconds(2)));
            }

            RunTurn();
            RunTurn();
            Assert.Equal(rests, _turns.IsEmpty);
            clock.Advance(TimeSpan.FromMilliseconds(2));
            await Eventually.TrueAsync(() => _turns.Count == 1, "the line to go on");
        });

    private static async Task ReadAsync(ReadLine.Reader reader, int bytes = InputBuffer.MaxReadBytes)
    {
        for (int i = 0; i < ReadsOfRequest; i++)
        {
            await reader.TurnFor(bytes);
        }
    }

    private int TurnsUntil(Task done)
    {
        int count = 0;
        for (; !done.IsCompleted; count++)
        {
            RunTurn();
        }

        return count;
    }

    private void RunTurn()
    {
        IThreadPoolWorkItem turn = Assert.Single(_turns);
        _turns.Clear();
        turn.Execute();
    }
}
