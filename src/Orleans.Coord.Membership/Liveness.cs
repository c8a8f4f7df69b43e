namespace Orleans.Coord.Grains.Clustering;

/// <summary>
/// Decides whether another silo is alive, and what may be done if it is not. It does no I/O and reads no clock, so
/// tests run it in virtual time. Any thread may call it.
/// <para>
/// Only a lease proves that a holder has stopped. To end a session sooner, it takes two witnesses whose lifelines had
/// no proxy in between, and the accused has a grace in which to answer.
/// </para>
/// </summary>
internal sealed class Liveness
{
    /// <summary>One is not enough, because its own firewall may be the broken part.</summary>
    public const int Witnesses = 2;

    /// <summary>The time that a living silo has to answer its witnesses.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromMilliseconds(500);

    // A slow member is spared only for so long, because no silo can join while an active one does not answer Orleans.
    private static readonly TimeSpan _spared = TimeSpan.FromMinutes(1);

    // Orleans votes after each missed probe. So a longer pause means that the silo has answered.
    private static readonly TimeSpan _longestPause = TimeSpan.FromSeconds(20);

    // Orleans' connections may need some seconds longer to recover than the group's.
    private static readonly TimeSpan _recovery = TimeSpan.FromSeconds(10);

    // After failures, Orleans waits for up to a minute before it takes the next vote from its queue.
    private static readonly TimeSpan _longestBackoff = TimeSpan.FromSeconds(75);

    private readonly object _gate = new();
    private readonly Dictionary<SiloAddress, (TimeSpan First, TimeSpan Last, bool WasPresent)> _votes = [];
    private volatile HashSet<string>? _present;
    private (TimeSpan At, TimeSpan Probe, TimeSpan? FirstVote)? _outage;

    /// <summary>How soon an accused silo's sessions may end, unless it answers; null if they must time out.</summary>
    public static TimeSpan? GraceAfter(int witnesses) => witnesses >= Witnesses ? Grace : null;

    /// <summary>
    /// Whether a connection that stays silent may be closed, which loses the calls on it. One to a frozen or
    /// unreachable silo may yet deliver them.
    /// </summary>
    /// <param name="ports">The signs of the silos that may be at its other end.</param>
    public static bool MayClose(Signs[] ports) =>
        Array.TrueForAll(ports, static port => (port & (Signs.PortReacts | Signs.PortRefuses)) != 0);

    /// <summary>The group has sessions of these silos. A session needs no thread pool to live.</summary>
    public void NotePresent(IEnumerable<string> silos) => _present = [.. silos];

    /// <summary>A call to the table has failed, or has taken longer than one of Orleans' probes may.</summary>
    public void NoteOutage(TimeSpan probe, TimeSpan now)
    {
        lock (_gate)
        {
            _outage = (now, probe, null);
        }
    }

    public SiloState StateOf(SiloAddress silo, Signs signs)
    {
        bool? isPresent = IsPresent(silo);
        return signs switch
        {
            _ when signs.HasFlag(Signs.ProcessGone) => SiloState.Ended,
            _ when signs.HasFlag(Signs.PortRefuses) && isPresent == false => SiloState.Ended,
            _ when signs.HasFlag(Signs.PortRefuses | Signs.LifelineClosed) => SiloState.Accused,
            _ when signs.HasFlag(Signs.Member | Signs.Joining) => SiloState.Starting,
            _ when signs.HasFlag(Signs.Member) && (signs.HasFlag(Signs.Linked) || isPresent == true) => SiloState.Slow,
            _ => SiloState.Silent,
        };
    }

    /// <summary>Whether this silo may declare another one dead without a vote.</summary>
    public bool MayDeclareDead(SiloAddress silo, Signs signs) => StateOf(silo, signs) == SiloState.Ended;

    /// <summary>Whether this silo is a witness of another one's end.</summary>
    public bool MayTestify(SiloAddress silo, Signs signs) =>
        StateOf(silo, signs) is SiloState.Accused or SiloState.Ended;

    /// <summary>
    /// Whether Orleans' vote against a silo may be written. Orleans drops a vote that is refused, and votes again while
    /// its probes still fail. A member that is starting or slow is spared, because a restart would slow it further.
    /// </summary>
    /// <param name="silo">The silo.</param>
    /// <param name="signs">Its signs.</param>
    /// <param name="now">The time.</param>
    /// <param name="isNewlySpared">Whether it is spared from this vote on.</param>
    public bool MayVote(SiloAddress silo, Signs signs, TimeSpan now, out bool isNewlySpared)
    {
        lock (_gate)
        {
            foreach (SiloAddress other in _votes.Keys.Where(other => now - _votes[other].Last > _longestPause))
            {
                _votes.Remove(other);
            }

            // A slow member may fall silent in the group too. It keeps its minute if its session has outlived Orleans'
            // probes. A link does not show that, because a frozen member's link may stay open for as long.
            bool wasPresent = _votes.GetValueOrDefault(silo).WasPresent || IsPresent(silo) == true;
            bool isExcused = StateOf(silo, signs) is SiloState.Starting or SiloState.Slow
                || (signs.HasFlag(Signs.Member) && wasPresent);
            isNewlySpared = isExcused && _votes.TryAdd(silo, (now, now, wasPresent));
            if (isExcused)
            {
                _votes[silo] = (_votes[silo].First, now, wasPresent);
            }

            return !(isExcused && now - _votes[silo].First < _spared) && !MayBeStale(now);
        }
    }

    private bool? IsPresent(SiloAddress silo) => _present?.Contains(silo.ToParsableString());

    // Orleans queues a vote until the table answers, and does not probe again. If the quorum needed the accused silo,
    // the vote would be written just when that silo is back. Orleans empties its queue at once after the first vote.
    private bool MayBeStale(TimeSpan now)
    {
        if (_outage is not var (at, probe, firstVote) || (firstVote is null && now - at > _longestBackoff))
        {
            return false;
        }

        _outage = (at, probe, firstVote ??= now);
        return now - at < _recovery || now - firstVote < 2 * probe;
    }
}
