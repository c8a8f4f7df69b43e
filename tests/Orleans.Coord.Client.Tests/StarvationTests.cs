using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Tests;

/// <summary>Takes threads away that the whole process shares, so it runs alone.</summary>
[CollectionDefinition(nameof(StarvationTests), DisableParallelization = true)]
[Collection(nameof(StarvationTests))]
public sealed class StarvationTests
{
    [Fact]
    public async Task A_starved_thread_pool_costs_no_session()
    {
        using var server = new FakeServer();
        await using CoordClient client = server.NewClient();
        using FakeConnection connection = await server.WelcomeAsync(timeoutMs: 6_000);
        await client.WaitForConnectedAsync().Soon();

        WhileStarved(() =>
        {
            connection.AnswerPingsSynchronously(count: 4);
            Assert.False(client.SessionLost.IsCancellationRequested);
            // Here, as nobody answers pings any more once the pool is given back.
            Assert.Equal(SessionState.Connected, client.State);
        });
    }

    [Fact]
    public async Task A_starved_thread_pool_and_a_dropped_connection_cost_no_session()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        await using var client = new CoordClient(new()
        {
            ConnectionString = $"localhost:{((IPEndPoint)listener.LocalEndpoint).Port}",
            AttemptTimeout = Eventually.Patience,
            CloseTimeout = TimeSpan.Zero,
        });
        using var first = new FakeConnection(await listener.AcceptSocketAsync().Soon());
        await first.ReadFrameAsync();
        await first.SendWelcomeAsync(9_000, FakeServer.SessionId);
        await first.TellExtensionsAsync();
        await client.WaitForConnectedAsync().Soon();

