using System.Text;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>Which access control lists are valid, how they are stored, and whom they let through.</summary>
internal static class AclRules
{
    /// <summary>The fewest bytes of an entry: permissions and two lengths.</summary>
    public const int MinEntryBytes = 12;

    private static readonly byte[] Provider = Encoding.UTF8.GetBytes(CallerIdentities.ProviderScheme);

    /// <summary><see cref="Acl.Open"/> as a jute vector.</summary>
    public static byte[] OpenEncoded { get; } = EncodeAnyone(Permissions.All);

    /// <summary><see cref="Acl.ReadOnly"/> as a jute vector.</summary>
    public static byte[] ReadOnlyEncoded { get; } = EncodeAnyone(Permissions.Read);

    /// <summary>Whether the caller has one of the permissions.</summary>
    public static bool Allows(AclList acl, Permissions wanted, ReadOnlySpan<byte> identities) =>
        acl.IsOpen || (acl.Index.Anyone & wanted) != 0 || (RightsOf(acl, identities) & wanted) != 0;

    /// <summary>All rights that a list gives to a caller.</summary>
    public static Permissions RightsOf(AclList acl, ReadOnlySpan<byte> identities)
    {
        const Permissions Everything = (Permissions)~0;
        if (acl.IsOpen || acl.Index.Count == 0)
        {
            return Everything;
        }

        Permissions rights = acl.Index.RightsOf(identities);
        return (rights & Permissions.All) != Permissions.All && IsSuper(identities) ? Everything : rights;
    }

    /// <summary>The most that <see cref="RightsOf"/> costs, in comparisons of 32 bytes or of an address.</summary>
    public static long CostOf(AclList acl, ReadOnlySpan<byte> identities)
    {
        const int BytesPerComparison = 32;
        long caller = 1 + (identities.Length / BytesPerComparison);
        return acl.Index.IsLong ? (2 * caller) + acl.Index.AddressCount : (1 + acl.Index.Count) * caller;
    }

    /// <summary>
    /// Validates a requested list and resolves it: removes duplicates, and replaces <c>auth</c> by the caller's
    /// identities.
    /// </summary>
    /// <param name="encoded">The jute vector from the request; well-formed.</param>
    /// <param name="identities">The caller's encoded identities.</param>
    /// <param name="budget">Says how long it may become.</param>
    /// <param name="output">Receives the resolved vector. It must be empty.</param>
    public static CoordErrorCode Resolve(
        ReadOnlySpan<byte> encoded, ReadOnlySpan<byte> identities, EntryBudget budget, JuteWriter output)
    {
        var reader = new JuteReader(encoded);
        int count = reader.ReadCount(MinEntryBytes);
        if (count <= 0)
        {
            return CoordErrorCode.InvalidAcl;
        }

        // Duplicates are removed before `auth` is resolved. What `auth` yields may appear twice.
        HashSet<byte[]>? seen = count > 1 ? new(BytesComparer.Instance) : null;
        int resolved = 0;
        output.WriteInt(0);
        for (int i = 0; i < count; i++)
        {
            int start = reader.Position;
            int permissions = reader.ReadInt();
            ReadOnlySpan<byte> scheme = reader.ReadBuffer(out bool noScheme);
            ReadOnlySpan<byte> id = reader.ReadBuffer(out bool noId);
            if (seen is not null && !seen.Add(encoded[start..reader.Position].ToArray()))
            {
                continue;
            }

            CoordErrorCode code = noScheme ? CoordErrorCode.InvalidAcl
                : scheme.SequenceEqual("auth"u8) ? ExpandAuth(permissions, identities, budget, output, ref resolved)
                : noId ? CoordErrorCode.MarshallingError
                : !IsValid(scheme, id, identities) ? CoordErrorCode.InvalidAcl
                : Append(permissions, scheme, id, budget, output, ref resolved);
            if (code != CoordErrorCode.Ok)
            {
                return code;
            }
        }

        Invariant.Check(!reader.Failed);
        output.PatchInt(0, resolved);
        return CoordErrorCode.Ok;
    }

