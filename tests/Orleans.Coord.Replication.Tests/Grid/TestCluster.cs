using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Replication.Tests.Grid;

/// <summary>A catalog, and silos whose reports a test chooses.</summary>
internal sealed class TestCluster(params string[] zones)
{
    public const long Share = GridRequest.DefaultMemoryBytes;

    private long _ids;

    public Catalog Catalog { get; set; } = Catalog.Empty;

    public long SiloBytes { get; init; } = 100 * Share;

    public int PortOffsets { get; init; }

    public HashSet<int> Absent { get; } = [];

    public HashSet<int> Gone { get; } = [];

    public Dictionary<int, int> BusyPorts { get; } = [];

    /// <summary>Changes a report. By default the first voter that is present leads, and all is committed.</summary>
    public Func<MemberStatus, MemberStatus> Edit { get; set; } = static report => report;

    /// <summary>Changes a silo's report. By default it is done with each deleted namespace.</summary>
    public Func<SiloReport, SiloReport> EditSilo { get; set; } = static report => report;

    public DateTimeOffset Now { get; set; } = new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero);

    public GridStatus Status => new(
    [
        .. Enumerable.Range(1, zones.Length).Except(Absent).Select(id => new SiloReport(
            id, zones[id - 1], SiloBytes, [2181], (id - 1) * PortOffsets,
            [
                .. from space in Catalog.Namespaces
                   from member in space.Members
                   where member.Silo == id
                   select Edit(Report(space, member)),
            ],
            [],
            Ended: [.. from ended in Catalog.Tombstones ?? [] select new EndReport(ended.Id)])).Select(EditSilo),
    ]);

    public Planner Planner => new(Catalog, Status, Gone);

    public static TestCluster Of(int silos) => new([.. Enumerable.Repeat("", silos)]);

    public void Ask(GridRequest request) => Catalog = new CatalogEditor(Catalog, Status, BusyPorts, () => ++_ids)
    {
        Now = Now,
        Listed = [.. Enumerable.Range(1, zones.Length)],
    }.Apply(request);

    public void Create(params string[] names)
    {
        Array.ForEach(names, name => Ask(new GridRequest(GridAction.Create, name)));
        Settle();
    }

    public string Refusal(GridRequest request) => Assert.Throws<GridRefusedException>(() => Ask(request)).Message;

    public int[] SilosOf(string name) => [.. Catalog.Find(name)!.Members.Select(member => member.Silo).Order()];

    public int[] Counts() => [.. Enumerable.Range(1, zones.Length).Select(silo => Placement.CountOn(Catalog, silo))];

    public bool Step()
    {
        (Catalog, IReadOnlyList<string> steps) = Planner.Plan();
        return steps.Count > 0;
    }

    public void Settle()
    {
        for (int round = 0; Step(); round++)
        {
            Assert.True(round < 200, "The planner does not come to rest.");
        }
    }

    private MemberStatus Report(Space space, SpaceMember member)
    {
        bool leads =
            member == space.Members.FirstOrDefault(m => m.Role == MemberRole.Voter && !Absent.Contains(m.Silo));
        int[] leaving = [.. space.Members.Where(m => m.Role == MemberRole.Leaving).Select(m => m.Id)];
        return member.Incarnation is null ? new(space.Id, member.Id, MemberCondition.Prepared, $"data {member.Id}")
            : leads ? new(space.Id, member.Id, MemberCondition.Leader, Group: new(leaving, space.NextMember - 1))
            : new(space.Id, member.Id, MemberCondition.Follower);
    }
}
