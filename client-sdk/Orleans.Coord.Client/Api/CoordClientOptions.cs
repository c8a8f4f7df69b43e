using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client;

/// <summary>
/// The settings of a <see cref="CoordClient"/>: its servers, time-outs and limits. Methods that take options copy them.
/// So later changes have no effect, and your object never changes.
/// </summary>
public sealed class CoordClientOptions
{
    private static readonly IReadOnlyList<Acl> _open = [Acl.Open];

    private TimeSpan? _disconnectGrace;

    /// <summary>
    /// Servers and an optional root: <c>host:port,host:port/root</c>. The port may be left out (2181). IPv6 addresses
    /// are in brackets. With a root, all paths of this client are below it. Null, the default, means
    /// <c>localhost:2181</c>. With dependency injection there is no default. It may end in
    /// <c>;Namespace=NAME</c> and <c>;DisconnectGrace=500ms</c>.
    /// </summary>
    public string? ConnectionString { get; set; }

    /// <summary>
    /// The namespace to use; null or empty for the default tree. <see cref="ConnectionString"/> names the servers of
    /// the default tree all the same: each connection asks its server for the namespace. Unless you set this,
    /// it is the one that the connection string names.
    /// </summary>
    public string? Namespace
    {
        get => field ?? Parts.Namespace;
        set;
    }

    /// <summary>
    /// Opens a connection that speaks ZooKeeper's protocol, instead of connecting to the servers of
    /// <see cref="ConnectionString"/>. The client then uses only the root of that string. The callback returns a stream
    /// socket, which the client owns.
    /// </summary>
    public Func<CancellationToken, ValueTask<Socket>>? ConnectCallback { get; set; }

    /// <summary>
    /// The session time-out that the client requests. The server may grant another one. Default 10 s.
    /// </summary>
    public TimeSpan SessionTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Ends the session this long after the client's side has closed its connection, unless it attaches again. So the
    /// locks of a process that is killed pass on after this time, not after <see cref="SessionTimeout"/>. At least
    /// 200 ms. Zero, the default, turns it off. Unless you set this, it is the one that the connection string names.
    /// </summary>
    /// <remarks>
    /// If its connection breaks, a living client must attach again within half of this time, or it loses its session.
    /// If something resets only the server's side, it learns of its loss after the next holder has the lock. Fencing
    /// tokens and guarded writes still hold. With ZooKeeper, the option has no effect.
    /// </remarks>
    public TimeSpan DisconnectGrace
    {
        get => _disconnectGrace ?? Parts.ReadGrace() ?? TimeSpan.Zero;
        set => _disconnectGrace = value;
    }

