using System.Buffers.Text;

namespace Orleans.Coord.Jute;

/// <summary>
/// What the name of a lock's child says about its turn, as kazoo, Curator and this SDK name them. Servers and clients
/// share this rule, so that they agree on who is next.
/// </summary>
/// <param name="IsShared">Whether others of its kind can hold the lock at the same time.</param>
/// <param name="Sequence">The server's number, which overflows.</param>
public readonly record struct ContenderName(bool IsShared, int Sequence)
{
    /// <summary>All that the rule looks at is in the last bytes of a name.</summary>
    public const int MaxBytes = 20;

    /// <summary>This SDK's candidates have it in their names. So tools can tell a standby from a slow lock.</summary>
    public const string ElectionNote = "-candidate";

    private const int Digits = 10;

    /// <summary>Reads a name. Returns false if it is not a contender's.</summary>
    public static bool TryParse(ReadOnlySpan<byte> name, out ContenderName contender)
    {
        // The lowest numbers have a sign before their ten digits.
        return TryParse(name, Digits, out contender)
            || (name.Length > Digits && name[^(Digits + 1)] == '-' && TryParse(name, Digits + 1, out contender));
    }

    /// <summary>Whether it came earlier. This is right while the two are less than 2^31 creates apart.</summary>
    public bool IsBefore(ContenderName other) => unchecked(Sequence - other.Sequence) < 0;

    /// <summary>Whether it cannot have the lock while the other one is there.</summary>
    public bool WaitsFor(ContenderName other) => other.IsBefore(this) && !(IsShared && other.IsShared);

    private static bool TryParse(ReadOnlySpan<byte> name, int length, out ContenderName contender)
    {
        contender = default;
        if (name.Length <= length)
        {
            return false;
        }

        ReadOnlySpan<byte> marker = name[..^length];
        bool isShared = marker.EndsWith("__rlock__"u8) || marker.EndsWith("__READ__"u8);
        bool isContender = isShared || marker.EndsWith("__lock__"u8) || marker.EndsWith("lock-"u8)
            || marker.EndsWith("__WRIT__"u8);
        if (!isContender || !Utf8Parser.TryParse(name[^length..], out int sequence, out int read) || read != length)
        {
            return false;
        }

        contender = new(isShared, sequence);
        return true;
    }
}
