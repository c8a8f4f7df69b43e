using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Client;
using Orleans.Coord.Grains.Clustering;
using Orleans.Coord.Jute;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Lets other silos know when this process has ended, so that its singletons, jobs and locks move at once.
/// <para>
/// A lifeline is an idle connection to another silo's port, where a <see cref="LifelineWatcher"/> takes it. When a
/// process ends, its kernel closes such a connection in good order, and then refuses new ones. A frozen process does
/// neither, and a firewall drops or resets. Orleans' own connections cannot serve, because they end with a reset.
/// </para>
/// <para>
/// A proxy that ends looks like a process that ends. So a lifeline's first line has its source address and port, and
/// the watcher takes it only if it sees the same. Behind a proxy or NAT, a killed silo's sessions time out.
/// </para>
/// <para>
/// This silo keeps a znode, its <i>docket</i>, which each witness writes once. The witnesses delete the docket after
/// the grace, and this silo deletes it as soon as it sees a witness write. The log decides who was first. Each further
/// line on a lifeline has this silo's address, the docket and the sessions.
/// </para>
/// </summary>
internal sealed partial class Lifelines(
    PeerCertificates certificates, CoordDataSource source, OwnSessions sessions, ILocalSiloDetails self,
    IClusterMembershipService membership, ILoggerFactory loggers)
    : ILifecycleParticipant<ISiloLifecycle>, IDisposable
{
    // To the next few silos in the order of their addresses, so a large cluster has few lifelines.
    private const int Watchers = 3;

    private static readonly TimeSpan _redial = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _longestRedial = TimeSpan.FromMinutes(4);
    private static readonly TimeSpan _dialTimeout = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stop = new();
    private volatile CancellationTokenSource _docketSpent = new();
    private TaskCompletionSource _lineChanged = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile string? _docket;
    private int _failures;

    /// <summary>The first bytes of a lifeline. As the length of Orleans' preamble they are too large.</summary>
    public static ReadOnlySpan<byte> Greeting => "life"u8;

    /// <summary>The watcher's answer if it sees the source that the lifeline names.</summary>
    public static ReadOnlySpan<byte> Direct => "same"u8;

    /// <summary>The watcher's answer if it sees another source.</summary>
    public static ReadOnlySpan<byte> Indirect => "diff"u8;

    /// <summary>A session that may end others.</summary>
    public CoordClient Client => source.Current.UsingReserve(ReserveLevel.Cluster);

    /// <summary>The parent of the dockets.</summary>
    public string Folder => $"/orleans/{self.ClusterId}/lifelines";

    /// <summary>A connection's source, in the same spelling for an IPv4 and a dual-mode socket.</summary>
    public static string SourceOf(EndPoint? end) => end is IPEndPoint { Address: var address, Port: var port }
        ? $"{Convert.ToHexString(address.MapToIPv6().GetAddressBytes())} {port}"
        : "";

    public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
        nameof(Lifelines),
        // Stages stop in reverse: after the grains, and before Orleans closes its port.
        ServiceLifecycleStage.RuntimeServices,
        _ =>
        {
            sessions.Changed += ChangeLine;
            Task.Run(RunAsync, CancellationToken.None).Ignore();
            return Task.CompletedTask;
        },
        async limit =>
        {
            // The docket ends with its session, so nobody takes the closed port for the end of this process.
            await source.DisposeAsync().AsTask().WaitAsync(_redial, limit)
                .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            await _stop.CancelAsync();
        });

    // A silo that is disposed without a stop must end the loops too.
    public void Dispose()
    {
        _stop.Cancel();
        source.DisposeAsync().AsTask().Ignore();
    }

    private void ChangeLine() =>
        Interlocked.Exchange(ref _lineChanged, new(TaskCreationOptions.RunContinuationsAsynchronously)).SetResult();

    private bool IsActive(SiloAddress silo) => membership.CurrentSnapshot.GetSiloStatus(silo) == SiloStatus.Active;

    private async Task RunAsync()
    {
        (SiloAddress own, HashSet<SiloAddress> watchers, Task? answering) = (self.SiloAddress, [], null);
        await foreach (ClusterMembershipSnapshot now in membership.MembershipUpdates.WithCancellation(_stop.Token))
        {
            watchers.RemoveWhere(silo => now.GetSiloStatus(silo) != SiloStatus.Active);
            IEnumerable<SiloAddress> next = now.Members.Values
                .Where(silo => silo.Status == SiloStatus.Active && !silo.SiloAddress.Endpoint.Equals(own.Endpoint))
                .Select(static silo => silo.SiloAddress)
                .OrderBy(silo => silo.CompareTo(own) < 0).ThenBy(static silo => silo).Take(Watchers);
            foreach (SiloAddress silo in next.Where(watchers.Add))
            {
                KeepAsync(silo).Ignore();
            }

            answering ??= watchers.Count >= Liveness.Witnesses ? AnswerAsync() : null;
        }
    }

    // Replaces the docket whenever a witness has written it, or may have.
    private async Task AnswerAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            CancellationToken spent = (_docketSpent = new()).Token;
            try
            {
                CoordClient client = Client;
                if (_docket is not null)
                {
                    await client.TryDeleteAsync($"{Folder}/{_docket}");
                    _docket = null;
                }

                await client.EnsurePathAsync(Folder, cancellationToken: CancellationToken.None);
                string path = (await client.CreateAsync(
                    $"{Folder}/{self.SiloAddress.ToParsableString()}-", mode: CreateMode.EphemeralSequential)).Path;
                _docket = path[(Folder.Length + 1)..];
                ChangeLine();
                await foreach (ZnodeData? docket in client.WatchDataAsync(path, spent))
                {
                    if (docket is not { Stat.Version: 0 })
                    {
                        break;
                    }
                }
            }
            catch (Exception e) when (e is CoordException or OperationCanceledException or ObjectDisposedException)
            {
                await Task.Delay(_redial, spent).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task KeepAsync(SiloAddress watcher)
    {
        string? named = null;
        for (TimeSpan pause = _redial; IsActive(watcher); await Task.Delay(pause, _stop.Token))
        {
            using var socket = new Socket(watcher.Endpoint.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                await using SslStream stream = await DialAsync(socket, watcher.Endpoint);
                pause = _redial;
                await HoldAsync(stream, named, docket => named = docket)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                // With a reset, because only the end of this process may close a lifeline in good order.
                socket.LingerState = new LingerOption(enable: true, seconds: 0);
            }
            catch (Exception e) when (e is SocketException or OperationCanceledException)
            {
                // The watcher is away.
            }
            catch (Exception e) when (e is IOException or AuthenticationException)
            {
                // Orleans logs each such attempt at the other end. A watcher that is just ending fails only one.
                if (pause > 4 * _redial && Interlocked.Increment(ref _failures) == 1)
                {
                    LogNoLifeline(loggers.CreateLogger("Orleans.Coord.Silo"), watcher.Endpoint, e.Message);
                }

                pause = pause < _longestRedial ? 4 * pause : pause;
            }
        }
    }

    private async Task<SslStream> DialAsync(Socket socket, IPEndPoint watcher)
    {
        socket.NoDelay = true;
        // A firewall must not forget the idle connection.
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 30);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(_stop.Token);
        limit.CancelAfter(_dialTimeout);
        await socket.ConnectAsync(watcher, limit.Token);
        var stream = new SslStream(new NetworkStream(socket));
        PeerCertificates.State now = certificates.Current;
        var handshake = new SslClientAuthenticationOptions
        {
            TargetHost = EnsembleCertificate.HostName,
            RemoteCertificateValidationCallback = (_, shown, chain, _) => now.Trust.Refuse(shown, chain) is null,
        };
        now.Apply(handshake);
        await stream.AuthenticateAsClientAsync(handshake, limit.Token);
        byte[] hello = [.. Greeting, .. Encoding.ASCII.GetBytes($"{SourceOf(socket.LocalEndPoint)}\n")];
        byte[] answer = new byte[Direct.Length];
        await stream.WriteAsync(hello, limit.Token);
        await stream.ReadExactlyAsync(answer, limit.Token);
        return Direct.SequenceEqual(answer) ? stream : throw new IOException(
            Indirect.SequenceEqual(answer) ? "A proxy or NAT is between them." : "It does not take lifelines.");
    }

    // The end of a lifeline is no sign that this silo is accused: usually its watcher has ended. But the watcher may
    // have written the docket that it had, and with the same docket again it would count as two witnesses.
    private async Task HoldAsync(SslStream stream, string? namedBefore, Action<string> names)
    {
        Task closed = stream.ReadAsync(new byte[1], _stop.Token).AsTask();
        closed.Ignore();
        while (!closed.IsCompleted)
        {
            Task changed = Volatile.Read(ref _lineChanged).Task;
            string? docket = _docket;
            if (docket is not null && docket == namedBefore)
            {
                _docketSpent.CancelAsync().Ignore();
            }
            else if (docket is not null)
            {
                names(docket);
                string ids = string.Concat(sessions.Ids.Select(static id => $",{id:x}"));
                await stream.WriteAsync(
                    Encoding.ASCII.GetBytes($"{self.SiloAddress.ToParsableString()},{docket}{ids}\n"), _stop.Token);
            }

            await Task.WhenAny(closed, changed);
        }
    }

    [LoggerMessage(1182, LogLevel.Warning,
        "This silo cannot keep a lifeline to the silo at {Silo}: {Reason} If this process is killed, its singletons, "
        + "jobs and locks may move only after their time-outs. If the application calls UseTls, remove that "
        + "call, because the cluster's key protects Orleans' ports")]
    private static partial void LogNoLifeline(ILogger logger, IPEndPoint silo, string reason);
}
