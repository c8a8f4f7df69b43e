using System.Globalization;
using System.Text;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Diagnostics;

/// <summary>
/// Finds the recipes of this SDK, kazoo, Curator, ZooKeeperNetEx and DistributedLock among a tree's ephemeral znodes,
/// by the znodes' names.
/// </summary>
/// <param name="ephemerals">The ephemeral znodes, by parent.</param>
/// <param name="exists">Whether a znode exists. It is asked for znodes without ephemeral children.</param>
internal sealed class LockClassifier(
    IReadOnlyDictionary<string, IReadOnlyList<LockPerson>> ephemerals, Func<string, bool> exists)
{
    private const string SemaphoreLine = "-__lock__";
    private const string LatchMarker = "latch-";
    private const string LeaseMarker = "-lease-";
    private const string PlaceMarker = "semaphore-";
    private const string Acquired = "ACQUIRED";
    private const int Digits = 10;
    private const int UniqueLength = 32;

    private readonly HashSet<string> _used = new(StringComparer.Ordinal);

    /// <summary>The znodes next to these parents whose existence tells the recipes apart.</summary>
    public static string[] NeighboursOf(IEnumerable<string> parents) =>
    [
        .. parents.SelectMany(static path => new[]
        {
            path + SemaphoreLine, Znodes.Join(Znodes.Parent(path), "entries"),
        }).Where(static path => !path.StartsWith("/-", StringComparison.Ordinal)).Distinct(),
    ];

    /// <summary>All recipes, sorted by path.</summary>
    public List<LockReport> Classify()
    {
        List<LockReport?> found = [];
        // Recipes with several parents come first, because their parts are not separate locks.
        foreach (string parent in ephemerals.Keys.Order(StringComparer.Ordinal))
        {
            found.Add(Semaphore(parent) ?? CuratorSemaphore(parent) ?? Queue(parent));
        }

        foreach (string parent in ephemerals.Keys.Where(path => !_used.Contains(path)).Order(StringComparer.Ordinal))
        {
            found.AddRange([Line(parent), Latch(parent), NumberedPlaces(parent), Group(parent)]);
        }

        List<LockReport> reports =
            [.. found.OfType<LockReport>().Where(static report => report.Holders.Count + report.Waiters.Count > 0)];
        reports.Sort(static (a, b) => Znodes.Compare(a.Path, b.Path));
        return reports;
    }

    /// <summary>The semaphore of this SDK and kazoo: holders are below PATH, and waiters below PATH-__lock__.</summary>
    private LockReport? Semaphore(string parent)
    {
        bool isLine = parent.EndsWith(SemaphoreLine, StringComparison.Ordinal);
        string path = isLine ? parent[..^SemaphoreLine.Length] : parent;
        string line = path + SemaphoreLine;
        if (_used.Contains(path) || (!isLine && !ephemerals.ContainsKey(line) && !exists(line)))
        {
            return null;
        }

        Use(path, line);
        return new(path, "semaphore", InOrder(Of(path)), Line(line)?.All() ?? []);
    }

    /// <summary>Curator's InterProcessSemaphoreV2: PATH/leases and PATH/locks.</summary>
    private LockReport? CuratorSemaphore(string parent)
    {
        string path = Znodes.Parent(parent);
        string leases = Znodes.Join(path, "leases");
        bool isPart = Znodes.Name(parent) is "leases" or "locks"
            && Of(leases).Any(static lease => lease.Path.Contains(LeaseMarker, StringComparison.Ordinal));
        if (!isPart || _used.Contains(leases))
        {
            return null;
        }

        string locks = Znodes.Join(path, "locks");
        Use(leases, locks);
        List<LockPerson> holders = InOrder(Of(leases));
        // The first in line has already created its lease while it waits, so it is in both lists.
        HashSet<long> waiting = [.. Of(locks).Select(static person => person.Session)];
        return new(
            path, "semaphore (Curator)", holders.FindAll(holder => !waiting.Contains(holder.Session)),
            Line(locks)?.All() ?? []);
    }

    /// <summary>
    /// The queue of this SDK, and kazoo's LockingQueue: PATH/entries, PATH/taken and, in this SDK, PATH/waiting.
    /// </summary>
    private LockReport? Queue(string parent)
    {
        string path = Znodes.Parent(parent);
        if (Znodes.Name(parent) is not ("taken" or "waiting") || !exists(Znodes.Join(path, "entries")))
        {
            return null;
        }

        string taken = Znodes.Join(path, "taken");
        string waiting = Znodes.Join(path, "waiting");
        if (_used.Contains(taken))
        {
            return null;
        }

        Use(taken, waiting);
        // A claim's data is only a unique id. The entry's name says more to people.
        List<LockPerson> holders = InOrder(Of(taken)).ConvertAll(static p => p with { Who = Znodes.Name(p.Path) });
        return new(path, "queue", holders, Line(waiting)?.All() ?? []);
    }

    /// <summary>Locks, read-write locks and elections: a line of sequential znodes.</summary>
    private LockReport? Line(string parent)
    {
        List<(LockPerson Person, ContenderName Name)> line =
        [
            .. from person in Of(parent) let name = ContenderOf(person) where name is not null
               select (person, name.Value),
        ];
        if (line.Count == 0)
        {
            return null;
        }

        line.Sort(static (a, b) => a.Name.IsBefore(b.Name) ? -1 : b.Name.IsBefore(a.Name) ? 1 : 0);
        bool isShared = line.Exists(static one => one.Name.IsShared
            || Znodes.Name(one.Person.Path).Contains("__WRIT__", StringComparison.Ordinal)
            || Numbered(one.Person) is ("write-", _));
        var holders = new List<LockPerson>();
        var waiters = new List<LockPerson>();
        (string? previous, string? lastWriter) = (null, null);
        foreach ((LockPerson person, ContenderName name) in line)
        {
            // A writer waits for whoever is before it, a reader only for writers.
            string? blocker = name.IsShared ? lastWriter : previous;
            (blocker is null ? holders : waiters).Add(person with { IsReader = name.IsShared, Behind = blocker });
            (previous, lastWriter) = (person.Path, name.IsShared ? lastWriter : person.Path);
        }

        bool isElection = line.Exists(
            static one => Znodes.Name(one.Person.Path).Contains(ContenderName.ElectionNote, StringComparison.Ordinal));
        return new(
            parent, isShared ? "read-write lock" : isElection ? "election" : "lock or election", holders, waiters);
    }

    /// <summary>Curator's LeaderLatch: the first in line leads.</summary>
    private LockReport? Latch(string parent)
    {
        List<LockPerson> line = [.. Of(parent).Where(static p => SequenceOf(p.Path, LatchMarker) is not null)
            .OrderBy(static p => SequenceOf(p.Path, LatchMarker))];
        return line.Count == 0
            ? null
            : new(
                parent, "election (Curator)", line[..1],
                [.. line.Skip(1).Select((p, i) => p with { Behind = line[i].Path })]);
    }

    /// <summary>
    /// DistributedLock's semaphore: one line, whose first ones hold. No znode has the number of places, but each holder
    /// marks its own.
    /// </summary>
    private LockReport NumberedPlaces(string parent)
    {
        List<LockPerson> line = InOrder(Of(parent).Where(static p => Numbered(p) is (PlaceMarker, _)));
        int holders = Math.Min(line.Count, Math.Max(1, line.FindLastIndex(static p => p.Who == Acquired) + 1));
        line = line.ConvertAll(static p => p.Who == Acquired ? p with { Who = Znodes.Name(p.Path) } : p);
        return new(parent, "semaphore (DistributedLock)", line[..holders], line[holders..]);
    }

    /// <summary>Znodes with names of their own: members of a group, services, or participants of a barrier.</summary>
    private LockReport? Group(string parent)
    {
        List<LockPerson> members = InOrder(Of(parent).Where(static p =>
            ContenderOf(p) is null && SequenceOf(p.Path, LatchMarker) is null && Numbered(p) is not (PlaceMarker, _)));
        bool isBarrier = members.Count > 0 && members.TrueForAll(static p => IsUnique(Znodes.Name(p.Path)));
        return new(
            parent,
            isBarrier ? "double barrier" : "group",
            members.ConvertAll(static p => p with { Who = Znodes.Name(p.Path) }),
            []);
    }

    private IReadOnlyList<LockPerson> Of(string parent) => ephemerals.GetValueOrDefault(parent) ?? [];

    private static List<LockPerson> InOrder(IEnumerable<LockPerson> people) =>
        [.. people.OrderBy(static person => person.FencingToken)];

    private void Use(params string[] paths) => _used.UnionWith(paths);

    private static ContenderName? ContenderOf(LockPerson person) =>
        ContenderName.TryParse(Encoding.UTF8.GetBytes(Znodes.Name(person.Path)), out ContenderName name) ? name
        // ZooKeeperNetEx and DistributedLock have names that the server's rule does not know.
        : Numbered(person) is (("n_" or "read-" or "write-" or ['x', '-', .., '-']) and var marker, var number)
            ? new(marker.EndsWith("read-", StringComparison.Ordinal), number)
        : null;

    // Splits a name before the server's number. Once that has overflowed, it may have a sign before its ten digits.
    private static (string Marker, int Number)? Numbered(LockPerson person)
    {
        string name = Znodes.Name(person.Path);
        int start = name.Length - Digits;
        start -= start > 1 && name[start - 1] == '-' && name[start - 2] is '-' or '_' ? 1 : 0;
        return start > 0 && int.TryParse(
            name.AsSpan(start), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int number)
            ? (name[..start], number)
            : null;
    }

    private static bool IsUnique(string name) => name.Length == UniqueLength && name.All(char.IsAsciiHexDigitLower);

    private static int? SequenceOf(string path, string marker)
    {
        int at = path.LastIndexOf(marker, StringComparison.Ordinal);
        return at >= 0 && path.Length - at - marker.Length == Digits && int.TryParse(path[^Digits..], out int number)
            ? number
            : null;
    }
}
