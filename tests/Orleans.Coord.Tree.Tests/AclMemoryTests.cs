using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree.Tests;

/// <summary>Short access control lists count for the memory that they really take.</summary>
public sealed class AclMemoryTests
{
    private const int Changes = 50_000;

    [Theory]
    [InlineData("digest")]
    [InlineData("world digest sasl x509 x509 x509 x509 x509")]
    public void A_list_counts_for_about_what_it_allocates(string schemes)
    {
        byte[] encoded = Encode(schemes);
        _ = new AclList(1, encoded);
        long before = GC.GetAllocatedBytesForCurrentThread();
        var list = new AclList(2, [.. encoded]);
        long allocated = GC.GetAllocatedBytesForCurrentThread() - before;
        Assert.InRange(list.Bytes, allocated * 0.8, allocated * 1.3);
    }

    [Fact]
    public void The_history_counts_short_lists_that_only_it_keeps_alive()
    {
        byte[] encoded = Encode("digest sasl x509");
        long kept = Changes - HorizonAfter(zxid => new AclList(zxid, encoded));
        Assert.InRange(kept * new AclList(1, encoded).Bytes, 6 << 20, 9 << 20);
    }

    [Fact]
    public void A_thousand_lists_that_take_turns_do_not_cut_the_history_short()
    {
        AclList[] lists = [.. Enumerable.Range(0, 1000).Select(static id => new AclList(id, Encode("digest")))];
        Assert.Equal(0, HorizonAfter(zxid => lists[zxid % lists.Length]));
    }

    private static long HorizonAfter(Func<int, AclList> listOf)
    {
        var history = new ChangeHistory(since: 0, ChangeLimits.Default);
        for (int zxid = 1; zxid <= Changes; zxid++)
        {
            history.Add(zxid, time: 0, WatchEventType.NodeDataChanged, "/a"u8, listOf(zxid));
        }

        return history.Horizon;
    }

    private static byte[] Encode(string schemes)
    {
        var list = new JuteWriter();
        list.WriteInt(schemes.Split(' ').Length);
        foreach (string scheme in schemes.Split(' '))
        {
            list.WriteInt((int)Permissions.Read);
            list.WriteBuffer(Harness.Bytes(scheme));
            list.WriteBuffer(Harness.Bytes($"{list.Length}"));
        }

        return list.Written.ToArray();
    }
}
