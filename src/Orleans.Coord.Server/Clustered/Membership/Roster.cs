using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Silo;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Server.Clustered;

/// <summary>
/// While this silo's replica leads, matches the group's members to the cluster's silos. It records the first voters,
/// adds the member of each new silo as an observer, and follows silos that return at another address. The operator
/// decides who votes and who is removed. Only observers may be removed automatically, if the settings say so. A replica
/// without links has no members to match. It only warns of other silos.
/// </summary>
internal sealed partial class Roster : IAsyncDisposable
{
    private const int LooksOfPatience = 3;
    private static readonly TimeSpan _period = TimeSpan.FromSeconds(2);

    private readonly IGrainFactory _grains;
    private readonly ReplicaSilos _silos;
    private readonly ReplicaHost _own;
    private readonly byte[] _firstVoters;
    private readonly TimeSpan? _longestAbsence;
    private readonly ILogger _logger;
    private readonly Dictionary<ReplicaId, long> _absentSince = [];
    private readonly Dictionary<ReplicaId, (SiloAddress Silo, EnsembleMember Member)> _described = [];
    private readonly Dictionary<ReplicaId, SiloAddress> _strays = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _watch;
    private string? _told;
    private int _looksInCompany;
    private int _looksWithoutList;

    private Roster(
        IServiceProvider silo, ReplicaHost own, byte[] firstVoters, TimeSpan? longestAbsence, ILoggerFactory loggers)
    {
        _grains = silo.GetRequiredService<IGrainFactory>();
        _silos = silo.GetRequiredService<ReplicaSilos>();
        _own = own;
        _firstVoters = firstVoters;
        _longestAbsence = longestAbsence;
        _logger = loggers.CreateLogger("Orleans.Coord.Roster");
        _watch = WatchAsync();
    }