    private static CoordErrorCode ExpandAuth(
        int permissions, ReadOnlySpan<byte> identities, EntryBudget budget, JuteWriter output, ref int resolved)
    {
        int before = resolved;
        CoordErrorCode code = CoordErrorCode.Ok;
        var reader = new JuteReader(identities);
        for (int left = reader.ReadCount(8); left > 0 && code == CoordErrorCode.Ok; left--)
        {
            ReadOnlySpan<byte> scheme = reader.ReadString();
            ReadOnlySpan<byte> id = reader.ReadString();
            if (!reader.Failed && IsAuthenticated(scheme))
            {
                code = Append(permissions, scheme, id, budget, output, ref resolved);
            }
        }

        return resolved > before ? code : CoordErrorCode.InvalidAcl;
    }

    private static CoordErrorCode Append(
        int permissions, ReadOnlySpan<byte> scheme, ReadOnlySpan<byte> id, EntryBudget budget, JuteWriter output,
        ref int resolved)
    {
        long length = (long)output.Length + MinEntryBytes + scheme.Length + id.Length;
        if (length > budget.Limits.AclBytes || resolved >= budget.Limits.AclEntries)
        {
            budget.Refusal = length > budget.Limits.AclBytes ? WriteRefusals.LongAcl : WriteRefusals.AclEntries;
            return CoordErrorCode.InvalidAcl;
        }

        output.WriteInt(permissions);
        output.WriteBuffer(scheme);
        output.WriteBuffer(id);
        resolved++;
        return CoordErrorCode.Ok;
    }

    /// <summary>
    /// An address proves no identity, so <c>ip</c> does not count for <c>auth</c>. Neither does super.
    /// </summary>
    private static bool IsAuthenticated(ReadOnlySpan<byte> scheme) =>
        !scheme.SequenceEqual("ip"u8) && !scheme.SequenceEqual("super"u8) && !scheme.SequenceEqual(Provider);

    private static bool IsValid(ReadOnlySpan<byte> scheme, ReadOnlySpan<byte> id, ReadOnlySpan<byte> identities)
    {
        if (scheme.SequenceEqual("world"u8))
        {
            return id.SequenceEqual("anyone"u8);
        }

        if (scheme.SequenceEqual("digest"u8))
        {
            // ZooKeeper splits at colons, drops empty parts at the end, and requires two.
            return id.TrimEnd((byte)':').Count((byte)':') == 1;
        }

        return scheme.SequenceEqual("ip"u8)
            ? IpPattern.IsValid(id)
            : scheme.SequenceEqual("sasl"u8) ? IsPrincipal(id)
            : scheme.SequenceEqual("x509"u8) || IsProvided(scheme, identities);
    }

    /// <summary>Any name will do, but a name with a realm must be Kerberos' <c>service/host@REALM</c>.</summary>
    private static bool IsPrincipal(ReadOnlySpan<byte> id)
    {
        int at = id.IndexOf((byte)'@');
        return at < 0 || (id[..at].Count((byte)'/') <= 1 && !id[(at + 1)..].ContainsAny((byte)'/', (byte)'@'));
    }

    private static bool IsProvided(ReadOnlySpan<byte> wanted, ReadOnlySpan<byte> identities)
    {
        var reader = new JuteReader(identities);
        for (int left = reader.ReadCount(8); left > 0; left--)
        {
            ReadOnlySpan<byte> scheme = reader.ReadString();
            ReadOnlySpan<byte> id = reader.ReadString();
            if (!reader.Failed && scheme.SequenceEqual(Provider) && id.SequenceEqual(wanted))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether the super user is among the identities.</summary>
    public static bool IsSuper(ReadOnlySpan<byte> identities)
    {
        var reader = new JuteReader(identities);
        for (int left = reader.ReadCount(8); left > 0; left--)
        {
            ReadOnlySpan<byte> scheme = reader.ReadString();
            reader.ReadString();
            if (!reader.Failed && scheme.SequenceEqual("super"u8))
            {
                return true;
            }
        }

        return false;
    }

    private static byte[] EncodeAnyone(Permissions permissions)
    {
        var writer = new JuteWriter();
        writer.WriteInt(1);
        writer.WriteInt((int)permissions);
        writer.WriteBuffer("world"u8);
        writer.WriteBuffer("anyone"u8);
        return writer.Written.ToArray();
    }
}
