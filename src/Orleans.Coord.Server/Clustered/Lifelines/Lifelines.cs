using System.Collections.Concurrent;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using System.Threading.Channels;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client;
using Orleans.Coord.Grains.Links;
using Orleans.Coord.Tcp;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Lets other silos know when this process has ended, so that they can end its sessions. Its singletons, jobs and locks
/// then move at once.
/// <para>
/// A lifeline is a connection to another silo's port, with the same TLS, on which nothing is sent to this silo. When a
/// process ends, its kernel closes such a connection in good order, and then refuses new ones. A frozen process does
/// neither. A firewall drops or resets, but closes nothing in good order. Orleans' own connections cannot serve,
/// because they always end with a reset.
/// </para>
/// <para>
/// The other end is a <see cref="LifelineWatcher"/>. Both send the greeting. Then this silo sends a line whenever it
/// has a new session: its address, and the ids of all its sessions.
/// </para>
/// </summary>
/// <param name="certificates">Those of Orleans' port for silos.</param>
internal sealed class Lifelines(PeerCertificates certificates) : ISessionOwner
{
    // To the next few silos in the order of their addresses, so a large cluster has few lifelines.
    private const int Watchers = 3;

    private static readonly TimeSpan _checkWait = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan _redial = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _dialTimeout = TimeSpan.FromSeconds(10);

    private readonly ConcurrentDictionary<Session, bool> _sessions = new();

    // Each lifeline's signal that the list has changed, and the task that sends its lines.
    private readonly ConcurrentDictionary<Channel<bool>, Task> _open = new();
    private volatile bool _isStopping;

    /// <summary>The first bytes of a lifeline. As the length of Orleans' preamble they are far too large.</summary>
    public static ReadOnlySpan<byte> Greeting => "life"u8;

    public void Began(Session session)
    {
        _sessions[session] = true;
        _ = session.Settled.ContinueWith(_ => _sessions.TryRemove(session, out bool _), TaskScheduler.Default);
        foreach (Channel<bool> changed in _open.Keys)
        {
            changed.Writer.TryWrite(true);
        }
    }

    private async Task RunAsync(SiloAddress self, IClusterMembershipService membership, CancellationToken stop)
    {
        HashSet<SiloAddress> watchers = [];
        await foreach (ClusterMembershipSnapshot now in membership.MembershipUpdates.WithCancellation(stop))
        {
            watchers.RemoveWhere(silo => now.GetSiloStatus(silo) == SiloStatus.Dead);
            IEnumerable<SiloAddress> next = now.Members.Values
                .Where(silo => silo.Status == SiloStatus.Active && !silo.SiloAddress.Endpoint.Equals(self.Endpoint))
                .Select(static silo => silo.SiloAddress)
                .OrderBy(silo => silo.CompareTo(self) < 0).ThenBy(static silo => silo).Take(Watchers);
            foreach (SiloAddress silo in next.Where(watchers.Add))
            {
                KeepAsync(self.Endpoint, silo, membership, stop).Ignore();
            }
        }
    }

