using System.Buffers;

namespace Orleans.Coord.Consensus.Tests;

/// <summary>
/// Whatever bytes come as a message, the codec says no or gives a message. What the judge lets pass harms no member.
/// The corpus is kept in a file, a line of hexadecimal digits for each input.
/// </summary>
public sealed class FuzzTests
{
    private const int Changes = 1000;

    [Fact]
    public void No_bytes_that_pass_the_judge_end_a_member()
    {
        var random = new Random(7);
        foreach (string line in File.ReadLines(Path.Combine(AppContext.BaseDirectory, "Corpus", "messages.txt")))
        {
            byte[] whole = Convert.FromHexString(line);
            RaftNode[] nodes = Nodes();
            for (int i = 0; i < Changes; i++)
            {
                foreach (RaftNode node in nodes)
                {
                    TryStep(node, Change(whole, i == 0 ? 0 : random.Next(4), random));
                }

                if (i % 100 == 99)
                {
                    nodes = Nodes();
                }
            }
        }
    }

    // A leader, a follower, and one that has just begun.
    private static RaftNode[] Nodes()
    {
        Group group = Group.Led(3);
        group.Propose(1);
        return [group[1], group[2], new Group(3)[1]];
    }

    private static byte[] Change(byte[] whole, int changes, Random random)
    {
        byte[] bytes = (byte[])whole.Clone();
        for (; changes > 0; changes--)
        {
            bytes[random.Next(bytes.Length)] = random.Next(3) switch
            {
                0 => 0,
                1 => 0xFF,
                _ => (byte)random.Next(8),
            };
        }

        return bytes;
    }

    private static void TryStep(RaftNode node, byte[] bytes)
    {
        if (!MessageCodec.TryRead(bytes, out Message? message))
        {
            return;
        }

        var again = new ArrayBufferWriter<byte>();
        MessageCodec.Write(message, again);
        Assert.True(MessageCodec.TryRead(again.WrittenMemory, out _));
        bool isRefused = node.WhyUntrue(message) is not null
            || node.Contradicts(message) is not null;
        if (!isRefused)
        {
            node.Step(message);
            node.TakeReady();
        }
    }
}
