using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;

namespace Orleans.Coord.Consensus;

/// <summary>
/// Who belongs to the group and who decides (Raft paper, section 6). While <see cref="Outgoing"/> is not empty the
/// configuration is joint: every decision needs a majority of <see cref="Voters"/> and one of <see cref="Outgoing"/>.
/// </summary>
public sealed class QuorumConfig : IEquatable<QuorumConfig>
{
    private const byte Version = 1;

    // The same, and then the tenure of each member, by ascending id. Only written if one is above 0.
    private const byte VersionWithTenures = 2;

    private readonly ReplicaId[] _voters;
    private readonly ReplicaId[] _outgoing;
    private readonly ReplicaId[] _learners;

    // Indexed by id; empty if all are 0.
    private readonly ushort[] _tenures;

    private QuorumConfig(ReplicaId[] voters, ReplicaId[] outgoing, ReplicaId[] learners, ushort[]? tenures = null)
    {
        _tenures = tenures ?? [];
        _voters = voters;
        _outgoing = outgoing;
        _learners = learners;
    }

    /// <summary>No members. A new member starts with this, until a leader contacts it.</summary>
    public static QuorumConfig Empty { get; } = new([], [], []);

    /// <summary>The voters, in ascending order; in a joint configuration the new ones.</summary>
    public ReadOnlySpan<ReplicaId> Voters => _voters;

    /// <summary>The old voters of a joint configuration, in ascending order; empty otherwise.</summary>
    public ReadOnlySpan<ReplicaId> Outgoing => _outgoing;

    /// <summary>
    /// Members that receive the log but do not vote. In a joint configuration, one may still be an outgoing voter.
    /// </summary>
    public ReadOnlySpan<ReplicaId> Learners => _learners;

    /// <summary>Whether two sets of voters must agree.</summary>
    public bool IsJoint => _outgoing.Length > 0;

    private IEnumerable<ReplicaId> All => _voters.Union(_outgoing).Union(_learners).Order();

    /// <summary>A configuration that is not joint.</summary>
    public static QuorumConfig Create(ReadOnlySpan<ReplicaId> voters, ReadOnlySpan<ReplicaId> learners = default)
    {
        var config = new QuorumConfig(Sorted(voters), [], Sorted(learners));
        Invariant.Check(config.IsWellFormed());
        return config;
    }

    /// <summary>Whether the member votes, under the new or the old voters.</summary>
    public bool IsVoter(ReplicaId id) => Has(_voters, id) || Has(_outgoing, id);

    /// <summary>Whether the member belongs to the group, in any role.</summary>
    public bool Contains(ReplicaId id) => IsVoter(id) || Has(_learners, id);

    /// <summary>Which holder of an id is meant, counted from 0. Another holder of that id is no member.</summary>
    internal ushort TenureOf(ReplicaId id) => _tenures.Length == 0 ? (ushort)0 : _tenures[id.Value];

    /// <summary>The same ids, in these tenures.</summary>
    internal QuorumConfig WithTenures(Func<ReplicaId, ushort> tenureOf)
    {
        ushort[] tenures = new ushort[byte.MaxValue + 1];
        foreach (ReplicaId id in All)
        {
            tenures[id.Value] = tenureOf(id);
        }

        return new QuorumConfig(_voters, _outgoing, _learners, tenures.Any(static one => one > 0) ? tenures : null);
    }

    /// <summary>Whether <paramref name="id"/> alone decides.</summary>
    public bool IsSoleVoter(ReplicaId id) => _voters.Length == 1 && _voters[0] == id && !IsJoint;

    /// <summary>
    /// Whether the same voters decide in both configurations, so that one can follow the other directly.
    /// </summary>
    internal bool HasSameVoters(QuorumConfig other) =>
        Voters.SequenceEqual(other.Voters) && Outgoing.SequenceEqual(other.Outgoing);

    /// <summary>The joint configuration on the way from this one to <paramref name="target"/>.</summary>
    internal QuorumConfig EnterJoint(QuorumConfig target)
    {
        Invariant.Check(!IsJoint && !target.IsJoint);
        Invariant.Check(target._voters.Length > 0);
        return new QuorumConfig(target._voters, _voters, target._learners)
            .WithTenures(id => target.Contains(id) ? target.TenureOf(id) : TenureOf(id));
    }

    /// <summary>The configuration that ends a joint one.</summary>
    internal QuorumConfig LeaveJoint()
    {
        Invariant.Check(IsJoint);
        Invariant.Check(_voters.Length > 0);
        return new QuorumConfig(_voters, [], _learners).WithTenures(TenureOf);
    }

    /// <summary>The highest value that a quorum has reached; in a joint configuration a quorum of each set.</summary>
    /// <param name="valueOf">The value of each member, indexed by its id.</param>
    internal long AgreedValue(ReadOnlySpan<long> valueOf)
    {
        Invariant.Check(_voters.Length > 0);
        Invariant.Check(valueOf.Length > byte.MaxValue);
        long incoming = MajorityValue(_voters, valueOf);
        return IsJoint ? Math.Min(incoming, MajorityValue(_outgoing, valueOf)) : incoming;
    }

