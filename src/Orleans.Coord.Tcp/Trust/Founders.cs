using System.Numerics;

namespace Orleans.Coord.Tcp;

/// <summary>The ids of the voters that an ensemble began with. Empty for a member that joined later.</summary>
/// <param name="Bits">One bit for each id.</param>
internal readonly record struct Founders(BigInteger Bits)
{
    /// <summary>Bytes of the set.</summary>
    public const int Bytes = 256 / 8;

    /// <summary>Whether the set is empty.</summary>
    public bool IsEmpty => Bits.IsZero;

    /// <summary>Makes the set.</summary>
    public static Founders Of(IEnumerable<ReplicaId> ids) =>
        new(ids.Aggregate(BigInteger.Zero, static (bits, id) => bits | (BigInteger.One << id.Value)));

    /// <summary>Reads what <see cref="Write"/> wrote.</summary>
    public static Founders Read(ReadOnlySpan<byte> bytes) => new(new BigInteger(bytes[..Bytes], isUnsigned: true));

    /// <summary>Writes the set into <see cref="Bytes"/> bytes that are zero, the lowest id first.</summary>
    public void Write(Span<byte> bytes) => Invariant.Check(Bits.TryWriteBytes(bytes[..Bytes], out _, isUnsigned: true));

    /// <summary>The ids, separated by commas.</summary>
    public override string ToString()
    {
        BigInteger bits = Bits;
        return string.Join(',', Enumerable.Range(0, 256).Where(id => !(bits >> id).IsEven));
    }
}
