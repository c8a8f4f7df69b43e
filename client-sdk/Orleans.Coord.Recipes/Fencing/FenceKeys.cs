using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Orleans.Coord.Recipes;

/// <summary>
/// The keys of the advisory locks that a fenced transaction holds. A lock's <em>name</em> is what fences. It comes from
/// the lock's path on the server alone, and must never change: holders with different names do not fence each other.
/// The other keys only show in <c>pg_locks</c> from which tree and which grant a transaction is.
/// </summary>
internal sealed class FenceKeys
{
    private readonly long _tree;
    private readonly (long Name, long Grant)[] _locks;

    /// <param name="tree">The tree that has made the grants.</param>
    /// <param name="grants">Each lock's path on the server, and its fencing token.</param>
    public FenceKeys(TreeIdentity tree, (string Path, long Token)[] grants)
    {
        _tree = KeyOf($"tree {tree.Text}");
        _locks = Array.ConvertAll(grants, grant => (
            KeyOf($"name {grant.Path}"),
            KeyOf(string.Create(CultureInfo.InvariantCulture, $"grant {_tree} {grant.Token} {grant.Path}"))));
        IEnumerable<long> names = _locks.Select(static one => one.Name);
        Names = ArrayOf(names);
        // The names come last, so that nobody sees one without the keys that say whose it is.
        All = ArrayOf([_tree, .. _locks.Select(static one => one.Grant), .. names]);
    }

    /// <summary>The names, as the text of a PostgreSQL array.</summary>
    public string Names { get; }

    /// <summary>All keys, as the text of a PostgreSQL array.</summary>
    public string All { get; }

    /// <summary>Tells whose a transaction is, by the keys that it holds. Null if it has none of the names.</summary>
    public OpenTransaction? Describe(string id, int pid, IReadOnlySet<long> held)
    {
        (long Name, long Grant)[] shared = Array.FindAll(_locks, one => held.Contains(one.Name));
        return shared.Length == 0
            ? null
            : new(id, pid, held.Contains(_tree), Array.TrueForAll(shared, one => held.Contains(one.Grant)));
    }

    private static long KeyOf(string text) =>
        BinaryPrimitives.ReadInt64BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes($"Orleans.Coord {text}")));

    private static string ArrayOf(IEnumerable<long> keys) =>
        $"{{{string.Join(',', keys.Select(static key => key.ToString(CultureInfo.InvariantCulture)))}}}";
}

/// <summary>A transaction that holds the name of a lock.</summary>
/// <param name="Id">Its <c>virtualtransaction</c>.</param>
/// <param name="Pid">Its server process; 0 if it is prepared.</param>
/// <param name="IsOfSameTree">Whether its grant is from the same tree as ours.</param>
/// <param name="IsOfSameGrant">Whether its grant is ours.</param>
internal sealed record OpenTransaction(string Id, int Pid, bool IsOfSameTree, bool IsOfSameGrant)
{
    // A transaction takes and frees its keys one by one, so two lists may disagree on the rest.
    public bool Equals(OpenTransaction? other) => Id == other?.Id && Pid == other.Pid;

    public override int GetHashCode() => HashCode.Combine(Id, Pid);
}