    /// <summary>
    /// How long <see cref="CoordClient.ConnectAsync(CoordClientOptions, CancellationToken)"/> and
    /// <see cref="CoordDataSource.GetAsync"/> wait for a server in total, over all attempts. Then they throw
    /// <see cref="CoordTimeoutException"/>. Default 5 s; <see cref="Timeout.InfiniteTimeSpan"/> for no limit.
    /// </summary>
    public TimeSpan ConnectTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>How long one attempt to reach one server may take. Default 2 s.</summary>
    public TimeSpan AttemptTimeout { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long one operation may take, including waits for a server and repeated requests. Then it throws
    /// <see cref="CoordTimeoutException"/>. Streams, and recipes that wait for others, have no limit: they continue
    /// until the session ends. Default 30 s; <see cref="Timeout.InfiniteTimeSpan"/> for no limit.
    /// </summary>
    public TimeSpan OperationTimeout { get; set; } = TimeSpan.FromSeconds(30);

    /// <summary>
    /// The wait after a failed attempt. It doubles each time all servers have failed, up to
    /// <see cref="MaxReconnectDelay"/>, with jitter. Default 50 ms.
    /// </summary>
    public TimeSpan ReconnectDelay { get; set; } = TimeSpan.FromMilliseconds(50);

    /// <summary>
    /// The longest wait between attempts. The client never waits for more than a quarter of the session time-out.
    /// Default 2 s.
    /// </summary>
    public TimeSpan MaxReconnectDelay { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long disposing waits for the server to confirm the end of the session. Before that, it waits up to the same
    /// time for the callbacks of the session's tokens. Default 2 s.
    /// </summary>
    public TimeSpan CloseTimeout { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>Whether to try the servers in random order, so that clients spread over them. Default true.</summary>
    public bool ShuffleServers { get; set; } = true;

    /// <summary>
    /// How to encrypt; null for no encryption. The server's certificate must match the name in the connection string,
    /// unless <see cref="SslClientAuthenticationOptions.TargetHost"/> says otherwise.
    /// </summary>
    public SslClientAuthenticationOptions? Tls { get; set; }

    /// <summary>
    /// Whether a password may go to another machine without <see cref="Tls"/>, where others can read it. In a
    /// configuration, <c>Tls=false</c> sets this. Default false. SASL and Kerberos send no password.
    /// </summary>
    public bool AllowPlainPassword { get; set; }

    /// <summary>
    /// Whether the client may use a server that has lost its majority. Such a server answers only reads, and the
    /// answers may be old (<see cref="ICoordClient.IsReadOnly"/>). The client moves on as soon as it finds a server
    /// that accepts writes. A session that has written is lost if it finds none within its time-out, because the
    /// majority may give its locks to others. Default false.
    /// </summary>
    public bool AllowReadOnly { get; set; }

    /// <summary>Credentials to send on every connection. If the server refuses one, the client closes.</summary>
    public IList<CoordAuth> Auth { get; private set; } = [];

    /// <summary>
    /// The access control list for znodes created without one. By default everybody may do everything.
    /// </summary>
    public IReadOnlyList<Acl> DefaultAcl { get; set; } = _open;

    /// <summary>How many requests may be queued or unanswered at a time. Further calls wait. Default 16,384.</summary>
    public int MaxPendingRequests { get; set; } = 16_384;

    /// <summary>
    /// The size of the largest request that the client sends, in bytes. It must not exceed the servers' limit, because
    /// a server closes the connection on a larger request.
    /// </summary>
    public int MaxRequestBytes { get; set; } = CoordLimits.DefaultMaxFrameBytes - 1;

    /// <summary>
    /// The size of the largest answer that the client accepts, in bytes. Default 64 MiB. A write with a larger answer
    /// fails with <see cref="OutcomeUnknownException"/>.
    /// </summary>
    public int MaxReplyBytes { get; set; } = 64 * 1024 * 1024;

    /// <summary>
    /// How many events a watch stream keeps for a slow consumer. If there are more, it replaces all of them with one
    /// resync. Default 1024.
    /// </summary>
    public int WatchBufferCapacity { get; set; } = 1024;

    /// <summary>Creates the client's loggers; null for no logging.</summary>
    public ILoggerFactory? LoggerFactory { get; set; }

    /// <summary>
    /// The clock for schedules and for the time-outs of calls. For tests. Heartbeats and reconnects never wait for it.
    /// A clock in the application's services is used only for schedules: jobs, delayed entries and rate limits.
    /// </summary>
    public TimeProvider TimeProvider { get; set; } = TimeProvider.System;

    /// <summary>
    /// The clock in the application's services. A test stops it, or moves it by hours, and expects its connections to
    /// go on. So no time-out and no retry follows it.
    /// </summary>
    internal TimeProvider? ApplicationClock { get; set; }

    internal TimeProvider ScheduleClock =>
        TimeProvider == TimeProvider.System ? ApplicationClock ?? TimeProvider : TimeProvider;

    /// <summary>The connection string without its options, or the default if there is none.</summary>
    internal string Servers => Parts.Servers ?? "localhost:2181";

    /// <summary>Connects through grains, to a namespace or, without a name, to the default tree.</summary>
    internal Func<string?, CancellationToken, Task<Transport>>? GrainCallback { get; set; }

    /// <summary>
    /// Whether <see cref="GrainCallback"/> leads to a silo that we run for the application, and that starts when it is
    /// needed. Its connections end at each deployment, and no wrong address can keep the client from it.
    /// </summary>
    internal bool HasGuestSilo { get; set; }

    /// <summary>Connects to a server if it runs in this process. Otherwise it returns null.</summary>
    internal Func<DnsEndPoint, Transport?>? OwnServerCallback { get; set; }

    /// <summary>Learns of each session, unless it belongs to a namespace.</summary>
    internal ISessionOwner? Owner { get; set; }

    /// <summary>Whether a callback chooses the server, so that the client does not know which one it has.</summary>
    internal bool HasCallback => ConnectCallback is not null || GrainCallback is not null;

    /// <summary>Whether the user has chosen <see cref="DefaultAcl"/>, be it the open one.</summary>
    internal bool HasOwnAcl => !ReferenceEquals(DefaultAcl, _open);

    private ConnectionStringParts Parts => ConnectionStringParts.Of(ConnectionString);

    /// <summary>Shared by the sessions of a data source. A client that is given none makes its own.</summary>
    internal NamespacePin? Pin { get; set; }

    /// <summary>
    /// Copies the options. Later changes to one copy do not affect the other, except changes to the TLS options.
    /// </summary>
    public CoordClientOptions Clone()
    {
        var copy = (CoordClientOptions)MemberwiseClone();
        copy.Auth = [.. Auth];
        return copy;
    }

    /// <summary>Throws if an option is not valid. The constructors of clients call this.</summary>
    /// <exception cref="FormatException">The connection string is not valid.</exception>
    /// <exception cref="ArgumentException">An option is not valid. The exception names it.</exception>
    public void Validate()
    {
        CheckTime(SessionTimeout, nameof(SessionTimeout));
        CheckLimit(ConnectTimeout, nameof(ConnectTimeout));
        CheckTime(AttemptTimeout, nameof(AttemptTimeout));
        CheckLimit(OperationTimeout, nameof(OperationTimeout));
        CheckTime(ReconnectDelay, nameof(ReconnectDelay));
        CheckTime(MaxReconnectDelay, nameof(MaxReconnectDelay));
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxReconnectDelay, ReconnectDelay, nameof(MaxReconnectDelay));
        ArgumentOutOfRangeException.ThrowIfLessThan(CloseTimeout, TimeSpan.Zero, nameof(CloseTimeout));
        CheckMost(CloseTimeout, nameof(CloseTimeout));
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxPendingRequests, 1, nameof(MaxPendingRequests));
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxRequestBytes, 64, nameof(MaxRequestBytes));
        ArgumentOutOfRangeException.ThrowIfLessThan(MaxReplyBytes, 64, nameof(MaxReplyBytes));
        ArgumentOutOfRangeException.ThrowIfLessThan(WatchBufferCapacity, 1, nameof(WatchBufferCapacity));
        ArgumentNullException.ThrowIfNull(DefaultAcl);
        ArgumentNullException.ThrowIfNull(TimeProvider);
        if (Parts.Namespace is { } named && (named.Length == 0 || named.AsSpan().ContainsAny("/;,")))
        {
            throw new FormatException($"'{ConnectionString}' is not host:port,host:port/root;Namespace=NAME");
        }

        CheckGrace();
        var servers = ServerList.Parse(Servers, shuffle: false);
        _ = new Chroot(servers.Root);
        RefusePlainPassword(Auth, servers);
    }

