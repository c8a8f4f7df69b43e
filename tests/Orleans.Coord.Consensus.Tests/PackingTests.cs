using System.Buffers;

namespace Orleans.Coord.Consensus.Tests;

/// <summary>Packed entries come back as they went, and no bytes do harm.</summary>
public sealed class PackingTests
{
    [Fact]
    public void Entries_of_any_length_and_likeness_come_back()
    {
        var random = new Random(1);
        for (int round = 0; round < 500; round++)
        {
            Append sent = Sample(random);
            AssertSame(sent, Read(Write(sent)));
        }
    }

    [Fact]
    public void The_format_stays_as_it_is_in_files()
    {
        byte[] bytes = Write(AppendOf([[0, 0, 0, 0, 1, 2, 3, 4, 5], [6, 0, 0, 0, 1, 2, 3, 4, 5]]));
        const string First = "C1" + "0100000000000000" + "09000000" + "02000000" + "01020304" + "05";
        const string Second = "01" + "01000000" + "06000000" + "05";
        Assert.EndsWith(First + Second, Convert.ToHexString(bytes), StringComparison.Ordinal);
    }

    [Fact]
    public void A_large_payload_is_not_copied()
    {
        byte[] bytes = Write(AppendOf([new byte[10_000], new byte[10_000]]));
        Assert.All(Read(bytes).Entries.ToArray(), entry => Assert.True(entry.Payload.Span.Overlaps(bytes)));
    }

    [Fact]
    public void A_short_message_cannot_stand_for_more_than_a_batch()
    {
        const int Count = 150_000;
        byte[] bytes = Write(AppendOf(Enumerable.Repeat(new byte[128], Count)));
        long before = GC.GetAllocatedBytesForCurrentThread();
        Assert.False(MessageCodec.TryRead(bytes, out _));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, Count * 64);
    }

    [Fact]
    public void Cut_bytes_are_refused_and_changed_ones_throw_nothing()
    {
        var random = new Random(2);
        int accepted = 0;
        for (int round = 0; round < 5000; round++)
        {
            byte[] bytes = Write(Sample(random));
            Assert.False(MessageCodec.TryRead(bytes.AsMemory(0, random.Next(bytes.Length)), out _));
            bytes[random.Next(Math.Min(bytes.Length, 200))] = (byte)random.Next();
            accepted += MessageCodec.TryRead(bytes, out _) ? 1 : 0;
        }

        Assert.InRange(accepted, 500, 4500);
    }

    /// <summary>Compares all fields. Entries can be packed in several ways, so the bytes may differ.</summary>
    internal static void AssertSame(Append expected, Append actual)
    {
        Assert.Equal(expected with { Entries = default }, actual with { Entries = default });
        Assert.Equal(FieldsOf(expected), FieldsOf(actual));

        static IEnumerable<(LogIndex, Term, EntryKind, string)> FieldsOf(Append message) => message.Entries.ToArray()
            .Select(static entry => (entry.Index, entry.Term, entry.Kind, Convert.ToHexString(entry.Payload.Span)));
    }

    private static byte[] Write(Message message)
    {
        var output = new ArrayBufferWriter<byte>();
        MessageCodec.Write(message, output);
        return output.WrittenSpan.ToArray();
    }

    private static Append Read(byte[] bytes)
    {
        Assert.True(MessageCodec.TryRead(bytes, out Message? message));
        return (Append)message;
    }

    private static Append Sample(Random random)
    {
        byte[] common = new byte[3000];
        random.NextBytes(common);
        int length = 0;
        return AppendOf(Enumerable.Range(0, random.Next(20)).Select(_ =>
        {
            common[random.Next(140)]++;
            length = random.Next(3) == 0 ? length : random.Next(random.Next(8) == 0 ? common.Length : 140);
            return common[..length];
        }));
    }

    private static Append AppendOf(IEnumerable<byte[]> payloads) => new(
        new ReplicaId(1), new ReplicaId(2), new Term(int.MaxValue), default, default, default,
        payloads.Select((bytes, i) => new Entry(new(i + 1), new(1 + (i / 7)), EntryKind.Command, bytes)).ToArray());
}
