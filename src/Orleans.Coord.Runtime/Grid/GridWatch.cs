using System.Globalization;
using Orleans.Coord.Gateway;
using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Runtime.Silo;

namespace Orleans.Coord.Runtime.Grid;

/// <summary>
/// Measures the whole grid for a silo's health and readiness, from its copy of the catalog and the reports. It lives as
/// long as the member of the root group, so it also works while the silo is outside its Orleans cluster.
/// </summary>
internal sealed class GridWatch
{
    /// <summary>A report is old after this long. An election and a round with a silent silo take less.</summary>
    public const int OldAfterMs = 10_000;

    private const long Never = long.MinValue / 2;

    // How long a start waits at most: for a member that catches up, for Orleans, and for a namespace's election.
    private const int CatchUpMs = 300_000;
    private const int JoinMs = 60_000;
    private const int ElectionMs = 5000;

    private readonly ReplicaHost _host;
    private readonly RootTree _root;
    private readonly int _silo;
    private readonly bool _mayHaveReplaced;
    private readonly Task<long> _servingSinceMs;
    private long _firstAskedMs = Never;
    private readonly ReportAge _age = new();
    private volatile bool _hasStarted;
    private volatile Tuple<long, GridStatus>? _parsed;

    /// <param name="host">This silo's member of the root group.</param>
    /// <param name="settings">Checked settings.</param>
    public GridWatch(ReplicaHost host, CoordSettings settings)
    {
        (_host, _root, _silo) = (host, new RootTree(host), settings.ReplicaId);
        _mayHaveReplaced =
            settings is { ReplaceLostMember: true, Join: true } && host.Directory.Log.LastIndex.Value == 0;
        _servingSinceMs = host.Pump.Serving.ContinueWith(static _ => Environment.TickCount64, TaskScheduler.Default);
    }

    /// <summary>The planner has asked for this silo's report. So it runs, and keeps the stored reports new.</summary>
    public void Asked()
    {
        Interlocked.CompareExchange(ref _firstAskedMs, Environment.TickCount64, Never);
        _age.Asked(Environment.TickCount64);
    }

    /// <summary>The grid's metrics; none if there is no namespace.</summary>
    public async Task<Figure[]> MeasureAsync()
    {
        (Catalog catalog, GridStatus status) = await ReadAsync();
        int awaited = CountAwaited(catalog, status, await FindReplacedAsync());
        return catalog.Namespaces.Length == 0 ? [] :
        [
            .. catalog.Namespaces.Select(space => new Figure(
                "coord_namespace_state", FigureKind.Gauge, "0 healthy, 1 moving, 2 degraded, 3 no leader, 4 unknown.",
                (int)status.StateOf(space)) { Label = ("name", space.Name) }),
            .. catalog.Namespaces.SelectMany(static space => space.Members)
                .Where(static member => member.Role == MemberRole.Voter).GroupBy(static member => member.Silo)
                .Select(static silo => new Figure(
                    "coord_member_namespaces", FigureKind.Gauge, "Voters of namespaces on a silo.", silo.Count())
                {
                    Label = ("member", silo.Key.ToString(CultureInfo.InvariantCulture)),
                }),
            .. catalog.Namespaces.Select(space => new Figure(
                "coord_namespace_ids_left", FigureKind.Gauge, "Ids that its new members can still get.",
                IdsLeft(space, status)) { Label = ("name", space.Name) }),
            new("coord_namespaces_awaited", FigureKind.Gauge, "Namespaces that this silo's start waits for.", awaited),
        ];
    }

    /// <summary>Waits until this silo's start no longer waits for a namespace.</summary>
    public async Task AwaitStartedAsync(CancellationToken cancelled)
    {
        while (true)
        {
            await MeasureAsync().WaitAsync(cancelled);
            if (_hasStarted)
            {
                return;
            }

            await Task.Delay(250, cancelled);
        }
    }

    // A namespace follows the root group's feature level, unless one of its members is away.
    private int IdsLeft(Space space, GridStatus status) =>
        status.GroupOf(space)?.IdsReturn ?? _host.Pump.FeatureLevel >= Tree.FeatureLevels.IdsReturn
            ? byte.MaxValue - space.Members.Length
            : Math.Max(0, byte.MaxValue + 1 - space.NextMember);

    private async Task<(Catalog, GridStatus)> ReadAsync()
    {
        var none = new GridStatus([]) { IsOld = true };
        Catalog catalog = Catalog.Empty;
        try
        {
            (catalog, _) = await _root.ReadCatalogAsync(CancellationToken.None);
            if (catalog.Namespaces.Length == 0
                || await _root.ReadAsync(GridZnodes.Status, CancellationToken.None) is not { Data: { } json } znode)
            {
                return (catalog, none);
            }

            if (_parsed is not { } parsed || parsed.Item1 != znode.Stat.Mzxid)
            {
                _parsed = parsed = new(znode.Stat.Mzxid, GridZnodes.Read<GridStatus>(json));
            }

            return (catalog, parsed.Item2 with { IsOld = _age.IsOld(Environment.TickCount64) });
        }
        catch (Exception e) when (e is GridRefusedException or StorageException)
        {
            // The grid logs a znode that it cannot read, and a replica that has stopped fails other checks.
            return (catalog, none);
        }
    }

    // A silo that has just taken a lost one's place waits until that one's members are rebuilt. Otherwise a rollout
    // would stop the next silo while their namespaces have no voter to spare.
    private async Task<int[]> FindReplacedAsync()
    {
        try
        {
            return _mayHaveReplaced && !_hasStarted ? await _root.RemovedSilosAsync(CancellationToken.None) : [];
        }
        catch (StorageException)
        {
            return [];
        }
    }

    // Only a start waits, and not for ever. So no later trouble of a namespace takes the default tree out of a load
    // balancer, and no rollout hangs on a namespace that it cannot help.
    private int CountAwaited(Catalog catalog, GridStatus status, int[] replaced)
    {
        if (_hasStarted)
        {
            return 0;
        }

        long now = Environment.TickCount64;
        long sinceMs = _servingSinceMs.IsCompleted ? _servingSinceMs.Result : now;
        int awaited = catalog.Namespaces.Count(IsAwaited);
        // Until this member has caught up, its catalog may be old.
        _hasStarted |= awaited == 0 && _servingSinceMs.IsCompleted;
        return awaited;

        bool IsAwaited(Space space)
        {
            IReadOnlyList<MemberStatus> own = _host.Namespaces?.ReportsOn(space) ?? [];
            bool isStarting = space.Members.Any(member => member.Silo == _silo && member.Role == MemberRole.Voter)
                && !own.Any(static report => report.State is MemberCondition.Follower or MemberCondition.Leader);
            return (isStarting || space.Members.Any(member => replaced.Contains(member.Silo)))
                && now - sinceMs < (status.IsOld ? JoinMs : CatchUpMs)
                && (status.IsOld || (isStarting && own.Count == 0) || status.LeaderOf(space) is not null
                    || now - Volatile.Read(ref _firstAskedMs) < ElectionMs);
        }
    }
}
