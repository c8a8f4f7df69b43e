using Microsoft.Extensions.Logging;

namespace Orleans.Coord.Runtime.Figures;

/// <summary>
/// Checks once a second for problems that cause no event of their own: a slow disk, a certificate that expires soon, a
/// wrong clock, a process that did not run.
/// </summary>
internal sealed partial class Oversight : IAsyncDisposable
{
    /// <summary>A sync that takes longer than this is logged.</summary>
    public static readonly TimeSpan SlowSync = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan _period = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan _longPause = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan _betweenSlowLines = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan _betweenClocks = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _betweenCertificates = TimeSpan.FromDays(1);
    private static readonly TimeSpan _notice = TimeSpan.FromDays(30);

    private readonly ILogger _logger;
    private readonly SiloMeters _meters;
    private readonly string _path;
    private readonly Func<IEnumerable<(string Use, DateTime End)>> _certificates;
    private readonly TimeProvider _time;
    private readonly long _start;
    private readonly CancellationTokenSource _stop = new();
    private Task _looking = Task.CompletedTask;
    private bool _toldHanging;
    private TimeSpan _nextSlowLine;
    private TimeSpan _nextCertificates;
    private TimeSpan _nextClocks;
    private TimeSpan _nextHour;
    private Dictionary<ReplicaId, int> _wrongChecks = [];

    /// <param name="logger">Receives the problems.</param>
    /// <param name="meters">Measures the log's syncs.</param>
    /// <param name="path">Where the data are, for the operator.</param>
    /// <param name="certificates">See <see cref="CertificateEnds.Of"/>.</param>
    /// <param name="time">The clock.</param>
    public Oversight(
        ILogger logger, SiloMeters meters, string path, Func<IEnumerable<(string Use, DateTime End)>> certificates,
        TimeProvider time) =>
        (_logger, _meters, _path, _certificates, _time, _start) =
            (logger, meters, path, certificates, time, time.GetTimestamp());

    /// <summary>Asks the replica whose clocks are far off, and by how many milliseconds.</summary>
    public Func<Task<IReadOnlyList<(ReplicaId Member, long OffsetMs)>>>? ClocksFarOff { get; init; }

    /// <summary>Whether the log is in a store, so that no disk of this machine is to blame for a slow sync.</summary>
    public bool IsInStore { get; init; }

    /// <summary>Work that is due at the start and once an hour. It may wait for the disk.</summary>
    public Action? EachHour { get; init; }

    // Not the wall clock, because somebody may set that back.
    private TimeSpan Uptime => _time.GetElapsedTime(_start);

    /// <summary>Starts to check once a second.</summary>
    public void Start() => _looking = RunAsync();

    /// <summary>Checks once.</summary>
    public void Look()
    {
        TimeSpan now = Uptime;
        if (IsInStore)
        {
            LookAtStore(now);
        }
        else
        {
            LookAtDisk(now);
        }

        if (now >= _nextHour && EachHour is not null)
        {
            _nextHour = now + TimeSpan.FromHours(1);
            _ = Task.Run(EachHour);
        }

        if (now >= _nextCertificates)
        {
            _nextCertificates = now + _betweenCertificates;
            LookAtCertificates(_time.GetUtcNow());
        }
    }

    /// <summary>
    /// Notes how long the wait for the next second took. If it was far too long, the process did not run.
    /// </summary>
    public void HasWaited(TimeSpan time)
    {
        if (time >= _longPause)
        {
            SiloLog.DidNotRun(_logger, (long)time.TotalSeconds);
        }
    }

