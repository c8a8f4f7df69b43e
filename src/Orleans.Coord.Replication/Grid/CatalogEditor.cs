namespace Orleans.Coord.Replication.Grid;

/// <summary>Judges an operator's request, and makes the catalog that grants it.</summary>
/// <param name="catalog">The present catalog.</param>
/// <param name="status">The silos' reports.</param>
/// <param name="busyPorts">Ports that are known to be in use, each with a silo on which it is.</param>
/// <param name="newId">Draws the id of a namespace.</param>
internal sealed class CatalogEditor(
    Catalog catalog, GridStatus status, IReadOnlyDictionary<int, int> busyPorts, Func<long> newId)
{
    /// <summary>The least memory of a member.</summary>
    public const long LeastMemoryBytes = 4L << 20;

    /// <summary>The most namespaces. The planner reads and compares all of them twice a second.</summary>
    public const int MostNamespaces = 1000;

    /// <summary>The catalog and the status must each fit into one znode.</summary>
    public const int MostMembers = 3000;

    private const int LongestName = 40;
    private const int MostStripes = 256;
    private const int FirstPort = 2200;

    // Leaves room for the silos of one machine, which each add an offset.
    private const int PortStep = 10;

    /// <summary>The time. The zxids of a new namespace begin there.</summary>
    public DateTimeOffset Now { get; init; } = DateTimeOffset.UnixEpoch;

    /// <summary>All silos of the cluster, also those that have not reported.</summary>
    public int[] Listed { get; init; } = [];

    private int LargestOffset => LargestOffsetOf(status);

    /// <summary>The catalog after a request.</summary>
    /// <exception cref="GridRefusedException">It cannot be granted.</exception>
    public Catalog Apply(GridRequest request) => request.Action switch
    {
        GridAction.Create => Create(request),
        GridAction.Delete => Delete(request.Name),
        GridAction.Move => Move(request),
        GridAction.Drain => Drain(request.Silo, request.IsConfirmed),
        GridAction.Undrain when catalog.Drained.Contains(request.Silo) =>
            catalog with { Drained = [.. catalog.Drained.Except([request.Silo])] },
        GridAction.Undrain => throw new GridRefusedException($"Silo {request.Silo} is not drained."),
        GridAction.Rebalance => catalog with { IsRebalancing = true },
        GridAction.Rate => catalog.Named(request.Name) is [_, ..] named
            ? named.Aggregate(catalog, (next, space) => next.With(space with { Rate = RateOf(request) }))
            : throw Unknown(request.Name),
        GridAction.Port => AddPorts(request),
        GridAction.Restore when request.Seed is { } seed => Restore(request, seed),
        _ => throw new GridRefusedException("The silos do not know this kind of request."),
    };

    /// <summary>The refusal of a name that no namespace has.</summary>
    public static GridRefusedException Unknown(string name) =>
        new($"There is no namespace {name}. `coord namespace list` shows those that exist.");

    /// <summary>Why a new namespace's port needs the operator's confirmation; null if it needs none.</summary>
    public static string? WarnOfPort(Catalog catalog, GridStatus status, GridRequest request)
    {
        int offset = LargestOffsetOf(status);
        return Enumerable
            .Range(0, request.Port == Space.NoPort ? 0 : Math.Clamp(request.Stripes ?? 1, 0, MostStripes))
            .Select(stripe => request.Port + (stripe * PortStep))
            .FirstOrDefault(port => port is { } one && WasUsed(catalog.FormerPorts ?? [], one, offset)) is { } former
            ? $"Port {former} belonged to a deleted namespace. If its programs still run, they will read and change "
                + $"the znodes of {request.Name}."
            : null;
    }

    private static int LargestOffsetOf(GridStatus status) =>
        status.Silos.Select(static silo => silo.PortOffset).DefaultIfEmpty().Max();

    private static bool WasUsed(ReadOnlySpan<int> formerPorts, int port, int offset) =>
        formerPorts.ContainsAnyInRange(port - offset, port + offset);

    private static void Require(bool holds, string refusal)
    {
        if (!holds)
        {
            throw new GridRefusedException(refusal);
        }
    }

    private static void RequireSilos(bool holds, string refusal)
    {
        if (!holds)
        {
            throw LackOfSilos(refusal);
        }
    }

    private static GridRefusedException LackOfSilos(string refusal) =>
        new(refusal) { Cause = RefusalCause.SilosAbsent };

    private static int? RateOf(GridRequest request)
    {
        Require(request.Rate >= 0, $"A rate is a number of requests in a second, or 0 for none, not {request.Rate}.");
        return request.Rate == 0 ? null : request.Rate;
    }

    private Catalog Create(GridRequest request)
    {
        (string name, int count) = (request.Name, request.Stripes ?? 1);
        Require(
            name.Length is > 0 and <= LongestName && name[0] != '-'
            && name.All(static c => char.IsAsciiLetterLower(c) || char.IsAsciiDigit(c) || c is '-' or '_'),
            $"'{name}' cannot be a name. Use 1 to {LongestName} of the characters a-z, 0-9, - and _.");
        Require(catalog.Named(name).Length == 0, $"The name {name} is in use.");
        Require(
            count > MostStripes || catalog.Namespaces.Length + count <= MostNamespaces,
            $"A cluster has at most {MostNamespaces} namespaces, counting each stripe, and this one has "
            + $"{catalog.Namespaces.Length}. Delete some, or let tenants share one.");
        RequireRoom(request, count);
        RequirePorts(request);
        Catalog next = catalog;
        for (int stripe = 0; stripe < count; stripe++)
        {
            int port = PortOf(next, request, stripe);
            next = Found(next, new Space(
                request.Stripes is null ? name : $"{name}.{stripe}", newId(), port, request.MemoryBytes,
                request.Members, NextMember: request.Members + 1, Members: [],
                Pool: request.Stripes is null ? null : name, Rate: RateOf(request)));
        }

        return next;
    }

    // A port never changes or goes, because its clients would then dial another namespace, or none.
    private Catalog AddPorts(GridRequest request)
    {
        Space[] named = catalog.Named(request.Name) is [_, ..] found ? found : throw Unknown(request.Name);
        Space? old = Array.Find(named, static space => space.Port != Space.NoPort);
        Require(old is null, $"{old?.Name} keeps its port, {old?.Port}.");
        Require(
            request.Port != Space.NoPort, $"{request.Name} has no port. Name one, or leave the choice to the silos.");
        RequirePorts(request with { Stripes = named.Length });
        Catalog next = catalog;
        for (int stripe = 0; stripe < named.Length; stripe++)
        {
            next = next.With(named[stripe] with { Port = PortOf(next, request, stripe) });
        }

        return next;
    }

    private void RequirePorts(GridRequest request)
    {
        if (request.Port == Space.NoPort)
        {
            return;
        }

        RequireSilos(
            !status.Silos.All(static silo => !silo.OpensPorts),
            "No silo has a ClientPort, so none opens a port for a namespace. Make it without one.");
        if (!request.IsConfirmed && WarnOfPort(catalog, status, request) is { } warning)
        {
            throw new GridRefusedException($"{warning} Choose another port, or confirm with --yes.");
        }
    }

    private int PortOf(Catalog next, GridRequest request, int stripe) => request.Port switch
    {
        null => FreePort(next),
        Space.NoPort => Space.NoPort,
        { } first => CheckedPort(next, first + (stripe * PortStep)),
    };

    private void RequireRoom(GridRequest request, int count)
    {
        Require(
            request.Members is 1 or 3 or 5 or 7, $"A namespace has 1, 3, 5 or 7 members, not {request.Members}.");
        Require(count is >= 1 and <= MostStripes, $"A pool has 1 to {MostStripes} stripes, not {count}.");
        Require(
            request.MemoryBytes >= LeastMemoryBytes,
            $"A member needs at least {LeastMemoryBytes >> 20} MiB of memory.");
        Require(
            catalog.Namespaces.Sum(static space => space.Size) + (count * request.Members) <= MostMembers,
            $"The catalog has room for {MostMembers} members of all namespaces together, which is {MostMembers / 3} "
            + "namespaces of three members. Delete some, or use a second cluster.");
        int usable = status.Silos.Count(silo => !catalog.Drained.Contains(silo.Id));
        RequireSilos(
            usable >= request.Members,
            $"Too few silos: {request.Members} members need one each, and the cluster has {usable} that can take "
            + "members. Start more silos, or ask for fewer members.");
    }

    // The namespace is planned as an empty one, which proves that the silos have room for all its members.
    private Catalog Restore(GridRequest request, Seed seed)
    {
        Space? old = catalog.Find(request.Name);
        Require(old?.Id == seed.Replaces, $"Somebody else has made or deleted {request.Name} meanwhile.");
        Catalog rest = catalog with { Namespaces = [.. catalog.Namespaces.Where(other => other != old)] };
        Space planned = old is null
            ? Create(request with { Stripes = null }).Find(request.Name)!
            : Refound(rest, old, request);
        SiloReport silo = status.Find(seed.Silo)
            ?? throw LackOfSilos($"Silo {seed.Silo} is not in this cluster, or does not answer.");
        string? refusal = Placement.Refuse(rest, status, planned with { Members = [] }, replaced: null, silo);
        Require(refusal is null, $"The silo that receives the tree gets the first member, but {refusal}.");
        if (seed.Incarnation is null)
        {
            return catalog;
        }

        Require(
            catalog.Find(seed.Space) is null && !catalog.Deleted.Contains(seed.Space),
            "That restored tree has been used before.");
        Space restored = planned with
        {
            Id = seed.Space,
            FirstZxid = seed.Zxid,
            Members = [new SpaceMember(1, silo.Id, MemberRole.Voter, seed.Incarnation)],
        };
        // The old one is not listed as deleted. So the silos stop its members, and keep their data.
        return old is null
            ? catalog.With(restored)
            : catalog with { Namespaces = [.. catalog.Namespaces.Select(other => other == old ? restored : other)] };
    }

    // It keeps its name, port, pool and rate.
    private Space Refound(Catalog rest, Space old, GridRequest request)
    {
        int running = old.Members.Count(member => member.Role != MemberRole.Joining
            && (status.Serves(old, member) || status.Find(old, member)?.State == MemberCondition.Waiting));
        Require(
            status.LeaderOf(old) is null && running <= old.Members.Count(static m => m.Role == MemberRole.Voter) / 2,
            $"A majority of the members of {old.Name} runs, so it needs no new group. Two groups would be two trees.");
        Require(
            (request.Port ?? old.Port) == old.Port,
            $"{old.Name} keeps its port, {(old.Port == Space.NoPort ? "none" : $"{old.Port}")}.");
        RequireRoom(request, count: 1);
        Space space = old with
        {
            Id = newId(), Size = request.Members, NextMember = request.Members + 1, Members = [],
            MemoryBytes = request.MemoryBytes, Origin = old.Identity,
        };
        return Found(rest, space).Find(space.Id)!;
    }

    private Catalog Found(Catalog next, Space space)
    {
        int open = status.Silos.Count(silo => Placement.CountOn(next, silo.Id) < Placement.MostOnSilo);
        RequireSilos(
            open >= space.Size,
            $"A silo has at most {Placement.MostOnSilo} members. {space.Name} needs {space.Size} silos with fewer, and "
            + $"there are {open}. Add silos, or delete namespaces.");
        for (int id = 1; id <= space.Size; id++)
        {
            SiloReport silo = Placement.Choose(next, status, space, replaced: null)
                ?? throw LackOfSilos(
                    $"Too little memory: {space.Name} needs {space.MemoryBytes >> 20} MiB on each of {space.Size} "
                    + $"silos, but {Placement.Explain(next, status, space with { Members = [] }, null)}. Ask for less "
                    + "memory, add silos, or raise their Coord:MemoryBytes or Coord:NamespaceMemoryBytes.");
            space = space with { Members = [.. space.Members, new SpaceMember(id, silo.Id, MemberRole.Voter)] };
        }

        if (Array.Exists(catalog.Tombstones ?? [], ended => ended.Name == space.Name))
        {
            throw new GridRefusedException(
                $"The name {space.Name} is not free yet, because clients of the deleted namespace may still hold its "
                + "locks. That ends one session time-out after a majority of its members has stopped.")
            { Cause = RefusalCause.NameHeld };
        }

        return next.With(space with { FirstZxid = Math.Max(FirstZxids.At(Now), catalog.HighestZxid + 1) });
    }

    // Where ports of deleted namespaces are not recorded, each namespace so far may have had one of the first.
    private int[] UsedPorts()
    {
        int[] former = catalog.FormerPorts ?? [];
        int unrecorded = catalog.Deleted.Length - former.Length;
        int skipped = unrecorded <= 0 ? 0 : unrecorded
            + former.Concat(catalog.Namespaces.Select(static space => space.Port)).Count(static p => p != Space.NoPort);
        IEnumerable<int> first = Enumerable.Range(0, skipped).Select(static step => FirstPort + (step * PortStep));
        return [.. former.Union(first).Where(static port => port is > Space.NoPort and <= ushort.MaxValue)];
    }

    private int FreePort(Catalog next)
    {
        int[] former = UsedPorts();
        for (int port = FirstPort; port <= ushort.MaxValue; port += PortStep)
        {
            if (!WasUsed(former, port, LargestOffset) && RefusePort(next, port) is null)
            {
                return port;
            }
        }

        throw new GridRefusedException("All usual ports for namespaces have been used. Choose one with --port.");
    }

    private int CheckedPort(Catalog next, int port) =>
        RefusePort(next, port) is { } refusal ? throw new GridRefusedException(refusal) : port;

    private string? RefusePort(Catalog next, int port)
    {
        int offset = LargestOffset;
        return port < 1 || port > ushort.MaxValue - offset ? $"A port is a number from 1 to {ushort.MaxValue - offset}."
            : Array.Find(next.Namespaces, other => other.Port != Space.NoPort && Math.Abs(other.Port - port) <= offset)
                is { } owner
                ? $"Port {port} is in use: namespace {owner.Name} has "
                    + (offset == 0 ? "it." : $"{owner.Port} to {owner.Port + offset}, one for each silo.")
            : busyPorts.TryGetValue(port, out int silo) ? $"Port {port} is in use, or not allowed, on silo {silo}."
            : null;
    }

    private Catalog Delete(string name)
    {
        Space[] named = catalog.Named(name);
        if (named.Length == 0)
        {
            throw Unknown(name);
        }

        // With another number of stripes, a lock's name would lead to another stripe, and the lock have two holders.
        Require(
            named[0].Pool is null || named[0].Pool == name,
            $"{name} is a stripe of the pool {named[0].Pool}. A pool can be deleted only as a whole.");
        Catalog next = catalog with
        {
            Namespaces = [.. catalog.Namespaces.Except(named)],
            Deleted = [.. catalog.Deleted, .. named.Select(static space => space.Id)],
            Tombstones =
            [
                .. catalog.Tombstones ?? [],
                .. named.Select(static space => new Tombstone(
                    space.Name, space.Id, space.Size, [.. space.Members.Select(static m => m.Silo).Distinct()],
                    space.FirstZxid ?? 0)),
            ],
        };
        long[] kept = next.Deleted[Deletions.Forgettable(next, status, Listed)..];
        int[] ports = [.. UsedPorts().Union(named.Select(static space => space.Port)).Except([Space.NoPort])];
        Array.Resize(ref ports, Math.Max(ports.Length, kept.Length));
        return next with { Deleted = kept, FormerPorts = ports };
    }

    private Catalog Move(GridRequest request)
    {
        Space space = catalog.Find(request.Name) ?? throw Unknown(request.Name);
        SpaceMember member = Array.Find(space.Members, m => m.Silo == request.Silo && m.Role == MemberRole.Voter)
            ?? throw new GridRefusedException($"{space.Name} has no voter on silo {request.Silo}.");
        SpaceMember leader = status.LeaderOf(space)
            ?? throw new GridRefusedException($"{space.Name} has no leader, so its members cannot change.");
        GroupReport group = status.Find(space, leader)!.Group
            ?? throw new GridRefusedException($"The members of {space.Name} are changing. Try again in a moment.");
        Require(
            group.HighestId < space.NextMember,
            $"The catalog was restored from a backup, and does not know all members of {space.Name}. Save the "
            + "namespace with `coord snapshot save`, delete it, and restore it.");
        if (space.SuccessorOf(member) is { } earlier)
        {
            space = space.With(earlier with { Role = MemberRole.Leaving, Replaces = null });
        }

        return WithMove(catalog, space, member, request.To);
    }

    private Catalog Drain(int silo, bool isConfirmed)
    {
        RequireSilos(
            status.Find(silo) is not null || Placement.CountOn(catalog, silo) > 0,
            $"There is no silo {silo}. `coord namespace list` shows the silos.");
        Catalog drained = catalog with { Drained = [.. catalog.Drained.Union([silo]).Order()] };

        // The planner makes the moves, a few at a time. This only tries whether all of them are possible.
        Catalog trial = drained;
        foreach (Space space in isConfirmed ? [] : catalog.Namespaces)
        {
            if (Array.Find(space.Members, m => m.Silo == silo && m.Role == MemberRole.Voter) is { } member
                && space.SuccessorOf(member) is null)
            {
                trial = WithMove(trial, space, member, to: null);
            }
        }

        return drained;
    }

    private Catalog WithMove(Catalog next, Space space, SpaceMember member, int? to)
    {
        Require(
            status.HasIdFor(space),
            $"{space.Name} has used all {byte.MaxValue} member ids. They return from feature level 14 on, so upgrade "
            + "all silos. Or copy its znodes to a new namespace.");
        SiloReport silo = to is { } id
            ? status.Find(id) ?? throw LackOfSilos($"Silo {id} does not exist, or does not answer.")
            : Placement.Choose(next, status, space, member) ?? throw LackOfSilos(
                $"No silo can take the member of {space.Name}: {Placement.Explain(next, status, space, member)}.");
        string? refusal = Placement.Refuse(next, status, space, member, silo);
        Require(refusal is null, $"The member of {space.Name} cannot move: {refusal}.");
        return next.With(space.WithSuccessor(member, silo.Id));
    }
}
