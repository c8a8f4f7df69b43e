using Orleans.Coord.Gateway;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Runtime.Figures;

/// <summary>
/// The form in which members send each other measured elections: seven numbers of eight bytes for each.
/// </summary>
internal static class ElectionNote
{
    private const int Bytes = 7 * sizeof(long);
    private const long Unknown = -1;
    private const long MaxMicroseconds = 366L * 86_400 * 1_000_000;

    /// <summary>Writes elections.</summary>
    public static byte[] Write(IReadOnlyCollection<ElectionReport> elections)
    {
        var note = new JuteWriter(elections.Count * Bytes);
        foreach (ElectionReport one in elections)
        {
            note.WriteLong(one.At.ToUnixTimeMilliseconds());
            note.WriteLong(one.Term);
            note.WriteLong(one.Leader);
            note.WriteLong(one.Before);
            note.WriteLong(Of(one.LeaderElection));
            note.WriteLong(Of(one.Propagation));
            note.WriteLong(Of(one.Commit));
        }

        return note.Written.ToArray();
    }

    /// <summary>Reads elections; null if a value is impossible.</summary>
    public static IReadOnlyList<ElectionReport>? Read(ReadOnlySpan<byte> note)
    {
        List<ElectionReport> elections = [];
        for (var reader = new JuteReader(note); !reader.Rest.IsEmpty;)
        {
            (long atMs, long term) = (reader.ReadLong(), reader.ReadLong());
            (long leader, long before) = (reader.ReadLong(), reader.ReadLong());
            long[] spans = [reader.ReadLong(), reader.ReadLong(), reader.ReadLong()];
            bool isTime = atMs >= 0 && atMs <= DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();
            bool isElection = term > 0 && leader is > 0 and <= byte.MaxValue && before is >= 0 and <= byte.MaxValue;
            if (reader.Failed || !isTime || !isElection
                || spans.AsSpan().ContainsAnyExceptInRange(Unknown, MaxMicroseconds))
            {
                return null;
            }

            elections.Add(new(DateTimeOffset.FromUnixTimeMilliseconds(atMs), term, leader, before, IsOwn: false)
            {
                LeaderElection = Span(spans[0]), Propagation = Span(spans[1]), Commit = Span(spans[2]),
            });
        }

        return elections;
    }

    private static long Of(TimeSpan? span) => span is { } known ? (long)known.TotalMicroseconds : Unknown;

    private static TimeSpan? Span(long microseconds) =>
        microseconds == Unknown ? null : TimeSpan.FromMicroseconds(microseconds);
}