    /// <summary>
    /// Reports a clock once, when it is wrong at two checks in a row. Right after a pause, correct clocks look wrong.
    /// </summary>
    public async Task LookAtClocksAsync()
    {
        if (ClocksFarOff is null || Uptime < _nextClocks)
        {
            return;
        }

        _nextClocks = Uptime + _betweenClocks;
        IReadOnlyList<(ReplicaId Member, long OffsetMs)> found = await ClocksFarOff().WaitAsync(_stop.Token);
        _wrongChecks = found.ToDictionary(one => one.Member, one => _wrongChecks.GetValueOrDefault(one.Member) + 1);
        foreach ((ReplicaId member, long offsetMs) in found.Where(one => _wrongChecks[one.Member] == 2))
        {
            var offset = TimeSpan.FromSeconds(Math.Round(Math.Abs(offsetMs) / 1000.0));
            SiloLog.ClockFarOff(_logger, member, offset, offsetMs > 0 ? "ahead of" : "behind");
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _looking;
        _stop.Dispose();
    }

    private async Task RunAsync()
    {
        try
        {
            while (true)
            {
                Look();
                await LookAtClocksAsync();
                long begun = _time.GetTimestamp();
                await Task.Delay(Beat.Until(_period), _time, _stop.Token);
                HasWaited(_time.GetElapsedTime(begun));
            }
        }
        catch (Exception e) when (e is OperationCanceledException or Replication.StorageException)
        {
            // The silo is stopping, or its replica has stopped and reported the reason itself.
        }
    }

    private void LookAtStore(TimeSpan now)
    {
        long longestMs = (long)Math.Max(
            _meters.SyncUnderWay.TotalMilliseconds, _meters.TakeLongestSync().TotalMilliseconds);
        if (longestMs >= SlowSync.TotalMilliseconds && now >= _nextSlowLine)
        {
            _nextSlowLine = now + _betweenSlowLines;
            SiloLog.SlowStore(_logger, longestMs);
        }
    }

    private void LookAtDisk(TimeSpan now)
    {
        TimeSpan underWay = _meters.SyncUnderWay;
        if (underWay < SlowSync)
        {
            _toldHanging = false;
        }
        else if (!_toldHanging)
        {
            _toldHanging = true;
            SiloLog.SyncHangs(_logger, (long)underWay.TotalMilliseconds, _path);
        }

        TimeSpan longest = _meters.TakeLongestSync();
        if (longest >= SlowSync && now >= _nextSlowLine)
        {
            _nextSlowLine = now + _betweenSlowLines;
            SiloLog.SlowSync(_logger, (long)longest.TotalMilliseconds, _path);
        }
    }

    private void LookAtCertificates(DateTimeOffset now)
    {
        foreach ((string use, DateTime end) in _certificates())
        {
            TimeSpan left = end - now.UtcDateTime;
            if (use.EndsWith(CertificateEnds.AuthoritySuffix, StringComparison.Ordinal))
            {
                LookAtAuthority(use, end, left);
            }
            else if (left <= TimeSpan.Zero)
            {
                SiloLog.CertificateEnded(_logger, use, end);
            }
            else if (left < _notice)
            {
                SiloLog.CertificateEnds(_logger, use, end, (int)left.TotalDays);
            }
        }
    }

    private void LookAtAuthority(string use, DateTime end, TimeSpan left)
    {
        bool isNeeded = use != CertificateEnds.OtherAuthority;
        string whom = isNeeded ? use[..^CertificateEnds.AuthoritySuffix.Length] : "some clients or members";
        if (left <= TimeSpan.Zero && isNeeded)
        {
            AuthorityEnded(_logger, whom, end);
        }
        else if (left < _notice)
        {
            AuthorityEnds(_logger, whom, end);
        }
    }

    [LoggerMessage(
        1200, LogLevel.Warning,
        "The certificate of an authority for {Whom} is only valid until {End:u}. After that, no certificate that it "
        + "has signed can open a connection. Renew it in the files of Coord:PeerTls and Coord:ClientTls, or remove it "
        + "if nobody uses it")]
    private static partial void AuthorityEnds(ILogger logger, string whom, DateTime end);

    [LoggerMessage(
        1201, LogLevel.Error,
        "The certificate of the authority for {Whom} expired on {End:u}. Open connections go on, but new ones fail. "
        + "Restart no member before you have renewed it in the files of Coord:PeerTls and Coord:ClientTls")]
    private static partial void AuthorityEnded(ILogger logger, string whom, DateTime end);
}