    /// <summary>Watches the cluster until disposed.</summary>
    /// <param name="silo">The services of this silo, which has joined its cluster.</param>
    /// <param name="own">This silo's replica.</param>
    /// <param name="firstVoters">The first voters in the settings. Silos of other groups are not added.</param>
    /// <param name="longestAbsence">
    /// How long a silo may be gone before its observer is removed; null means never.
    /// </param>
    /// <param name="loggers">Makes the logger <c>Orleans.Coord.Roster</c>.</param>
    public static Roster Start(
        IServiceProvider silo, ReplicaHost own, IEnumerable<ReplicaId> firstVoters, TimeSpan? longestAbsence,
        ILoggerFactory loggers) =>
        new(silo, own, [.. own.Founders.Union(firstVoters).Select(static id => id.Value)], longestAbsence, loggers);

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _watch;
        _stop.Dispose();
    }

    private async Task WatchAsync()
    {
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                await LookAsync();
            }
            catch (OperationCanceledException) when (_stop.IsCancellationRequested)
            {
                return;
            }
            catch (StorageException)
            {
                // The replica has stopped, and the silo stops too.
                return;
            }
            catch (Exception e)
            {
                // Any error may be gone at the next attempt. It is logged once.
                if (Tells(e.Message))
                {
                    Failed(_logger, e);
                }
            }

            await Task.Delay(_period, _stop.Token).ContinueWith(_ => { }, TaskScheduler.Default);
        }
    }

    private async Task LookAsync()
    {
        if (!_own.IsLinked)
        {
            // A dead predecessor may still be listed for a while.
            _looksInCompany = _silos.ActiveCount > 1 ? _looksInCompany + 1 : 0;
            if (_looksInCompany == LooksOfPatience)
            {
                NotAlone(_logger);
            }

            return;
        }

        (EnsembleConfig Ensemble, ReplicaId[] Voters, byte Level)? group =
            await _own.AskAsync<(EnsembleConfig, ReplicaId[], byte)?>(
                replica => replica.CanServe && replica.Raft.Role == Consensus.RaftRole.Leader
                    ? (replica.Machine.Ensemble, [.. replica.Raft.Configuration.Voters], replica.Machine.FeatureLevel)
                    : null).WaitAsync(_stop.Token);
        if (group is not var (ensemble, voters, level))
        {
            // The next leader starts to count again.
            _absentSince.Clear();
            return;
        }

        if (await NextChangeAsync(ensemble, voters, level) is not { } change)
        {
            _told = null;
            return;
        }

        string text = change.NewMembers ?? change.Joining ?? $"without replica {change.Leaving}";
        if (!ensemble.TryChange(change, 0, level, out _))
        {
            if (Tells(text))
            {
                Impossible(_logger, text);
            }
        }
        else if (await _own.AskAsync(replica => replica.ChangeMembers(change)).WaitAsync(_stop.Token))
        {
            Changes(_logger, text);
        }
    }

    private bool Tells(string text)
    {
        bool isNew = _told != text;
        _told = text;
        return isNew;
    }

    private async Task<ReconfigRequest?> NextChangeAsync(EnsembleConfig ensemble, ReplicaId[] voters, byte level)
    {
        List<EnsembleMember> present = await DescribeAsync([.. voters, .. ensemble.Members.Select(m => m.Replica)]);
        if (ensemble.IsEmpty)
        {
            // An absent silo cannot say where it is, so the first list waits a little for all voters. It cannot wait
            // for ever, because only a voter in the list can be removed or replaced.
            EnsembleMember[] first = [.. present.Where(m => voters.Contains(m.Replica)).Select(Voting)];
            return first.Length == voters.Length || ++_looksWithoutList > LooksOfPatience
                ? new ReconfigRequest(null, null, string.Join(',', first.UnionBy(voters.Select(Absent), m => m.Id)), -1)
                : null;
        }

        List<EnsembleMember> changed = [.. present.Where(m => !ensemble.WasRemoved(m.Replica))
            .Select(m => ensemble.Find(m.Replica) is { IsObserver: false } ? Voting(m) : m).Except(ensemble.Members)];
        return ListWith(ensemble, changed, level) is { } list ? new ReconfigRequest(null, null, list, ensemble.Version)
            : AbsentTooLong(ensemble) is { } gone ? new ReconfigRequest(null, $"{gone}", null, ensemble.Version)
            : changed.Count > 0 ? new ReconfigRequest(changed[0].ToString(), null, null, ensemble.Version)
            : null;
    }

    // The whole list of members with the changes that are possible; null if none is. Only a whole list can swap two
    // addresses, or add a silo without a port for clients.
    private static string? ListWith(EnsembleConfig ensemble, List<EnsembleMember> changed, byte level)
    {
        for (List<EnsembleMember> left = [.. changed]; left.Count > 0;)
        {
            EnsembleMember[] all = [.. left.UnionBy(ensemble.Members, m => m.Id).OrderBy(m => m.Id)];
            int taken = left.FindLastIndex(m => all.Any(other => other.Id != m.Id && other.ConflictsWith(m, level)));
            if (taken < 0)
            {
                return string.Join(',', (object[])all);
            }

            // Other members must not wait for this one.
            left.RemoveAt(taken);
        }

        return null;
    }

    // An observer whose silo this leader has not seen for all that time.
    private ReplicaId? AbsentTooLong(EnsembleConfig ensemble)
    {
        long now = Environment.TickCount64;
        foreach (EnsembleMember member in ensemble.Members)
        {
            if (!member.IsObserver || _silos.Find(member.Replica) is not null)
            {
                _absentSince.Remove(member.Replica);
            }
            else if (!_absentSince.TryAdd(member.Replica, now)
                && now - _absentSince[member.Replica] > _longestAbsence?.TotalMilliseconds)
            {
                return member.Replica;
            }
        }

        return null;
    }

    // No name below .invalid ever resolves. The silo's real address replaces this one when it comes.
    private static EnsembleMember Absent(ReplicaId id) =>
        new(id.Value, $"absent-{id}.invalid", PeerPort: 1, ElectionPort: 2, IsObserver: false, Clients: "");

    private static EnsembleMember Voting(EnsembleMember member) => member with { IsObserver = false };

    // The members as the active silos describe them. Each silo is asked once.
    private async Task<List<EnsembleMember>> DescribeAsync(HashSet<ReplicaId> members)
    {
        List<EnsembleMember> present = [];
        foreach (ReplicaId id in _silos.ActiveMembers)
        {
            if (_silos.Find(id) is not { } silo || silo.Equals(_strays.GetValueOrDefault(id)))
            {
                continue;
            }

            if (!_described.TryGetValue(id, out (SiloAddress Silo, EnsembleMember Member) known) || known.Silo != silo)
            {
                if (await AskAsync(id, silo, members.Contains(id)) is not { } member)
                {
                    continue;
                }

                _described[id] = known = (silo, member);
            }

            present.Add(known.Member);
        }

        return present;
    }

    private async Task<EnsembleMember?> AskAsync(ReplicaId id, SiloAddress silo, bool isMember)
    {
        try
        {
            RequestContext.Set(IReplicaGrain.VotersKey, isMember ? [] : _firstVoters);
            string line = await _grains.GetGrain<IReplicaGrain>(id.Value).DescribeAsync().WaitAsync(_stop.Token);
            if (line == IReplicaGrain.OtherGroup)
            {
                _strays[id] = silo;
                Stray(_logger, id, _own.Founders.Count > 0
                    ? Beginning.TextOf(_own.Founders)
                    : string.Join(',', _firstVoters));
            }

            return EnsembleMember.TryParse(line, out EnsembleMember? member) ? member : null;
        }
        catch (Exception e)
        {
            // Whatever went wrong, the silo is asked again.
            Silent(_logger, id, e.Message);
            return null;
        }
    }

    [LoggerMessage(384, LogLevel.Information, "Changing the members to match the cluster's silos: {Change}")]
    private static partial void Changes(ILogger logger, string change);

    [LoggerMessage(
        386, LogLevel.Error,
        "Matching the members to the cluster's silos failed. This silo tries again; until it works, a silo that "
        + "starts may not become a member. If this lasts, please report it with the exception")]
    private static partial void Failed(ILogger logger, Exception exception);

    [LoggerMessage(
        382, LogLevel.Warning,
        "Cannot add the member of a silo, because another member has the same address: {Change}. If that other member "
        + "is gone, remove it: ./coord member remove ID")]
    private static partial void Impossible(ILogger logger, string change);

    [LoggerMessage(
        391, LogLevel.Error,
        "This silo has a tree of its own, but its cluster has other silos with a replica. Clients reach different "
        + "trees, so two of them can hold one lock. Give each silo its own Coord:ReplicaId, and all the same "
        + "Coord:Voters. If this silo has your data, keep its directory, and make it the only first voter. The "
        + "silos with unwanted trees need new directories")]
    private static partial void NotAlone(ILogger logger);

    [LoggerMessage(
        392, LogLevel.Error,
        "Silo {Replica} is not added, because it belongs to another group. This group began with the voters {Voters}. "
        + "Give all silos of the cluster the same Coord:Voters. Both groups may log this, so find out which one has "
        + "your data. The silos of the other one need new directories and new ids")]
    private static partial void Stray(ILogger logger, ReplicaId replica, string voters);

    [LoggerMessage(385, LogLevel.Debug, "Could not ask replica {Replica} for its address: {Reason}")]
    private static partial void Silent(ILogger logger, ReplicaId replica, string reason);
}
