using System.Globalization;
using System.Text;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Recipes;

/// <summary>A child of a lock's path that waits for the lock or holds it. Other children are ignored.</summary>
/// <param name="Name">The znode's name.</param>
/// <param name="IsShared">Whether others of its kind can hold the lock at the same time.</param>
/// <param name="Sequence">The server's number, which overflows.</param>
internal readonly record struct Contender(string Name, bool IsShared, int Sequence)
{
    private const int Digits = 10;

    private ContenderName Rule => new(IsShared, Sequence);

    public static bool TryParse(string name, out Contender contender)
    {
        // The rule reads only plain letters. A question mark stands for any other, which is no part of it.
        Span<byte> end = stackalloc byte[ContenderName.MaxBytes];
        int length = Encoding.Latin1.GetBytes(name.AsSpan(Math.Max(0, name.Length - end.Length)), end);
        bool isOne = ContenderName.TryParse(end[..length], out ContenderName found);
        contender = isOne ? new(name, found.IsShared, found.Sequence) : default;
        return isOne || TryParse(name, IsOfDotNetLibrary, out contender);
    }

    /// <summary>Reads a name that consists of a marker and the server's number.</summary>
    public static bool TryParse(string name, Func<string, bool> isMarker, out Contender contender)
    {
        // The lowest numbers have a sign before their ten digits.
        for (int length = Digits; length <= Digits + 1 && length < name.Length; length++)
        {
            string marker = name[..^length];
            if (isMarker(marker) && (length == Digits || name[^length] == '-') && int.TryParse(
                name.AsSpan(marker.Length), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture,
                out int number))
            {
                contender = new(name, marker.EndsWith("read-", StringComparison.Ordinal), number);
                return true;
            }
        }

        contender = default;
        return false;
    }

    public static Contender Parse(string name) =>
        TryParse(name, out Contender contender) ? contender : throw new FormatException($"Not a contender: {name}");

    /// <summary>The contenders among the names, in order.</summary>
    public static List<string> Order(IReadOnlyList<string> names) =>
        AllOf(names).ConvertAll(static contender => contender.Name);

    /// <summary>How many come before each of these contenders, which are in order.</summary>
    public static Dictionary<string, int> RanksOf(IEnumerable<Contender> line) =>
        line.Select(static (contender, rank) => KeyValuePair.Create(contender.Name, rank)).ToDictionary();

    /// <summary>The contenders among the names, in order.</summary>
    /// <param name="names">The children of a line.</param>
    /// <param name="isMarker">Recognizes the beginning of a contender's name; null for all layouts of a lock.</param>
    public static List<Contender> AllOf(IReadOnlyList<string> names, Func<string, bool>? isMarker = null)
    {
        var contenders = new List<Contender>(names.Count);
        foreach (string name in names)
        {
            if (isMarker is null ? TryParse(name, out Contender contender) : TryParse(name, isMarker, out contender))
            {
                contenders.Add(contender);
            }
        }

        contenders.Sort(static (a, b) => a.IsBefore(b) ? -1 : b.IsBefore(a) ? 1 : 0);
        return contenders;
    }

    /// <inheritdoc cref="ContenderName.IsBefore"/>
    public bool IsBefore(Contender other) => Rule.IsBefore(other.Rule);

    /// <summary>
    /// The last contender in the list that this one has to wait for, and the last but one; null if there is none.
    /// Returns false if this one is not in the list itself.
    /// </summary>
    public bool TryFindBlockers(List<Contender> line, out string? last, out string? lastButOne)
    {
        bool present = false;
        Contender? nearest = null;
        Contender? next = null;
        foreach (Contender other in line)
        {
            present |= other.Sequence == Sequence && other.Name == Name;
            if (!Rule.WaitsFor(other.Rule))
            {
                continue;
            }

            if (nearest?.IsBefore(other) != false)
            {
                (next, nearest) = (nearest, other);
            }
            else if (next?.IsBefore(other) != false)
            {
                next = other;
            }
        }

        (last, lastButOne) = (nearest?.Name, next?.Name);
        return present;
    }

    // The names of ZooKeeperNetEx.Recipes and DistributedLock.ZooKeeper that the server's rule does not know.
    private static bool IsOfDotNetLibrary(string marker) =>
        marker is "n_" or "read-" or "write-" or ['x', '-', .., '-'];
}