        WhileStarved(() =>
        {
            first.Dispose();
            Assert.True(SpinWait.SpinUntil(
                () => listener.Pending() || client.SessionLost.IsCancellationRequested, Eventually.Patience));
            Assert.False(client.SessionLost.IsCancellationRequested);
            using var second = new NetworkStream(listener.AcceptSocket(), ownsSocket: true);
            Assert.Equal(FakeServer.SessionId, ConnectRequest.TryRead(ReadFrame(second))!.SessionId);
            WriteFrame(second, writer =>
            {
                writer.WriteInt(0);
                writer.WriteInt(9_000);
                writer.WriteLong(FakeServer.SessionId);
                writer.WriteBuffer(FakeConnection.Password);
            });

            // The search for extensions, which finds none, and a ping.
            Reply(second, CoordErrorCode.NoNode);
            Reply(second, CoordErrorCode.Ok);

            Assert.True(SpinWait.SpinUntil(() => client.State != SessionState.Disconnected, Eventually.Patience));
            Assert.Equal(SessionState.Connected, client.State);
        });
    }

    [Fact]
    public async Task A_starved_thread_pool_costs_no_session_in_memory()
    {
        using var server = new MemoryServer();
        await using var client = new CoordClient(new() { OwnServerCallback = _ => server });
        await client.WaitForConnectedAsync().Soon();

        WhileStarved(() =>
        {
            // The client sends a ping only after it has read the answer to the last one.
            int before = server.Pings;
            Assert.True(SpinWait.SpinUntil(
                () => server.Pings >= before + 3 || client.SessionLost.IsCancellationRequested, Eventually.Patience));
            Assert.Equal(SessionState.Connected, client.State);
        });
    }

    // An answer that arrives just as the client begins to wait for it must wake the client too. Few answers hit that
    // moment, so the test asks many times.
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_starved_thread_pool_hides_no_answer_from_a_client_that_connects(bool tls)
    {
        const int Questions = 20_000;
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using X509Certificate2 certificate = TlsTests.NewCertificate("coord.test");
        var options = new CoordClientOptions
        {
            ConnectionString = $"127.0.0.1:{((IPEndPoint)listener.LocalEndpoint).Port}",
            AttemptTimeout = Eventually.Patience,
        };
        if (tls)
        {
            options.Tls = new()
            {
                RemoteCertificateValidationCallback = (_, shown, _, _) =>
                    shown!.GetCertHashString() == certificate.GetCertHashString(),
            };
        }

        OwnThread.RunAfter(Task.CompletedTask, () => Answer(listener, tls ? certificate : null));
        WhileStarved(() =>
        {
            var dialer = new Dialer(options, NullLogger.Instance);
            using var attempt = new Attempt(options, CancellationToken.None);
            using Transport transport = dialer.Open(dialer.Next(), attempt);
            for (int xid = 1; xid <= Questions; xid++)
            {
                Assert.Equal(CoordErrorCode.Ok, Handshake.Ask<CloseOperation, Nothing>(transport, xid, default).Code);
            }
        });
    }

    [Fact]
    public async Task A_starved_thread_pool_does_not_delay_the_news_of_a_lost_session()
    {
        using var server = new FakeServer();
        await using CoordClient client = server.NewClient();
        using FakeConnection connection = await server.WelcomeAsync(timeoutMs: 6_000);
        await client.WaitForConnectedAsync().Soon();
        using CancellationTokenSource own = client.LinkSessionLost();
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(own.Token);
        WhileStarved(() =>
        {
            Assert.True(SpinWait.SpinUntil(() => client.SessionLost.IsCancellationRequested, Eventually.Patience));
            Assert.True(SpinWait.SpinUntil(() => linked.IsCancellationRequested, Eventually.Patience));
        });
        using CancellationTokenSource late = client.LinkSessionLost();
        Assert.True(late.IsCancellationRequested);
    }

    [Fact]
    public void A_starved_thread_pool_does_not_delay_a_time_limit()
    {
        using var time = new CancellationTokenSource();
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(time.Token);
        WhileStarved(() =>
        {
            using IDisposable alarm = TokenThreads.CancelAfter(time, TimeSpan.FromSeconds(0.05), TimeProvider.System);
            Assert.True(linked.Token.WaitHandle.WaitOne(Eventually.Patience));
        });
    }

    [Fact]
    public async Task Callbacks_that_block_or_throw_delay_no_other_token()
    {
        using var release = new ManualResetEventSlim();
        using var told = new CountdownEvent(10_000);
        CancellationTokenSource[] sources = [.. Enumerable.Range(0, 10_000).Select(Source)];
        Task callbacks = Task.CompletedTask;
        WhileStarved(() =>
        {
            callbacks = TokenThreads.CancelAsync(sources);
            Assert.All(sources, static source => Assert.True(source.IsCancellationRequested));
            Assert.True(told.Wait(Eventually.Patience));
        });
        Assert.False(callbacks.IsCompleted);
        release.Set();
        await callbacks.Soon();

        CancellationTokenSource Source(int number)
        {
            var source = new CancellationTokenSource();
            source.Token.Register(() =>
            {
                told.Signal();
                release.Wait(number % 500 == 0 ? Timeout.Infinite : 0);
                ArgumentOutOfRangeException.ThrowIfEqual(number, 1);
            });
            return source;
        }
    }

    [Fact]
    public async Task A_late_heartbeat_thread_does_not_delay_what_the_state_says()
    {
        using var server = new FakeServer();
        await using CoordClient client = server.NewClient();
        using FakeConnection connection = await server.WelcomeAsync(timeoutMs: 6_000);
        await client.WaitForConnectedAsync().Soon();
        using var late = new LateHeartbeat();
        Assert.True(SpinWait.SpinUntil(() => client.State == SessionState.Expired, Eventually.Patience));
        Assert.True(client.SessionLost.IsCancellationRequested);
    }

    // Makes only blocking calls on a socket that has seen no others, so it needs no thread of the pool.
    private static void Answer(TcpListener listener, X509Certificate2? certificate)
    {
        using var plain = new NetworkStream(listener.AcceptSocket(), ownsSocket: true);
        plain.Socket.NoDelay = true;
        using var secure = new SslStream(plain);
        if (certificate is not null)
        {
            secure.AuthenticateAsServer(certificate);
        }

        Stream stream = certificate is null ? plain : secure;
        try
        {
            while (true)
            {
                Reply(stream, CoordErrorCode.Ok);
            }
        }
        catch (IOException)
        {
            // The client has hung up.
        }
    }

    private static void Reply(Stream stream, CoordErrorCode code)
    {
        int xid = new JuteReader(ReadFrame(stream)).ReadInt();
        WriteFrame(stream, writer =>
        {
            writer.WriteInt(xid);
            writer.WriteLong(1);
            writer.WriteInt((int)code);
        });
    }

    private static byte[] ReadFrame(Stream stream)
    {
        byte[] head = new byte[sizeof(int)];
        stream.ReadExactly(head);
        byte[] body = new byte[new JuteReader(head).ReadInt()];
        stream.ReadExactly(body);
        return body;
    }

    private static void WriteFrame(Stream stream, Action<JuteWriter> body)
    {
        var writer = new JuteWriter();
        writer.WriteInt(0);
        body(writer);
        writer.PatchInt(0, writer.Length - sizeof(int));
        // In two pieces, so that the second may arrive while the reader begins to wait for it.
        stream.Write(writer.Written[..sizeof(int)]);
        stream.Write(writer.Written[sizeof(int)..]);
    }

    /// <summary>Runs something on this thread while the pool has none left.</summary>
    private static void WhileStarved(Action action)
    {
        ThreadPool.GetMinThreads(out int workers, out _);
        using var release = new ManualResetEventSlim();
        using var blocked = new CountdownEvent(4 * workers);
        ThreadPool.GetMaxThreads(out int mostBefore, out int ports);
        ThreadPool.SetMaxThreads(workers, ports);
        try
        {
            for (int i = 0; i < 4 * workers; i++)
            {
                ThreadPool.UnsafeQueueUserWorkItem(_ =>
                {
                    release.Wait();
                    blocked.Signal();
                }, null);
            }

            action();
        }
        finally
        {
            release.Set();
            ThreadPool.SetMaxThreads(mostBefore, ports);
            blocked.Wait();
        }
    }

    /// <summary>Keeps the thread that beats for all sessions from going on.</summary>
    private sealed class LateHeartbeat : IHeartbeatTarget, IDisposable
    {
        private readonly ManualResetEventSlim _release = new();
        private readonly ManualResetEventSlim _caught = new();

        public LateHeartbeat()
        {
            HeartbeatThread.Register(this);
            _caught.Wait(Eventually.Patience);
        }

        public long Beat(long nowMs)
        {
            _caught.Set();
            _release.Wait();
            return long.MaxValue;
        }

        public void Dispose()
        {
            HeartbeatThread.Unregister(this);
            _release.Set();
        }
    }

    /// <summary>Answers on the sender's thread, as a replica in the same process does.</summary>
    private sealed class MemoryServer : MemoryTransport
    {
        private bool _hasWelcomed;
        private int _pings;

        public int Pings => Volatile.Read(ref _pings);

        protected override Task Send(byte[] frames)
        {
            using MemoryStream requests = new(frames), replies = new();
            if (!_hasWelcomed)
            {
                _hasWelcomed = true;
                ReadFrame(requests);
                WriteFrame(replies, static writer =>
                {
                    writer.WriteInt(0);
                    writer.WriteInt(6_000);
                    writer.WriteLong(FakeServer.SessionId);
                    writer.WriteBuffer(FakeConnection.Password);
                });
            }

            while (requests.Position < requests.Length)
            {
                int xid = new JuteReader(ReadFrame(requests)).ReadInt();
                Interlocked.Add(ref _pings, xid < 0 ? 1 : 0);
                WriteFrame(replies, writer =>
                {
                    writer.WriteInt(xid);
                    writer.WriteLong(1);
                    writer.WriteInt((int)(xid < 0 ? CoordErrorCode.Ok : CoordErrorCode.NoNode));
                });
            }

            return Incoming.Add(replies.ToArray());
        }
    }
}
