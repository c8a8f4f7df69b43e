using Microsoft.Extensions.Logging;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Hosting;

/// <summary>A service that has singletons.</summary>
internal interface ISingletonHosts
{
    IEnumerable<SingletonHost> Hosts { get; }
}

/// <summary>The singletons of one host that share a client and a list of hosts.</summary>
internal sealed class SingletonHost
{
    private readonly Lock _gate = new();
    private readonly HashSet<SingletonKey> _active = [];
    private volatile bool _runsSeveral;
    private volatile WorkPlanner? _planner;

    /// <param name="source">The application's sessions.</param>
    /// <param name="paths">Where the singletons are.</param>
    /// <param name="cluster">Names the list of the hosts among which they can move.</param>
    /// <param name="id">This host's name in that list.</param>
    /// <param name="work">Has the host's standby.</param>
    /// <param name="log">Gets what concerns no class.</param>
    /// <param name="stopping">Cancelled when the host begins to stop.</param>
    public SingletonHost(
        CoordDataSource source, SingletonPaths paths, string cluster, string id, WorkHost work, ILogger log,
        CancellationToken stopping)
    {
        (Source, Paths, Id, Work, Log, Stopping) = (source, paths, id, work, log, stopping);
        HostsPath = $"{paths.Hosts}/{ZnodeName.From(cluster)}";
        Acl = source.Options.AclOfStates();
        Causes = new(Clock);
    }

    /// <summary>The application's sessions, which claim no reserve.</summary>
    public CoordDataSource Source { get; }

    public TimeProvider Clock => Source.Options.TimeProvider;

    public SingletonPaths Paths { get; }

    public string HostsPath { get; }

    /// <summary>Who may use the states.</summary>
    public IReadOnlyList<Acl> Acl { get; }

    public string Id { get; }

    public WorkHost Work { get; }

    public ILogger Log { get; }

    public CauseLog Causes { get; }

    public CancellationToken Stopping { get; }

    /// <summary>Its classes. All are added before it starts.</summary>
    public List<SingletonClass> Classes { get; } = [];

    /// <summary>Whether it takes no work, because it stops or is on standby.</summary>
    public bool IsLeaving => Stopping.IsCancellationRequested || !Work.Gate.IsOpen;

    /// <summary>
    /// Whether this host has more than one singleton. If not, a move would interrupt the work and even out nothing.
    /// </summary>
    public bool RunsSeveral => _runsSeveral;

    /// <inheritdoc cref="WorkPlanner.Fault"/>
    public Exception? Fault => ErrorText.RefusalIn(_planner?.Fault);

    /// <summary>Notes that a singleton is on this host, or no longer is. Do not call it under a loop's gate.</summary>
    public void SetActive(SingletonKey key, bool isActive)
    {
        SingletonKey[] changed;
        lock (_gate)
        {
            _ = isActive ? _active.Add(key) : _active.Remove(key);

            // The other one may have stayed only because it was alone.
            changed = _runsSeveral != _active.Count > 1 ? [.. _active] : [];
            _runsSeveral = _active.Count > 1;
        }

        Array.ForEach(changed, static one => one.Loop.Reconsider(one));
    }

    /// <summary>Gives the names of all classes to this application, however long that takes.</summary>
    /// <exception cref="InvalidOperationException">Another application has one of them.</exception>
    public async Task ClaimAsync()
    {
        foreach (SingletonClass one in Classes)
        {
            while (true)
            {
                try
                {
                    await one.ClaimAsync().WaitAsync(Stopping).ConfigureAwait(false);
                    one.Fault = null;
                    break;
                }
                catch (Exception e) when (e is CoordException or ObjectDisposedException)
                {
                    one.Report(one.Name, e);
                    await Task.Delay(Refusals.Pause, Clock, Stopping).ConfigureAwait(false);
                }
            }
        }
    }

    /// <summary>Takes this host's share of the singletons, until it stops. Then all their work has ended.</summary>
    public Task RunAsync()
    {
        _planner = new(
            Source.UsingReserve(ReserveLevel.Cluster, HostsPath), HostsPath, Id,
            [.. Classes.SelectMany(static one => one.Kinds)], Log);
        return Task.WhenAll([
            .. Classes.Select(static one => one.RunAsync()),
            Work.Gate.RunWhileOpenAsync(_planner.RunAsync, Stopping),
        ]);
    }
}