    /// <summary>Whether a password would cross a network in plain text, although the user has not allowed it.</summary>
    /// <remarks>With a callback, the caller has chosen the transport.</remarks>
    internal bool ExposesPassword(IEnumerable<CoordAuth> credentials, ServerList servers) =>
        Tls is null && !AllowPlainPassword && !HasCallback && !servers.IsLoopback
        && credentials.Any(static auth => auth.Scheme is not (SaslLogin.Scheme or "ip" or "x509"));

    internal void RefusePlainPassword(IEnumerable<CoordAuth> credentials, ServerList servers)
    {
        if (ExposesPassword(credentials, servers))
        {
            throw new ArgumentException(
                "The password would go to another machine in plain text. Set Tls. If nobody else can read that "
                + "network, set Tls=false in the configuration, or AllowPlainPassword in code.");
        }
    }

    private void CheckGrace()
    {
        if (Parts.ReadGrace() is null)
        {
            throw new FormatException(
                $"DisconnectGrace in the connection string is '{Parts.Grace}'. Write it as {Durations.Forms}.");
        }

        TimeSpan grace = DisconnectGrace;
        if (grace != TimeSpan.Zero && (grace.TotalMilliseconds < DisconnectGraceWire.MinMs || grace >= SessionTimeout))
        {
            throw new ArgumentOutOfRangeException(
                nameof(DisconnectGrace), grace,
                $"DisconnectGrace must be at least {DisconnectGraceWire.MinMs} ms, or a living holder could learn too "
                + "late that it has lost its lock. It must be shorter than SessionTimeout. Zero turns it off.");
        }
    }

    private static void CheckLimit(TimeSpan value, string name)
    {
        if (value != Timeout.InfiniteTimeSpan)
        {
            Durations.RefuseDays(value, name, "For no limit, use Timeout.InfiniteTimeSpan.");
            CheckTime(value, name);
        }
    }

    private static void CheckTime(TimeSpan value, string name)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(value, TimeSpan.Zero, name);
        CheckMost(value, name);
    }

    // Timers, and the protocol's field for a time-out, allow at most 24 days.
    private static void CheckMost(TimeSpan value, string name)
    {
        Durations.RefuseDays(value, name);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(value, TimeSpan.FromMilliseconds(int.MaxValue), name);
    }
}
