namespace Orleans.Coord.Migration.Import;

/// <summary>The checksum of ZooKeeper's files. The bytes can be added in parts.</summary>
internal struct Adler32()
{
    private const uint Modulus = 65_521;

    // This many bytes cannot overflow the sums.
    private const int Unreduced = 5552;

    private uint _a = 1;
    private uint _b;

    /// <summary>The checksum of all bytes so far.</summary>
    public readonly uint Value => (_b << 16) | _a;

    /// <summary>The checksum of some bytes.</summary>
    public static uint Of(ReadOnlySpan<byte> bytes)
    {
        var sum = new Adler32();
        sum.Add(bytes);
        return sum.Value;
    }

    /// <summary>Adds bytes.</summary>
    public void Add(ReadOnlySpan<byte> bytes)
    {
        uint a = _a;
        uint b = _b;
        while (!bytes.IsEmpty)
        {
            ReadOnlySpan<byte> part = bytes[..Math.Min(Unreduced, bytes.Length)];
            bytes = bytes[part.Length..];
            foreach (byte value in part)
            {
                a += value;
                b += a;
            }

            a %= Modulus;
            b %= Modulus;
        }

        _a = a;
        _b = b;
    }
}
