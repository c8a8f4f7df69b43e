namespace Orleans.Coord.Diagnostics;

/// <summary>Paths and kinds of znodes, as text.</summary>
internal static class Znodes
{
    // ZooKeeper also uses the owner field to mark containers and znodes with a time to live.
    private const long ContainerOwner = long.MinValue;
    private const long TtlMark = unchecked((long)0xff00000000000000);
    private const long TtlTime = 0xffffffffff;

    /// <summary>A child's path.</summary>
    public static string Join(string parent, string name) => parent.Length == 1 ? "/" + name : $"{parent}/{name}";

    /// <summary>The parent's path; the root's is the root.</summary>
    public static string Parent(string path) => path[..Math.Max(1, path.LastIndexOf('/'))];

    /// <summary>The last name; the root's is <c>/</c>.</summary>
    public static string Name(string path) => path.Length == 1 ? path : path[(path.LastIndexOf('/') + 1)..];

    /// <summary>The number of names in the path; 0 for the root.</summary>
    public static int Depth(string path) => path.Length == 1 ? 0 : path.Count(static c => c == '/');

    /// <summary>Whether a path equals the root or is below it.</summary>
    public static bool IsWithin(string path, string root) =>
        root.Length == 1 || path == root
        || (path.StartsWith(root, StringComparison.Ordinal) && path[root.Length] == '/');

    /// <summary>The path below a root: empty for the root itself, else beginning with a slash.</summary>
    public static string Below(string path, string root) => root.Length == 1 ? path.TrimEnd('/') : path[root.Length..];

    /// <summary>The opposite of <see cref="Below"/>.</summary>
    public static string Under(string root, string below) =>
        below.Length == 0 ? root : root.Length == 1 ? below : root + below;

    /// <summary>Parents before their children, siblings by name.</summary>
    public static int Compare(string a, string b)
    {
        int i = a.AsSpan().CommonPrefixLength(b);
        return i == a.Length || i == b.Length ? a.Length.CompareTo(b.Length)
            : a[i] == '/' ? -1 : b[i] == '/' ? 1 : a[i].CompareTo(b[i]);
    }

    /// <summary>Which kind a znode is: persistent, ephemeral, container or ttl.</summary>
    public static string Kind(Stat stat) => stat.EphemeralOwner switch
    {
        0 => "persistent",
        ContainerOwner => "container",
        _ when IsTtl(stat) => "ttl",
        _ => "ephemeral",
    };

    /// <summary>Whether a session owns it.</summary>
    public static bool IsEphemeral(Stat stat) =>
        stat.EphemeralOwner is not (0 or ContainerOwner) && !IsTtl(stat);

    /// <summary>How long it lives after its last change; null for other kinds.</summary>
    public static TimeSpan? TimeToLive(Stat stat) =>
        IsTtl(stat) ? TimeSpan.FromMilliseconds(stat.EphemeralOwner & TtlTime) : null;

    // A session of server 255 begins with the same byte, but no zeros follow it.
    private static bool IsTtl(Stat stat) => (stat.EphemeralOwner & ~TtlTime) == TtlMark;
}
