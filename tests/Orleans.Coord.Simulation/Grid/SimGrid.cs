using System.Globalization;
using System.Text;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Simulation;

/// <summary>
/// Silos that carry several namespaces, on one thread in virtual time. Each namespace is a <see cref="SimWorld"/> with
/// its clients, faults and checkers. The shipped planner places their members. When the faults end, placement must
/// settle, and each group must recover as one alone does.
/// </summary>
internal sealed class SimGrid : ISimulation
{
    private const int SettleMs = 30_000;
    private readonly GridFaultSchedule _faults;
    private readonly SimPlanner[] _planners;

    public SimGrid(ulong seed, PlantedBug bug, int traceLines, bool hostile)
    {
        Seed = seed;
        Random = new SplitMix64(seed ^ 0x6121D);
        Options = GridOptions.Draw(Random, SimWorld.Draw(Random.Next(), hostile) with
        {
            Bug = bug,
            ReturnsIds = seed >= ReturningIds.FirstSeed,
        });
        Trace = new SimTrace(traceLines);
        Catalogs = new SimCatalogs(this);
        Silos = [.. Enumerable.Range(1, Options.Silos).Select(id => new SimSilo(this, id))];
        Operator = new GridOperator(this);
        _planners = Options.Has(GridTrouble.TwoPlanners)
            ? [new(this, isSecond: false), new(this, isSecond: true)]
            : [new(this, isSecond: false)];
        _faults = new GridFaultSchedule(this);
    }

    public ulong Seed { get; }

    public GridOptions Options { get; }

    public SplitMix64 Random { get; }

    public SimScheduler Time { get; } = new();

    public SimTrace Trace { get; }

    public SimLinks Links { get; } = new();

    public SimCatalogs Catalogs { get; }

    public GridOperator Operator { get; }

    /// <summary>Each at the position of its id, less one.</summary>
    public SimSilo[] Silos { get; }

    /// <summary>All namespaces there ever were.</summary>
    public List<SimSpace> Spaces { get; } = [];

    public GridFigures Counts { get; } = new();

    /// <summary>Whether faults are over.</summary>
    public bool IsHealed { get; private set; }

    public long NowUs => Time.NowUs;

    public ulong TraceHash => Trace.Hash;

    public SimFigures Figures => SimFigures.Sum([.. Spaces.Select(space => space.World.Figures)]) with
    {
        Events = Trace.Count,
        VirtualMs = NowUs / 1000,
        Grid = Counts,
    };

    private IEnumerable<SimWorld> Groups => Spaces.Where(space => !space.IsDeleted).Select(space => space.World);

    public void Run()
    {
        Operator.Begin();
        Array.ForEach(Silos, silo => silo.Begin());
        Array.ForEach(_planners, planner => planner.Begin());
        _faults.Begin();
        Time.RunFor(Options.Group.UnsafeMs);
        Note("all is healed");
        IsHealed = true;
        Spaces.ForEach(space => space.World.Heal());
        Array.ForEach(Silos, silo => silo.Heal());
        AwaitPlacement(SettleMs);
        Time.RunUntil(
            SimTimes.RecoverMs, "all members and clients to be served once healed",
            () => Groups.All(group => group.HasRecovered && group.Harm is not { Unmet.Count: > 0 }));
        Note("clients fall quiet");
        Spaces.ForEach(space => space.World.Quieten());

        // A damaged disk may be noticed only now, and its member be replaced.
        Time.RunUntil(
            SettleMs, "all to come to rest",
            () => Groups.All(group => group.IsAtRest()) && PlacementChecker.WhyUnsettled(this) is null);
        foreach (SimSpace space in Spaces)
        {
            space.World.Verify(isAtRest: !space.IsDeleted);
        }
    }

    /// <summary>Adds a line to the trace.</summary>
    public void Note(string text, long a = 0) => Trace.Add(NowUs, TraceKind.Phase, 0, a, 0, text);

    public string Describe()
    {
        var text = new StringBuilder();
        text.Append(CultureInfo.InvariantCulture, $"seed {Seed}\noptions {Options}\n").Append(Trace.Describe());
        text.AppendLine(Encoding.UTF8.GetString(GridZnodes.Write(Catalogs.Newest)));
        text.AppendJoin<SimSilo>('\n', Silos).AppendLine();
        foreach (SimSpace space in Spaces)
        {
            text.Append(CultureInfo.InvariantCulture, $"-- {space}\n").Append(space.World.DescribeState());
        }

        return text.ToString();
    }

    private void AwaitPlacement(int boundMs)
    {
        Time.TryRunUntil(boundMs, () => PlacementChecker.WhyUnsettled(this) is null, everyActions: 128);
        string? why = PlacementChecker.WhyUnsettled(this);
        SimViolationException.Unless(why is null, "placement settles", $"after {boundMs} ms, {why}");
    }
}

/// <summary>What happened in a grid.</summary>
public sealed class GridFigures
{
    /// <summary>Members that were struck from the catalog.</summary>
    public int Retired { get; internal set; }

    /// <summary>Members that lost their data.</summary>
    public int Wiped { get; internal set; }

    /// <summary>Writes of a planner that were refused, because the catalog had changed.</summary>
    public int Conflicts { get; internal set; }

    /// <summary>Times that a silo started with an older catalog than it had had.</summary>
    public int StaleStarts { get; internal set; }

    /// <summary>Namespaces that were deleted because they had lost a majority of their data.</summary>
    public int Abandoned { get; internal set; }
}
