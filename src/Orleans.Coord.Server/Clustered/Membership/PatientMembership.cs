using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains.Clustering;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Server.Composition;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// Holds back this silo's votes against a silo that is probably only slow: one that is still starting, or whose replica
/// answers on its link. Orleans drops a silo that misses three probes, and a new start would slow it down further.
/// </summary>
/// <param name="stored">Orleans' table of silos.</param>
/// <param name="memberOf">The member that a silo has; null for this silo's own, and if it has none.</param>
/// <param name="isLinkedTo">Whether another replica answers on its link.</param>
/// <param name="time">Measures the patience.</param>
/// <param name="logger">Learns which silos are slow.</param>
internal sealed partial class PatientMembership(
    IMembershipTable stored, Func<MembershipEntry, ReplicaId?> memberOf, Func<ReplicaId, bool> isLinkedTo,
    TimeProvider time, ILogger logger) : MembershipTableBase
{
    // The patience must end, because no silo can join while an active one does not answer Orleans.
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(1);

    // Orleans votes after each missed probe. So a longer pause means that the silo has answered.
    private static readonly TimeSpan _longestPause = TimeSpan.FromSeconds(20);

    private readonly Dictionary<SiloAddress, (long First, long Last)> _votes = [];

    // Orleans reads the whole table before each vote.
    private volatile MembershipEntry[] _silos = [];
    private volatile SiloAddress? _self;
    private volatile int _version;

    /// <summary>Learns that the table has lost this silo. Orleans ignores that, but new silos cannot find it.</summary>
    public Action<string>? Lost { get; init; }

    /// <summary>The table itself, for callers who know that a silo has ended.</summary>
    public IMembershipTable Stored => stored;

    /// <summary>Puts this class in front of the table that the clustering has registered.</summary>
    public static void Use(IServiceCollection services, Func<IServiceProvider, ILoggerFactory> loggersOf)
    {
        ServiceDescriptor table = services.Last(static service => service.ServiceType == typeof(IMembershipTable));
        services.Remove(table);
        services.AddSingleton(provider =>
        {
            var silo = provider.GetRequiredService<SiloOrleans>();
            // Orleans' membership needs this table, so what needs that membership is asked for later.
            ReplicaId? MemberOf(MembershipEntry row) =>
                provider.GetRequiredService<ReplicaSilos>().IdOf(row.SiloAddress, row.SiloName) is { } id
                && id != silo.Replicas.OwnId ? id : null;
            return new PatientMembership(
                (IMembershipTable)(table.ImplementationInstance ?? table.ImplementationFactory?.Invoke(provider)
                    ?? ActivatorUtilities.CreateInstance(provider, table.ImplementationType!)),
                MemberOf, member => silo.Links.IsLinkedTo(member) == true, TimeProvider.System,
                loggersOf(provider).CreateLogger("Orleans.Coord.Silo"))
            {
                // An application's Orleans cannot be started again.
                Lost = provider.GetService<OrleansEnd>() is { } end ? end.Drop : null,
            };
        });
        services.AddSingleton<IMembershipTable>(static provider => provider.GetRequiredService<PatientMembership>());
    }

    public override async Task<MembershipTableData> ReadAll()
    {
        (SiloAddress? self, int version) = (_self, _version);
        MembershipTableData table = await stored.ReadAllAsync();
        if (self is not null && table.TryGet(self) is null)
        {
            Lost?.Invoke("The table of silos has lost its row.");
        }
        else if (table.Version.Version < version)
        {
            // Orleans would ignore all changes until the table reaches its former version again.
            Lost?.Invoke("The table of silos has gone back in time.");
        }

        _version = table.Version.Version;
        _silos = [.. table.Members.Select(static row => row.Item1)];
        return table;
    }

    // A silo changes another one's row only to vote against it, or to declare it dead.
    public override async Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        !Spares(entry.SiloAddress) && await stored.UpdateRowAsync(entry, etag, tableVersion);

    public override Task InitializeMembershipTable(bool tryInitTableVersion) =>
        stored.InitializeMembershipTableAsync(tryInitTableVersion);

    public override Task<MembershipTableData> ReadRow(SiloAddress key) => stored.ReadRowAsync(key);

    // A silo inserts only its own row.
    public override async Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion)
    {
        bool isInserted = await stored.InsertRowAsync(entry, tableVersion);
        _self = isInserted ? entry.SiloAddress : _self;
        return isInserted;
    }

    public override Task UpdateIAmAlive(MembershipEntry entry) => stored.UpdateIAmAliveAsync(entry);

    public override Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) =>
        stored.CleanupDefunctSiloEntriesAsync(beforeDate);

    public override Task DeleteMembershipTableEntries(string clusterId) =>
        stored.DeleteMembershipTableEntriesAsync(clusterId);

    private bool Spares(SiloAddress address)
    {
        MembershipEntry[] silos = _silos;
        MembershipEntry? silo = Array.Find(silos, one => one.SiloAddress.Equals(address));
        if (silo is null || memberOf(silo) is not { } member)
        {
            return false;
        }

        // After a restart, the link belongs to the member's newer silo.
        bool isReplaced = silos.Any(other => other.Status != SiloStatus.Dead
            && memberOf(other) == member && other.SiloAddress.Generation > address.Generation);
        string? excuse = isReplaced ? null
            : silo.Status == SiloStatus.Joining ? "it is still starting"
            : isLinkedTo(member) ? "its replica answers"
            : null;
        return excuse is not null && HasPatience(address, member, excuse);
    }

    private bool HasPatience(SiloAddress silo, ReplicaId member, string excuse)
    {
        lock (_votes)
        {
            long now = time.GetTimestamp();
            foreach ((SiloAddress other, (_, long last)) in _votes)
            {
                if (time.GetElapsedTime(last, now) > _longestPause)
                {
                    _votes.Remove(other);
                }
            }

            if (!_votes.TryGetValue(silo, out (long First, long Last) votes))
            {
                votes.First = now;
                Slow(logger, member, silo.Endpoint, excuse);
            }

            _votes[silo] = (votes.First, now);
            return time.GetElapsedTime(votes.First, now) < _patience;
        }
    }

    [LoggerMessage(
        458, LogLevel.Warning,
        "The silo of member {Member} does not answer Orleans at {Address}, but {Excuse}. It gets one more minute "
        + "before it is declared dead. Check the load of both machines, and whether a firewall blocks that port")]
    private static partial void Slow(ILogger logger, ReplicaId member, IPEndPoint address, string excuse);
}
