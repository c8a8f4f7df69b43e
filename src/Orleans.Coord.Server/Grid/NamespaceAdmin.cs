using Orleans.Coord.Gateway;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Server.Grid;

/// <summary>What operators see of a silo's namespaces, and do to them, through its admin port.</summary>
/// <param name="silo">The silo's settings.</param>
/// <param name="spaces">The namespaces that the silo knows, by name.</param>
internal sealed class NamespaceAdmin(CoordSettings silo, IReadOnlyDictionary<string, LocalSpace> spaces)
    : INamespaceAdmin
{
    private const int SweepEveryMs = 60_000;

    private readonly Seeds _seeds = new(silo, GridKeys.NewId);
    private volatile Catalog _catalog = Catalog.Empty;
    private long _nextSweepMs = Environment.TickCount64 + SweepEveryMs;

    public int Silo => silo.ReplicaId;

    public IEnumerable<Figure> Figures() => _catalog.Namespaces
        .SelectMany(space => NamespaceFigures.OfSilo(
            space, ReportsOn(space).Count > 0 ? Newest(space.Name) : null, silo.Backup.IntervalMs))
        .OrderBy(static figure => figure.Key, StringComparer.Ordinal);

    /// <summary>Learns a version of the catalog. One task at a time calls this.</summary>
    public void Follow(Catalog catalog)
    {
        _catalog = catalog;
        if (Environment.TickCount64 >= _nextSweepMs)
        {
            _nextSweepMs = Environment.TickCount64 + SweepEveryMs;
            _seeds.Sweep(catalog, DateTime.UtcNow);
        }
    }

    public IReadOnlyList<MemberStatus> ReportsOn(Space space) => spaces.GetValueOrDefault(space.Name)?.Reports ?? [];

    public (NamespaceAnswer Answer, IConnectionCarrier? Target) Choose(NamespaceRequest request)
    {
        // The client gives up for good after Other. Unless its namespace is known to be deleted, this silo may be late.
        Catalog catalog = _catalog;
        if (catalog.Deleted.Contains(request.Id))
        {
            return (NamespaceAnswer.Other, null);
        }

        if (spaces.GetValueOrDefault(request.Name) is not { } local)
        {
            bool isPool = Array.Exists(catalog.Namespaces, space => space.Pool == request.Name);
            return (isPool ? NamespaceAnswer.Pool : NamespaceAnswer.Unknown, null);
        }

        return request.Id == 0 || request.Id == local.Space.Identity
            ? (NamespaceAnswer.Chosen, local)
            : (NamespaceAnswer.Unknown, null);
    }

    public GatewayServer? FindMember(string name) => Newest(name)?.Running?.Gateway;

    public Task<Seed> SeedAsync(
        string name, Stream snapshot, long aboveZxid, long memoryBytes, CancellationToken cancelled) =>
        _seeds.MakeAsync(name, snapshot, aboveZxid, memoryBytes, cancelled);

    private LocalMember? Newest(string name) =>
        spaces.GetValueOrDefault(name)?.Members is [.., var newest] ? newest : null;
}
