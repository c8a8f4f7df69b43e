using System.Buffers.Binary;
using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Runtime.Backup;

/// <summary>
/// The hash of the newest command up to an entry. It shows whether two logs belong to the same group: a command
/// contains its leader's time and its session, so two groups never have the same command at the same index.
/// </summary>
/// <param name="Hash">The hash; 0 if there is no command near the entry.</param>
/// <param name="Time">The command's time.</param>
internal readonly record struct LogMark(uint Hash, DateTimeOffset Time)
{
    // Between commands there are only a new leader's first entry and changes of the members.
    private const int Near = 64;

    /// <summary>The mark at an entry. Call it in the replica's turn.</summary>
    /// <param name="replica">The replica, which has applied the entry.</param>
    /// <param name="last">The entry.</param>
    public static LogMark At(Replica replica, long last)
    {
        var entries = new List<Entry>();
        long first = Math.Max(replica.FirstReadable.Value, last - Near);
        // One at a time, because each may have a megabyte, and all clients wait.
        for (long next = last; next >= first && entries is not [.., { Kind: EntryKind.Command }]; next--)
        {
            replica.ReadApplied(new LogIndex(next), new LogIndex(next), maxBytes: 1, entries);
        }

        Entry command = entries.FindLast(static entry => entry.Kind == EntryKind.Command);
        return Command.TryRead(command.Payload.Span, out Command read)
            ? new LogMark(HashOf(command), TimeOf(read.Time))
            : new LogMark(0, TimeOf(replica.Machine.LastTime));
    }

    /// <summary>The nearest valid time. A forged entry may have any number of milliseconds since 1970.</summary>
    public static DateTimeOffset TimeOf(long ms) =>
        DateTimeOffset.FromUnixTimeMilliseconds(Math.Clamp(ms, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()));

    private static uint HashOf(in Entry entry)
    {
        Span<byte> place = stackalloc byte[2 * sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(place, entry.Index.Value);
        BinaryPrimitives.WriteInt64LittleEndian(place[sizeof(long)..], entry.Term.Value);
        return Crc32C.Compute(Crc32C.Compute(0, place), entry.Payload.Span);
    }
}
