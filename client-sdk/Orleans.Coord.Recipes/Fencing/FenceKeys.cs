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
    private readonly (long Name, long Grant)[] _locks;

    /// <param name="tree">The tree that has made the grants.</param>
    /// <param name="grants">Each lock's path on the server, and its fencing token.</param>
    public FenceKeys(TreeIdentity tree, (string Path, long Token)[] grants)
    {
        Tree = KeyOf($"tree {tree.Text}").ToString(CultureInfo.InvariantCulture);
        _locks = Array.ConvertAll(grants, grant => (
            KeyOf($"name {grant.Path}"),
            KeyOf(string.Create(CultureInfo.InvariantCulture, $"grant {Tree} {grant.Token} {grant.Path}"))));
        IEnumerable<long> names = _locks.Select(static one => one.Name);
        Names = ArrayOf(names);
        // The names come last, so that nobody sees one without the keys that say whose it is.
        All = ArrayOf([.. _locks.Select(static one => one.Grant), .. names]);
    }

    /// <summary>The names, as the text of a PostgreSQL array.</summary>
    public string Names { get; }

    /// <summary>The tree's key. The database adds the connection's schema to it.</summary>
    public string Tree { get; }

    /// <summary>The grants' keys and the names, as the text of a PostgreSQL array.</summary>
    public string All { get; }

    /// <summary>Whether a transaction that holds these keys has one of the names.</summary>
    public bool HasName(IReadOnlySet<long> held) => Array.Exists(_locks, one => held.Contains(one.Name));

    /// <summary>Whether it has each of those names by our grant.</summary>
    public bool IsOfSameGrant(IReadOnlySet<long> held) =>
        Array.TrueForAll(_locks, one => !held.Contains(one.Name) || held.Contains(one.Grant));

    /// <summary>Whether it relies on all of our grants, and not on some locks of a multi-lock.</summary>
    public bool HasAllGrants(IReadOnlySet<long> held) => Array.TrueForAll(_locks, one => held.Contains(one.Grant));

    private static long KeyOf(string text) =>
        BinaryPrimitives.ReadInt64BigEndian(SHA256.HashData(Encoding.UTF8.GetBytes($"Orleans.Coord {text}")));

    private static string ArrayOf(IEnumerable<long> keys) =>
        $"{{{string.Join(',', keys.Select(static key => key.ToString(CultureInfo.InvariantCulture)))}}}";
}

/// <summary>A transaction that holds the name of a lock.</summary>
/// <param name="Id">Its <c>virtualtransaction</c>.</param>
/// <param name="Pid">Its server process; 0 if it is prepared.</param>
/// <param name="Age">How long it was open when it was listed; zero if this account may not see that.</param>
/// <param name="IsOfSameTree">Whether its grant is from the same tree as ours.</param>
/// <param name="IsOfSameGrant">See <see cref="FenceKeys.IsOfSameGrant"/>.</param>
/// <param name="HasAllGrants">See <see cref="FenceKeys.HasAllGrants"/>.</param>
internal sealed record OpenTransaction(
    string Id, int Pid, TimeSpan Age, bool IsOfSameTree, bool IsOfSameGrant, bool HasAllGrants);
