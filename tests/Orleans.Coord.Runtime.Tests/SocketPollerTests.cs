using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Runtime.Sockets;

namespace Orleans.Coord.Runtime.Tests;

public sealed class SocketPollerTests : IRoundObserver, IDisposable
{
    private const int MoreThanTheKernelKeeps = 32 << 20;

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly ConcurrentBag<IDisposable> _clients = [];
    private readonly ConcurrentDictionary<Thread, bool> _threads = [];
    private readonly SocketPoller _poller;
    private volatile int _endedRounds;

    public SocketPollerTests()
    {
        _poller = new SocketPoller(this);
        _listener.Start();
    }

    public void Dispose()
    {
        _poller.Dispose();
        _listener.Dispose();
        _clients.ToList().ForEach(client => client.Dispose());
    }

    void IRoundObserver.BeginRound() => _threads[Thread.CurrentThread] = true;

    void IRoundObserver.EndRound(bool isFull) => Interlocked.Increment(ref _endedRounds);

    [Fact]
    public async Task No_byte_and_no_end_is_missed_however_reads_and_writes_interleave()
    {
        await Task.WhenAll(Enumerable.Range(0, 200).Select(EchoAsync).ToList()).Soon();

        async Task EchoAsync(int seed)
        {
            var random = new Random(seed);
            (NetworkStream polled, NetworkStream client) = Connect();
            Task echo = polled.CopyToAsync(polled, bufferSize: 1 + random.Next(300));
            for (int messages = random.Next(100); messages >= 0; messages--)
            {
                byte[] sent = new byte[1 + random.Next(300)], back = new byte[sent.Length];
                random.NextBytes(sent);
                await client.WriteAsync(sent);
                if (messages == 0)
                {
                    // The last bytes and the end often share one event.
                    client.Socket.Shutdown(SocketShutdown.Send);
                }

                await client.ReadExactlyAsync(back);
                Assert.Equal(sent, back);
            }

            await echo;
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_read_stays_out_of_the_thread_pool_if_its_bytes_come_while_it_is_being_awaited(bool moves)
    {
        (NetworkStream polled, NetworkStream client) = Connect();
        byte[] room = new byte[2];
        var isInPool = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        Await(polled.ReadAsync(room), meanwhile: null, then: moves ? Move : ReadAgain);
        client.WriteByte(1);

        Assert.False(await isInPool.Task.Soon());
        Assert.Equal(2, room[0]);

        void Move() => Resumption.Move(new Work(ReadAgain), new StandbyThread("test", parks: true).Post);

        void ReadAgain() => Await(
            polled.ReadAsync(room),
            meanwhile: () =>
            {
                // Another thread learns of this byte.
                int rounds = _endedRounds;
                client.WriteByte(2);
                SpinWait.SpinUntil(() => _endedRounds > rounds, Eventually.Patience);
            },
            then: () => isInPool.SetResult(Thread.CurrentThread.IsThreadPoolThread));
    }

    [Fact]
    public void A_reader_moves_to_another_thread_only_after_it_has_returned()
    {
        List<string> steps = [];
        Resumption.Run(new Work(() =>
        {
            Resumption.Move(new Work(() => { }), _ => steps.Add("posted"));
            steps.Add("returned");
        }));

        Assert.Equal(["returned", "posted"], steps);
    }

    [Fact]
    public async Task A_write_waits_until_the_other_side_reads()
    {
        (NetworkStream polled, NetworkStream client) = Connect();
        byte[] sent = new byte[MoreThanTheKernelKeeps], back = new byte[sent.Length];
        new Random(1).NextBytes(sent);
        Task write = polled.WriteAsync(sent).AsTask();
        Assert.False(write.IsCompleted);
        await Task.WhenAll(write, client.ReadExactlyAsync(back).AsTask()).Soon();
        Assert.True(sent.AsSpan().SequenceEqual(back));
    }

    [Fact]
    public async Task A_read_of_no_bytes_waits_for_some_and_leaves_them()
    {
        (NetworkStream polled, NetworkStream client) = Connect();
        Task<int> read = ReadAsync(polled, 0);
        Assert.False(read.IsCompleted);
        await client.WriteAsync(new byte[3]);
        Assert.Equal((0, 3), (await read, await ReadAsync(polled, 8)));
    }

    [Fact]
    public async Task Urgent_data_hides_no_bytes_behind_it()
    {
        (NetworkStream polled, NetworkStream client) = Connect();
        Task first = ReadAsync(polled, 0);
        await client.Socket.SendAsync(new byte[] { 1, 2, 0 }, SocketFlags.OutOfBand);
        await client.WriteAsync(new byte[] { 3, 4 });
        await first;
        // A late event would hide the fault, so the poller gets time to pass them all on.
        await Task.Delay(100);
        byte[] all = new byte[8];
        await polled.ReadAtLeastAsync(all, 4).AsTask().Soon();
        Assert.Equal([1, 2, 3, 4], all[..4]);
    }

    [Fact]
    public async Task A_cancelled_read_takes_no_bytes()
    {
        (NetworkStream polled, NetworkStream client) = Connect();
        using var cancellation = new CancellationTokenSource();
        Task read = polled.ReadAsync(new byte[8], cancellation.Token).AsTask();
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(read.Soon);
        await client.WriteAsync(new byte[3]);
        Assert.Equal(3, await ReadAsync(polled, 8));
    }

    [Theory]
    [InlineData("stream")]
    [InlineData("poller")]
    [InlineData("client")]
    public async Task An_abrupt_end_releases_the_reader_and_the_writer(string ended)
    {
        (NetworkStream polled, NetworkStream client) = Connect();
        Task<int> read = ReadAsync(polled, 8);
        Task write = polled.WriteAsync(new byte[MoreThanTheKernelKeeps]).AsTask();
        IDisposable cause = ended switch { "stream" => polled, "poller" => _poller, _ => client.Socket };
        cause.Dispose();
        Assert.True(await Record.ExceptionAsync(write.Soon) is IOException or ObjectDisposedException);
        Assert.True(await Record.ExceptionAsync(() => read) is IOException or ObjectDisposedException
            || await read == 0);
    }

    [Fact]
    public async Task Its_threads_end_with_it_and_later_sockets_still_work()
    {
        Assert.IsType<PolledStream>(Connect().Polled);
        await Eventually.TrueAsync(() => !_threads.IsEmpty, "a round");
        _poller.Dispose();
        await Eventually.TrueAsync(() => !_threads.Keys.Any(thread => thread.IsAlive), "the end of the threads");

        (NetworkStream late, NetworkStream client) = Connect();
        _clients.Add(late);
        Task<int> read = ReadAsync(late, 8);
        await client.WriteAsync(new byte[3]);
        Assert.Equal(3, await read);
    }

    // What `await` does with a read that has not ended.
    private static void Await(ValueTask<int> read, Action? meanwhile, Action then)
    {
        meanwhile?.Invoke();
        read.ConfigureAwait(false).GetAwaiter().UnsafeOnCompleted(then);
    }

    private static Task<int> ReadAsync(Stream stream, int bytes) => stream.ReadAsync(new byte[bytes]).AsTask().Soon();

    private (NetworkStream Polled, NetworkStream Client) Connect()
    {
        var client = new TcpClient { NoDelay = true };
        _clients.Add(client);
        client.Connect((IPEndPoint)_listener.LocalEndpoint);
        Socket accepted = _listener.AcceptSocket();
        accepted.NoDelay = true;
        return (_poller.Open(accepted), client.GetStream());
    }

    private sealed class Work(Action action) : IThreadPoolWorkItem
    {
        public void Execute() => action();
    }
}