    // Sends an empty list, because Orleans is about to close its port while this process lives on.
    private async Task SayGoodbyeAsync()
    {
        _isStopping = true;
        foreach (Channel<bool> changed in _open.Keys)
        {
            changed.Writer.TryWrite(true);
            changed.Writer.TryComplete();
        }

        await Task.WhenAll(_open.Values).WaitAsync(_redial).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static async Task<bool> IsGreetedAsync(SslStream stream, CancellationToken limit)
    {
        byte[] answer = new byte[Greeting.Length];
        try
        {
            await stream.WriteAsync(Greeting.ToArray(), limit);
            await stream.ReadExactlyAsync(answer, limit);
        }
        catch (IOException)
        {
            // A silo without lifelines closes the connection.
        }

        return Greeting.SequenceEqual(answer);
    }

    private async Task KeepAsync(
        IPEndPoint own, SiloAddress watcher, IClusterMembershipService membership, CancellationToken stop)
    {
        for (; membership.CurrentSnapshot.GetSiloStatus(watcher) == SiloStatus.Active; await Task.Delay(_redial, stop))
        {
            try
            {
                // A silo that cannot reach its own address could not make the check after a lifeline's end.
                if (await SiloPort.IsGoneAsync(own, _checkWait) || !await TryHoldAsync(own, watcher.Endpoint, stop))
                {
                    return;
                }
            }
            catch (Exception e) when (e is IOException or SocketException or AuthenticationException
                or OperationCanceledException)
            {
                // The watcher is away. If no other has a lifeline, this silo's sessions keep their time-out.
            }
        }
    }

    // Returns true when the lifeline has broken, and false if the other silo is of a release without lifelines.
    private async Task<bool> TryHoldAsync(IPEndPoint own, IPEndPoint watcher, CancellationToken stop)
    {
        using var socket = new Socket(watcher.AddressFamily, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        // A firewall must not forget the idle connection.
        socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
        socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, 30);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(stop);
        limit.CancelAfter(_dialTimeout);
        await socket.ConnectAsync(watcher, limit.Token);
        await using var stream = new SslStream(new NetworkStream(socket));
        PeerCertificates.State now = certificates.Current;
        var handshake = new SslClientAuthenticationOptions
        {
            TargetHost = EnsembleCertificate.HostName,
            RemoteCertificateValidationCallback = (_, shown, chain, _) => now.Trust.Refuse(shown, chain) is null,
        };
        now.Apply(handshake);
        await stream.AuthenticateAsClientAsync(handshake, limit.Token);
        if (!await IsGreetedAsync(stream, limit.Token))
        {
            return false;
        }

        Channel<bool> changed = Channel.CreateBounded<bool>(1);
        Task sending = _open[changed] = SendListsAsync(own, stream, changed.Reader);
        changed.Writer.TryWrite(true);
        Task closed = stream.ReadAsync(new byte[1], stop).AsTask();
        await closed.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _open.TryRemove(changed, out _);
        changed.Writer.TryComplete();
        sending.Ignore();

        // With a reset, because only the end of this process may close a lifeline with sessions in good order.
        socket.LingerState = new LingerOption(enable: !_isStopping, seconds: 0);
        await GiveUpIfTakenForEndedAsync(own);
        return true;
    }

    // If a proxy in front of this silo has ended, the watcher has seen just what the end of this process would show. It
    // waits long enough for this silo to see the same, and to give up its locks first.
    private async Task GiveUpIfTakenForEndedAsync(IPEndPoint own)
    {
        if (!_isStopping && await SiloPort.IsGoneAsync(own, _checkWait) && !_isStopping)
        {
            foreach (Session session in _sessions.Keys)
            {
                session.Expire(
                    $"this silo's address {own} refuses connections, so the other silos take its process for ended",
                    isUnclosed: true);
            }
        }
    }

    private async Task SendListsAsync(IPEndPoint own, SslStream stream, ChannelReader<bool> changed)
    {
        await foreach (bool _ in changed.ReadAllAsync())
        {
            IEnumerable<long> ids = _isStopping ? [] : _sessions.Keys.Select(static one => one.SessionId);
            string line = $"{own} {string.Join(' ', ids.Select(static id => $"{id:x}"))}\n";
            await stream.WriteAsync(Encoding.ASCII.GetBytes(line));
        }
    }

    /// <summary>Keeps the lifelines while the silo runs.</summary>
    public sealed class Stage(Lifelines lifelines, IServiceProvider services)
        : ILifecycleParticipant<ISiloLifecycle>, IDisposable
    {
        private readonly CancellationTokenSource _stop = new();

        public void Participate(ISiloLifecycle lifecycle) => lifecycle.Subscribe(
            nameof(Lifelines),
            // Stages stop in reverse: after the grains, and before Orleans closes its port.
            ServiceLifecycleStage.RuntimeServices,
            _ =>
            {
                SiloAddress self = services.GetRequiredService<ILocalSiloDetails>().SiloAddress;
                IClusterMembershipService membership = services.GetRequiredService<IClusterMembershipService>();
                Task.Run(() => lifelines.RunAsync(self, membership, _stop.Token), CancellationToken.None).Ignore();
                return Task.CompletedTask;
            },
            async _ =>
            {
                await lifelines.SayGoodbyeAsync();
                await _stop.CancelAsync();
            });

        // A silo that is disposed without a stop must end the loops too.
        public void Dispose() => _stop.Cancel();
    }
}
