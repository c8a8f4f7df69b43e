namespace Orleans.Coord.Tree;

/// <summary>
/// What reading costs, in units of about a nanosecond on an ordinary machine. The cost is counted, not measured, so
/// that every run of the same requests is divided alike. The figures were measured with the data outside the
/// processor's caches.
/// </summary>
internal static class ReadWork
{
    /// <summary>One request, or one operation of a multiRead.</summary>
    public const int Request = 500;

    /// <summary>A look at a znode anywhere in memory.</summary>
    public const int Visit = 80;

    /// <summary>Going from a folder to one below it. That reads several places in memory.</summary>
    public const int Step = 4 * Visit;

    /// <summary>Writing a child's name, in addition to its bytes.</summary>
    public const int Name = 200;

    /// <summary>Setting a watch, or finding out what it would have reported.</summary>
    public const int Watch = 2000;

    /// <summary>Telling a session of a change.</summary>
    public const int Event = 300;

    /// <summary>Building a path from its names, in addition to its bytes.</summary>
    public const int Path = 400;

    /// <summary>One step of judging a long access control list: a look-up, or a look at an address.</summary>
    public const int IndexStep = 40;

    /// <summary>Finding a znode whose path has unusually many names. A request's own cost covers the others.</summary>
    public static long LookUp(ReadOnlySpan<byte> path) =>
        path.Length < 64 ? 0 : Visit * Math.Min(path.Count((byte)'/'), CoordLimits.MaxPathNames);

    /// <summary>Judging an access control list. A look-up in a long one costs more than a comparison.</summary>
    public static long Judgement(AclList list, ReadOnlySpan<byte> identities) =>
        20 + ((list.Index.IsLong ? IndexStep : 10) * AclRules.CostOf(list, identities));

    /// <summary>The cost of an entry that used part of its budget, with its watch events.</summary>
    /// <remarks>Replacing large data costs nothing: the entry neither copies nor hashes the old data.</remarks>
    public static long OfEntry(EntryBudget used, int events) =>
        Request + (800 * used.Znodes) + Math.Min(used.Bytes, 2 * CellArena.MaxCellBytes * used.Znodes)
        + (10 * used.Judgements) + (Event * (long)events) + (4 * Visit * used.Visits) + (2 * used.AclBytes);

    /// <summary>Copying bytes into a reply that grows, and from there into the output.</summary>
    public static long Bytes(int count) => count;
}
