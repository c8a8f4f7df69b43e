using System.Buffers.Binary;
using Orleans.Coord.Gateway;

namespace Orleans.Coord.Runtime.Figures;

/// <summary>
/// The form in which members send each other measured elections: seven numbers of eight bytes for each.
/// </summary>
internal static class ElectionNote
{
    private const int Numbers = 7;
    private const int Bytes = Numbers * sizeof(long);
    private const long Unknown = -1;
    private const long MaxMicroseconds = 366L * 86_400 * 1_000_000;

    /// <summary>Writes elections.</summary>
    public static byte[] Write(IReadOnlyCollection<ElectionReport> elections)
    {
        byte[] note = new byte[elections.Count * Bytes];
        Span<byte> rest = note;
        foreach (ElectionReport one in elections)
        {
            foreach (long number in (ReadOnlySpan<long>)
                [
                    one.At.ToUnixTimeMilliseconds(), one.Term, one.Leader, one.Before, Of(one.LeaderElection),
                    Of(one.Propagation), Of(one.Commit),
                ])
            {
                BinaryPrimitives.WriteInt64BigEndian(rest, number);
                rest = rest[sizeof(long)..];
            }
        }

        return note;
    }

    /// <summary>Reads elections; null if a value is impossible.</summary>
    public static IReadOnlyList<ElectionReport>? Read(ReadOnlySpan<byte> note)
    {
        if (note.Length % Bytes != 0)
        {
            return null;
        }

        var elections = new List<ElectionReport>(note.Length / Bytes);
        Span<long> numbers = stackalloc long[Numbers];
        for (; !note.IsEmpty; note = note[Bytes..])
        {
            for (int i = 0; i < Numbers; i++)
            {
                numbers[i] = BinaryPrimitives.ReadInt64BigEndian(note[(i * sizeof(long))..]);
            }

            if (ReadOne(numbers) is not { } election)
            {
                return null;
            }

            elections.Add(election);
        }

        return elections;
    }

    private static ElectionReport? ReadOne(ReadOnlySpan<long> numbers)
    {
        bool isTime = numbers[0] >= 0 && numbers[0] <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
        bool isElection = numbers[1] > 0 && numbers[2] is > 0 and <= byte.MaxValue
            && numbers[3] is >= 0 and <= byte.MaxValue;
        foreach (long span in numbers[4..])
        {
            isElection &= span is >= Unknown and <= MaxMicroseconds;
        }

        return !isTime || !isElection ? null : new ElectionReport(
            DateTimeOffset.FromUnixTimeMilliseconds(numbers[0]), numbers[1], numbers[2], numbers[3], IsOwn: false)
        {
            LeaderElection = Span(numbers[4]), Propagation = Span(numbers[5]), Commit = Span(numbers[6]),
        };
    }

    private static long Of(TimeSpan? span) => span is { } known ? (long)known.TotalMicroseconds : Unknown;

    private static TimeSpan? Span(long microseconds) =>
        microseconds == Unknown ? null : TimeSpan.FromMicroseconds(microseconds);
}