    /// <summary>The bytes that <see cref="TryDecode"/> reads.</summary>
    public byte[] Encode()
    {
        ReplicaId[] named = _tenures.Length == 0 ? [] : [.. All];
        var bytes = new byte[4 + _voters.Length + _outgoing.Length + _learners.Length + (2 * named.Length)];
        bytes[0] = named.Length == 0 ? Version : VersionWithTenures;
        int at = 1;
        foreach (ReplicaId[] part in (ReadOnlySpan<ReplicaId[]>)[_voters, _outgoing, _learners])
        {
            bytes[at++] = (byte)part.Length;
            foreach (ReplicaId id in part)
            {
                bytes[at++] = id.Value;
            }
        }

        for (int i = 0; i < named.Length; i++)
        {
            BinaryPrimitives.WriteUInt16BigEndian(bytes.AsSpan(at + (2 * i)), TenureOf(named[i]));
        }

        return bytes;
    }

    /// <summary>Reads an encoded configuration; false if the bytes are not one.</summary>
    public static bool TryDecode(ReadOnlySpan<byte> bytes, [NotNullWhen(true)] out QuorumConfig? config)
    {
        config = null;
        if (bytes.IsEmpty || bytes[0] is not (Version or VersionWithTenures))
        {
            return false;
        }

        ReadOnlySpan<byte> rest = bytes[1..];
        if (!TryReadPart(ref rest, out ReplicaId[] voters) || !TryReadPart(ref rest, out ReplicaId[] outgoing)
            || !TryReadPart(ref rest, out ReplicaId[] learners))
        {
            return false;
        }

        var read = new QuorumConfig(voters, outgoing, learners);
        ReplicaId[] named = bytes[0] == Version ? [] : [.. read.All];
        if (rest.Length != 2 * named.Length || !read.IsWellFormed())
        {
            return false;
        }

        byte[] tenures = rest.ToArray();
        read = named.Length == 0 ? read : read.WithTenures(
            id => BinaryPrimitives.ReadUInt16BigEndian(tenures.AsSpan(2 * Array.IndexOf(named, id))));
        config = (read._tenures.Length == 0) == (bytes[0] == Version) ? read : null;
        return config is not null;
    }

    /// <summary>Reads a configuration that this code has written. Other bytes break an invariant.</summary>
    public static QuorumConfig Decode(ReadOnlySpan<byte> bytes)
    {
        bool read = TryDecode(bytes, out QuorumConfig? config);
        Invariant.Check(read && config is not null);
        return config;
    }

    /// <inheritdoc/>
    public bool Equals(QuorumConfig? other) =>
        other is not null && HasSameVoters(other) && Learners.SequenceEqual(other.Learners)
        && _tenures.AsSpan().SequenceEqual(other._tenures);

    /// <inheritdoc/>
    public override bool Equals(object? obj) => Equals(obj as QuorumConfig);

    /// <inheritdoc/>
    public override int GetHashCode()
    {
        int hash = _outgoing.Length;
        foreach (ReplicaId id in _voters)
        {
            hash = (hash * 31) + id.Value;
        }

        return hash;
    }

    /// <inheritdoc/>
    public override string ToString() =>
        $"voters {string.Join(',', _voters)} outgoing {string.Join(',', _outgoing)} "
        + $"learners {string.Join(',', _learners)}";

    private static long MajorityValue(ReplicaId[] voters, ReadOnlySpan<long> valueOf)
    {
        Span<long> values = stackalloc long[voters.Length];
        for (int i = 0; i < voters.Length; i++)
        {
            values[i] = valueOf[voters[i].Value];
        }

        values.Sort();
        int majority = (voters.Length / 2) + 1;
        return values[voters.Length - majority];
    }

    private static bool TryReadPart(ref ReadOnlySpan<byte> rest, out ReplicaId[] ids)
    {
        ids = [];
        if (rest.IsEmpty || rest.Length - 1 < rest[0])
        {
            return false;
        }

        ids = new ReplicaId[rest[0]];
        for (int i = 0; i < ids.Length; i++)
        {
            ids[i] = new ReplicaId(rest[i + 1]);
        }

        rest = rest[(ids.Length + 1)..];
        return true;
    }

    private static ReplicaId[] Sorted(ReadOnlySpan<ReplicaId> ids)
    {
        ReplicaId[] sorted = ids.ToArray();
        Array.Sort(sorted);
        return sorted;
    }

    private static bool Has(ReplicaId[] ids, ReplicaId id) => Array.IndexOf(ids, id) >= 0;

    /// <summary>
    /// Ids ascend without repetition, none is "none", and no member is both a new voter and a learner.
    /// </summary>
    private bool IsWellFormed()
    {
        bool overlap = Array.Exists(_learners, id => _voters.AsSpan().BinarySearch(id) >= 0);
        bool joint = IsJoint && _voters.Length == 0;
        return Ascends(_voters) && Ascends(_outgoing) && Ascends(_learners) && !overlap && !joint;
    }

    private static bool Ascends(ReplicaId[] ids)
    {
        ReplicaId previous = ReplicaId.None;
        foreach (ReplicaId id in ids)
        {
            if (id <= previous)
            {
                return false;
            }

            previous = id;
        }

        return true;
    }
}
