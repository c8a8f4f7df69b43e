using System.Net;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Coord.Client;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Clustering;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Server.Composition;

namespace Orleans.Coord.Server.Clustered;

/// <summary>Whether the clustering has its own reason to write no vote against a silo.</summary>
internal delegate bool SparesSilo(SiloAddress silo);

/// <summary>
/// Orleans' membership table, through which no silo is voted against unless <see cref="Liveness"/> agrees.
/// </summary>
/// <param name="stored">The table itself.</param>
/// <param name="liveness">Decides.</param>
/// <param name="memberOf">The member that a silo has; null for this silo's own, and if it has none.</param>
/// <param name="hears">Whether another replica is heard.</param>
/// <param name="time">The clock.</param>
/// <param name="logger">Learns which silos are slow.</param>
internal sealed partial class LivenessTable(
    IMembershipTable stored, Liveness liveness, Func<MembershipEntry, ReplicaId?> memberOf,
    Func<ReplicaId, bool> hears, TimeProvider time, ILogger logger) : IMembershipTable
{
    // Longer than an election, because the leader may be stopping too.
    private static readonly TimeSpan _lastWords = TimeSpan.FromSeconds(3);

    private readonly TaskCompletionSource _givenUp = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Orleans reads the whole table before each vote.
    private volatile MembershipTableData _last = new(new TableVersion(0, "0"));
    private volatile bool _hasRow;

    /// <summary>This silo.</summary>
    public required SiloAddress Self { get; init; }

    /// <summary>Null unless the table is in the silos' own group.</summary>
    public RootGroup? Group { get; init; }

    /// <summary>The time-out of Orleans' probes, if there is no <see cref="Group"/>.</summary>
    public TimeSpan Probe { get; init; } = MembershipTimings.Probe;

    /// <summary>Learns that the table has lost this silo. Orleans ignores that, but new silos cannot find it.</summary>
    public Action<string>? Lost { get; init; }

    /// <inheritdoc cref="SparesSilo"/>
    public SparesSilo? Spares { get; init; }

    /// <summary>Completes if this silo stops, and has found no quorum to tell the table so.</summary>
    public Task GivenUp => _givenUp.Task;

    /// <summary>Puts this class in front of the table that the clustering has registered.</summary>
    public static void Use(IServiceCollection services, Func<IServiceProvider, ILoggerFactory> loggersOf)
    {
        ServiceDescriptor table = services.Last(static service => service.ServiceType == typeof(IMembershipTable));
        services.Remove(table);
        services.TryAddSingleton<Liveness>();
        services.AddSingleton(provider =>
        {
            // A further silo has none.
            var silo = provider.GetService<SiloOrleans>();
            // Orleans' membership needs this table, so what needs that membership is asked for later.
            ReplicaId? MemberOf(MembershipEntry row) =>
                provider.GetRequiredService<ReplicaSilos>().IdOf(row.SiloAddress, row.SiloName) is { } id
                && id != silo?.Replicas.OwnId ? id : null;
            return new LivenessTable(
                (IMembershipTable)(table.ImplementationInstance ?? table.ImplementationFactory?.Invoke(provider)
                    ?? ActivatorUtilities.CreateInstance(provider, table.ImplementationType!)),
                provider.GetRequiredService<Liveness>(), MemberOf, member => silo?.Hears(member) == true,
                TimeProvider.System, loggersOf(provider).CreateLogger("Orleans.Coord.Silo"))
            {
                Self = provider.GetRequiredService<ILocalSiloDetails>().SiloAddress,
                Group = provider.GetService<RootGroup>(),
                Probe = provider.GetRequiredService<IOptions<ClusterMembershipOptions>>().Value.ProbeTimeout,
                // An application's Orleans cannot be started again.
                Lost = provider.GetService<OrleansEnd>() is { } end ? end.Drop : null,
                Spares = provider.GetService<SparesSilo>(),
            };
        });
        services.AddSingleton<IMembershipTable>(static provider => provider.GetRequiredService<LivenessTable>());
    }

    /// <summary>
    /// Declares the silos on this machine's loopback dead that have ended. Orleans waits about 20 seconds for their
    /// answers before a new silo may join, because a new one usually has another port.
    /// </summary>
    public async Task DeclareEndedAsync(CancellationToken cancelled)
    {
        await InitializeMembershipTable(tryInitTableVersion: true).WaitAsync(cancelled);
        while (await stored.ReadAllAsync(cancelled) is var silos
            && silos.Members.FirstOrDefault(row => HasEndedHere(row.Item1)) is var (silo, etag))
        {
            // If another silo has changed the table in the meantime, the next round reads what it wrote.
            silo.Status = SiloStatus.Dead;
            await stored.UpdateRowAsync(silo, etag, silos.Version.Next(), cancelled);
        }
    }

    public async Task InitializeMembershipTable(bool tryInitTableVersion)
    {
        while (true)
        {
            await (Group?.UntilServed() ?? Task.CompletedTask);
            try
            {
                await stored.InitializeMembershipTableAsync(tryInitTableVersion, Group?.Stopping ?? default);
                return;
            }
            catch (Exception e) when (Group is { Stopping.IsCancellationRequested: false }
                && e is OperationCanceledException
                    or CoordException { Code: CoordErrorCode.ConnectionLoss or CoordErrorCode.SessionExpired })
            {
                // The quorum was lost again.
            }
        }
    }

    public async Task<MembershipTableData> ReadAll()
    {
        (bool hadRow, MembershipTableData before) = (_hasRow, _last);
        MembershipTableData table = _last = await CallAsync(() => stored.ReadAllAsync(), before);
        if (hadRow && table != before && table.TryGet(Self) is null)
        {
            Lost?.Invoke("The table of silos has lost its row.");
        }
        else if (table.Version.Version < before.Version.Version)
        {
            // Orleans would ignore all changes until the table reaches its former version again.
            Lost?.Invoke("The table of silos has gone back in time.");
        }

        return table;
    }

    // A silo inserts only its own row.
    public async Task<bool> InsertRow(MembershipEntry entry, TableVersion tableVersion)
    {
        bool isInserted = await stored.InsertRowAsync(entry, tableVersion);
        _hasRow |= isInserted;
        return isInserted;
    }

    // A silo changes another one's row only to vote against it, or to declare it dead. An earlier silo at its own
    // address has ended for sure. Orleans repeats a failed update for minutes, so a silo that leaves pretends success.
    public async Task<bool> UpdateRow(MembershipEntry entry, string etag, TableVersion tableVersion) =>
        (entry.SiloAddress.Endpoint.Equals(Self.Endpoint) || MayVote(entry.SiloAddress)) && await CallAsync(
            () => stored.UpdateRowAsync(entry, etag, tableVersion),
            instead: entry.Status.IsTerminating() && entry.SiloAddress.Equals(Self));

    public Task UpdateIAmAlive(MembershipEntry entry) => CallAsync(
        async () =>
        {
            await stored.UpdateIAmAliveAsync(entry);
            return true;
        },
        instead: true);

    public Task<MembershipTableData> ReadRow(SiloAddress key) => stored.ReadRowAsync(key);

    public Task CleanupDefunctSiloEntries(DateTimeOffset beforeDate) =>
        stored.CleanupDefunctSiloEntriesAsync(beforeDate);

    public Task DeleteMembershipTableEntries(string clusterId) => stored.DeleteMembershipTableEntriesAsync(clusterId);

    // A free port alone proves nothing. Each machine has its own loopback, and two containers can share any address.
    private bool HasEndedHere(MembershipEntry silo)
    {
        IPEndPoint address = silo.SiloAddress.Endpoint;
        bool isHere = IPAddress.IsLoopback(address.Address) && silo.HostName == Dns.GetHostName();
        return isHere && silo.Status == SiloStatus.Active && liveness.MayDeclareDead(
            silo.SiloAddress, FreePorts.IsFree(address.Port, address.Address) ? Signs.ProcessGone : Signs.None);
    }

    private bool MayVote(SiloAddress silo)
    {
        if (Spares?.Invoke(silo) == true)
        {
            return false;
        }

        MembershipTableData table = _last;
        MembershipEntry? row = table.TryGet(silo)?.Item1;
        ReplicaId? member = row is null ? null : memberOf(row);
        Signs signs = row?.Status == SiloStatus.Joining ? Signs.Joining : Signs.None;
        // After a restart, the link belongs to the member's newer silo.
        if (member is { } id && !table.Members.Any(other => other.Item1.Status != SiloStatus.Dead
            && other.Item1.SiloAddress.Generation > silo.Generation && memberOf(other.Item1) == id))
        {
            signs |= Signs.Member | (hears(id) ? Signs.Linked : Signs.None);
        }

        bool mayVote = liveness.MayVote(silo, signs, time.GetElapsedTime(0), out bool isNewlySpared);
        if (isNewlySpared)
        {
            string excuse = signs.HasFlag(Signs.Joining) ? "it is still starting" : "its replica answers";
            Slow(logger, member, silo.Endpoint, excuse);
        }

        return mayVote;
    }

    private async Task<T> CallAsync<T>(Func<Task<T>> call, T instead)
    {
        if (GivenUp.IsCompleted)
        {
            return instead;
        }

        long began = time.GetTimestamp();
        (TimeSpan probe, CancellationToken stopping) = (Group?.Probe ?? Probe, Group?.Stopping ?? default);
        Task<T> running = call();
        await ((Task)running).WaitAsync(stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!running.IsCompletedSuccessfully || time.GetElapsedTime(began) > probe)
        {
            liveness.NoteOutage(probe, time.GetElapsedTime(0));
        }

        if (!stopping.IsCancellationRequested)
        {
            return await running;
        }

        await ((Task)running).WaitAsync(_lastWords).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (running.IsCompletedSuccessfully)
        {
            return await running;
        }

        _givenUp.TrySetResult();
        return instead;
    }

    [LoggerMessage(
        458, LogLevel.Warning,
        "The silo of member {Member} does not answer Orleans at {Address}, but {Excuse}. This silo waits one more "
        + "minute before it votes against it, and the others decide for themselves. Check the load of both machines, "
        + "and whether a firewall blocks that port")]
    private static partial void Slow(ILogger logger, ReplicaId? member, IPEndPoint address, string excuse);

    /// <summary>
    /// The silos' own group has no quorum before a majority of them has started, and none after a majority has stopped.
    /// So a start waits for the table, and a stop does not: the last silos leave without a word, and the next ones
    /// declare them dead.
    /// </summary>
    /// <param name="UntilServed">Waits until the group has a quorum.</param>
    /// <param name="Probe">The time-out of Orleans' probes.</param>
    /// <param name="Stopping">Cancelled when this silo begins to stop.</param>
    public sealed record RootGroup(Func<Task> UntilServed, TimeSpan Probe, CancellationToken Stopping);
}
