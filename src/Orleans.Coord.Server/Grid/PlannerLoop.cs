using System.Net;
using System.Text;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains.Grid;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Runtime.Grid;

namespace Orleans.Coord.Server.Grid;

/// <summary>
/// Runs the <see cref="Planner"/> while this silo leads the root group: asks the silos for reports, answers operators,
/// and writes the results. Each write is conditional, so a former leader that still runs this does no harm.
/// </summary>
internal sealed class PlannerLoop(
    CoordSettings settings, RootTree root, IGrainFactory grains, ReplicaSilos silos, ILogger logger)
{
    /// <summary>The planner sets this in the request context while it cannot store the reports.</summary>
    public const string UnstoredKey = "coord.reports-unstored";

    // Other programs may use many of the usual ports, but a search must end.
    private const int MostProbeRounds = 50;

    private readonly PlannerTimers _timers = new(settings.HealAfterMs);

    // Whether the last round could not store its reports.
    private bool _areUnstored;

    /// <summary>Does one round of work.</summary>
    public async Task RunOnceAsync(CancellationToken cancelled)
    {
        if (!await root.LeadsAsync(cancelled))
        {
            _timers.Forget();
            _areUnstored = false;
            return;
        }

        (Catalog catalog, RootZnode stored) = await root.ReadCatalogAsync(cancelled);
        RootZnode? request = await FindRequestAsync(cancelled);
        if (stored.Data is null && request is null)
        {
            return;
        }

        int[] removed = await root.RemovedSilosAsync(cancelled);
        GridStatus status = await CollectAsync(removed, cancelled);
        _areUnstored = stored.Data is not null;
        if (request is not null)
        {
            await AnswerAsync(request, catalog, stored, status, removed, cancelled);
            (catalog, stored) = await root.ReadCatalogAsync(cancelled);
        }

        if (stored.Data is not null)
        {
            await PlanAsync(catalog, stored, status, removed, cancelled);
        }
    }

    private async Task PlanAsync(
        Catalog catalog, RootZnode stored, GridStatus status, int[] removed, CancellationToken cancelled)
    {
        RootZnode shown = await root.ReadAsync(GridZnodes.Status, cancelled);
        byte[] text = GridZnodes.Write(status);
        _areUnstored =
            !text.AsSpan().SequenceEqual(shown.Data) && !await root.TryWriteAsync([(shown, text)], cancelled);

        long now = Environment.TickCount64;
        HashSet<int> gone = _timers.Gone(catalog, status, id => silos.Find(new ReplicaId((byte)id)) is not null, now);
        // A removed silo never returns, so its members are rebuilt at once.
        gone.UnionWith(removed);
        var planner = new Planner(catalog, status, gone) { Removed = removed };
        (Catalog next, IReadOnlyList<string> steps) = planner.Plan();
        if (steps.Count > 0)
        {
            bool isWritten = await root.TryWriteAsync([(stored, GridZnodes.Write(next))], cancelled);
            foreach (string step in isWritten ? steps : [])
            {
                GridLog.Step(logger, step);
            }
        }
        else if (_timers.TakeTransfer(planner, now) is var (space, from, to))
        {
            GridLog.Spreads(logger, space.Name, from.Silo, to.Silo);
            await AskAsync(from.Silo, async silo =>
            {
                await silo.HandOverAsync(space.Id, to.Replica.Value);
                return true;
            }).WaitAsync(cancelled);
        }
    }

    // A removed silo may stay in the Orleans cluster until somebody stops it, but it no longer follows the catalog.
    private IEnumerable<int> SilosBut(int[] removed) =>
        silos.ActiveMembers.Select(static id => (int)id.Value).Except(removed);

    private async Task<GridStatus> CollectAsync(int[] removed, CancellationToken cancelled)
    {
        if (_areUnstored)
        {
            RequestContext.Set(UnstoredKey, true);
        }

        byte[]?[] reports = await Task.WhenAll(
            SilosBut(removed).Select(id => AskAsync(id, static silo => silo.ReportAsync()))).WaitAsync(cancelled);
        return new GridStatus(
        [
            .. reports.Where(static report => report is { Length: > 0 })
                .Select(static report => GridZnodes.Read<SiloReport>(report)).OrderBy(static report => report.Id),
        ]);
    }

    private async Task<T?> AskAsync<T>(int silo, Func<IGridSiloGrain, Task<T>> ask)
    {
        try
        {
            return await ask(grains.GetGrain<IGridSiloGrain>(silo));
        }
        catch (Exception)
        {
            // Whatever went wrong, the status shows the silo as absent, and it is asked again.
            return default;
        }
    }

    // An answer raises the znode's version.
    private async Task<RootZnode?> FindRequestAsync(CancellationToken cancelled) =>
        await root.ReadAsync(GridZnodes.Request, cancelled) is { Data: not null, Stat.Version: 0 } request ? request
        : await root.ReadAsync(GridZnodes.LocalRequest, cancelled) is { Data: not null, Stat.Version: 0 } local ? local
        : null;

    private async Task AnswerAsync(
        RootZnode request, Catalog catalog, RootZnode stored, GridStatus status, int[] removed,
        CancellationToken cancelled)
    {
        var answer = new GridAnswer(request.Stat.Czxid);
        (RootZnode, byte[])[] changes;
        int[] listed = await root.ListedSilosAsync(cancelled);
        try
        {
            bool isLocal = request.Path == GridZnodes.LocalRequest;
            if (isLocal && !(status.Silos.All(static silo => silo.TrustsLocalUser) && TrustsLocalUser(settings)))
            {
                throw new GridRefusedException(
                    "Changing namespaces needs the same right as changing members. Pass the ensemble's key with "
                    + "--key FILE, or log in as the super user with --auth super:PASSWORD.")
                { Cause = RefusalCause.NoRight };
            }

            if (isLocal && status.Silos.Length != SilosBut(removed).Count())
            {
                // A silo that is slow to report may have logins. The next round decides.
                return;
            }

            Catalog next =
                await EditAsync(GridZnodes.Read<GridRequest>(request.Data), catalog, status, listed, cancelled);
            // A request may only ask whether it would be granted.
            changes = ReferenceEquals(next, catalog)
                ? [(request, GridZnodes.Write(answer))]
                : [(request, GridZnodes.Write(answer)), (stored, GridZnodes.Write(next))];
        }
        catch (GridRefusedException e)
        {
            // The default tree serves some seconds before its silos have joined Orleans, and only then do they report.
            int[] absent = e.Cause == RefusalCause.SilosAbsent ? FindAbsent(request, catalog, status, listed) : [];
            RefusalCause cause = e.Cause == RefusalCause.SilosAbsent && absent is [] ? RefusalCause.Invalid : e.Cause;
            answer = answer with { Refusal = e.Message + NameAbsent(absent), Cause = cause };
            changes = [(request, GridZnodes.Write(answer))];
        }

        // The operator may have given up meanwhile.
        if ((await root.ReadAsync(request.Path, cancelled)).Stat.Czxid == request.Stat.Czxid
            && await root.TryWriteAsync(changes, cancelled) && changes.Length > 1)
        {
            string text = Encoding.UTF8.GetString(request.Data!);
            GridLog.Granted(logger, text);
        }
    }

    // The silos whose reports might lift a refusal. One whose members are to leave it makes no room for them.
    private static int[] FindAbsent(RootZnode request, Catalog catalog, GridStatus status, int[] listed)
    {
        int source = GridZnodes.Read<GridRequest>(request.Data).Silo;
        bool hasMembers = Replication.Grid.Placement.CountOn(catalog, source) > 0;
        int[] emptied = hasMembers ? [.. catalog.Drained, source] : catalog.Drained;
        return [.. listed.Except(emptied).Where(id => status.Find(id) is null).Order()];
    }

    private static string NameAbsent(int[] absent) => absent switch
    {
        [] => "",
        [int one] => $" Silo {one} is down or outside the Orleans cluster; see `coord status`.",
        _ => $" Silos {string.Join(", ", absent)} are down or outside the Orleans cluster; see `coord status`.",
    };

    /// <summary>Whether only programs of this machine reach a silo, and it has no logins to tell them apart.</summary>
    public static bool TrustsLocalUser(CoordSettings settings) =>
        !settings.HasLogins && IPAddress.IsLoopback(ListenAddress.Parse(settings).Address)
        && PeerSecurity.IsLoopback(settings.SiloAddress);

    // Only the silos know which ports are free, so each choice is checked with them, and made again if need be.
    private async Task<Catalog> EditAsync(
        GridRequest request, Catalog catalog, GridStatus status, int[] listed, CancellationToken cancelled)
    {
        var busy = new Dictionary<int, int>();
        for (int round = 0; round < MostProbeRounds; round++)
        {
            Catalog next = new CatalogEditor(catalog, status, busy, GridKeys.NewId)
            {
                Now = DateTimeOffset.UtcNow,
                Listed = listed,
            }.Apply(request);
            (int Port, int Silo)[] probes =
            [
                .. from space in next.Namespaces
                   where space.Port != Space.NoPort && catalog.Namespaces.All(old => old.Port != space.Port)
                   from silo in status.Silos
                   select (space.Port, silo.Id),
            ];
            bool[] areBusy = await Task.WhenAll(probes.Select(
                probe => AskAsync(probe.Silo, async silo => !await silo.IsPortFreeAsync(probe.Port))))
                .WaitAsync(cancelled);
            if (!areBusy.Contains(true))
            {
                return next;
            }

            foreach ((int port, int silo) in probes.Where((_, i) => areBusy[i]))
            {
                busy[port] = silo;
            }
        }

        throw new GridRefusedException("The usual ports for namespaces are in use. Choose one with --port.");
    }
}
