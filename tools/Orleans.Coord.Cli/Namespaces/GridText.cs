using System.Text.Json.Nodes;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Cli;

/// <summary>Shows namespaces and silos, as tables or as JSON.</summary>
internal sealed class GridText(CommandContext context, Catalog catalog, GridStatus status)
{
    /// <summary>One word for a namespace's state, or two.</summary>
    public static string HealthOf(Space space, GridStatus status) =>
        status.StateOf(space) is var state && state == NamespaceState.NoLeader ? "no leader" : Word(state);

    /// <summary>Writes one line for each namespace, and one for each silo.</summary>
    public void WriteOverview()
    {
        if (context.Json)
        {
            context.WriteJson(new JsonObject
            {
                ["namespaces"] = catalog.Namespaces.ToJson(SpaceJson),
                ["silos"] = SiloIds().ToJson(SiloJson),
            });
            return;
        }

        if (catalog.Namespaces.Length == 0)
        {
            context.Note("There are no namespaces. `coord namespace create NAME` makes one.");
            return;
        }

        var spaces = new TextTable("NAME", ">PORT", ">MEMORY", "SILOS", "LEADER", "STATE");
        foreach (Space space in catalog.Namespaces)
        {
            spaces.Add(
                new Cell(space.Name, context.Paint.Name), space.Port == Space.NoPort ? "none" : $"{space.Port}",
                Units.Size(space.MemoryBytes),
                string.Join(',', space.Members.OrderBy(static member => member.Silo).Select(Marked)),
                status.IsOld ? "?" : status.LeaderOf(space) is { } leader ? $"{leader.Silo}" : "-", Health(space));
        }

        spaces.Write(context.Out, context.Paint, withHeadings: !context.Quiet);
        if (!context.Quiet)
        {
            context.Out.WriteLine();
            WriteSilos();
        }

        NoteIfOld();
    }

    /// <summary>Writes each member of some namespaces.</summary>
    public void WriteDetails(Space[] spaces)
    {
        if (context.Json)
        {
            context.WriteJson(new JsonObject { ["namespaces"] = spaces.ToJson(SpaceJson) });
            return;
        }

        foreach (Space space in spaces)
        {
            string ports = string.Join(", ", status.Silos.Select(silo => silo.OpenPorts.Contains(space.Port)
                ? $"{space.Port + silo.PortOffset} on silo {silo.Id}"
                : $"none on silo {silo.Id}"));
            bool isSame = status.Silos.All(silo => silo.PortOffset == 0 && silo.OpenPorts.Contains(space.Port));
            context.Out.WriteLine(
                $"{context.Paint.Name(space.Name)}: {HealthOf(space, status)}; {Units.Size(space.MemoryBytes)} "
                + (space.Rate is { } rate ? $"and {rate} requests a second " : "")
                + "for each member; "
                + (space.Port == Space.NoPort ? "no port"
                    : $"port {(isSame ? $"{space.Port} on every silo" : ports)}"));
            var members = new TextTable(">MEMBER", ">SILO", "ROLE", "STATE", "");
            foreach (SpaceMember member in space.Members)
            {
                members.Add(
                    $"{member.Id}", $"{member.Silo}", Word(member.Role), StateOf(space, member),
                    status.Find(space, member)?.Fault ?? "");
            }

            members.Write(context.Out, context.Paint, withHeadings: !context.Quiet);
        }

        if (!context.Quiet && Array.Find(spaces, static space => space.Port == Space.NoPort) is { } closed)
        {
            context.Out.WriteLine(
                ".NET, grains and `coord` name it on the usual port. ZooKeeper clients need a port of its own: "
                + $"`coord namespace port {closed.Pool ?? closed.Name}` adds one.");
        }

        NoteIfOld();
    }

    private static string Word(Enum value) => value.ToString().ToLowerInvariant();

    private static string Marked(SpaceMember member) => member.Role switch
    {
        MemberRole.Joining => $"+{member.Silo}",
        MemberRole.Leaving => $"-{member.Silo}",
        _ => $"{member.Silo}",
    };

    private void NoteIfOld()
    {
        if (status.IsOld)
        {
            context.Note("The silos' reports are old, so the namespaces may be down. `coord status` shows why.");
        }
    }

    private Cell Health(Space space) => HealthOf(space, status) switch
    {
        "healthy" => new Cell("healthy", context.Paint.Good),
        "no leader" => new Cell("no leader", context.Paint.Bad),
        var other => new Cell(other, context.Paint.Warn),
    };

    private string StateOf(Space space, SpaceMember member) =>
        status.IsOld ? "unknown" : status.Find(space, member) is { } report ? Word(report.State) : "absent";

    private string StateOf(int silo) =>
        status.IsOld ? "unknown"
        : status.Find(silo) is null ? "absent"
        : catalog.Drained.Contains(silo) ? "drained" : "up";

    private IEnumerable<int> SiloIds() => status.Silos.Select(static silo => silo.Id)
        .Union(catalog.Namespaces.SelectMany(static space => space.Members).Select(static member => member.Silo))
        .Order();

    private Space[] On(int silo) => [.. catalog.Namespaces.Where(space => space.Members.Any(m => m.Silo == silo))];

    private int LeadersOn(int silo) =>
        status.IsOld ? 0 : catalog.Namespaces.Count(space => status.LeaderOf(space)?.Silo == silo);

    private void WriteSilos()
    {
        var silos = new TextTable(">SILO", "ZONE", ">MEMBERS", ">LEADERS", "MEMORY", "STATE");
        foreach (int id in SiloIds())
        {
            SiloReport? silo = status.Find(id);
            silos.Add(
                $"{id}", silo?.Zone is { Length: > 0 } zone ? zone : "-", $"{On(id).Length}", $"{LeadersOn(id)}",
                Units.Size(On(id).Sum(static space => space.MemoryBytes))
                + (silo is null ? "" : $" of {Units.Size(silo.MemoryBytes)}"),
                StateOf(id));
        }

        silos.Write(context.Out, context.Paint, withHeadings: true);
    }

    private JsonObject SiloJson(int id) => new()
    {
        ["id"] = id,
        ["state"] = StateOf(id),
        ["zone"] = status.Find(id)?.Zone,
        ["members"] = On(id).Length,
        ["leaders"] = LeadersOn(id),
    };

    private JsonObject SpaceJson(Space space) => new()
    {
        ["name"] = space.Name,
        ["pool"] = space.Pool,
        ["port"] = space.Port,
        ["memoryBytes"] = space.MemoryBytes,
        ["rate"] = space.Rate ?? 0,
        ["state"] = HealthOf(space, status),
        ["members"] = space.Members.ToJson(member => new JsonObject
        {
            ["id"] = member.Id,
            ["silo"] = member.Silo,
            ["role"] = Word(member.Role),
            ["state"] = StateOf(space, member),
            ["fault"] = status.Find(space, member)?.Fault,
        }),
    };
}
