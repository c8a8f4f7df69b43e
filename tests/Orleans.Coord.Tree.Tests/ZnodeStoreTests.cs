namespace Orleans.Coord.Tree.Tests;

/// <summary>A record gives back what was written, in whatever order its fields, name and data change.</summary>
public sealed class ZnodeStoreTests
{
    [Fact]
    public void The_registry_keeps_addresses_of_an_arena_above_16_GiB()
    {
        var registry = new ZnodeRegistry();
        long[] cells = [4, (16L << 30) - 4, 16L << 30, 8, (1L << 40) + 12, 16, 20, 24, (4L << 40) - 4];
        foreach (long cell in cells)
        {
            registry[registry.Take()] = cell;
        }

        Assert.Equal(cells, Enumerable.Range(0, cells.Length).Select(slot => registry[slot]));
        registry[4] = 28;
        Assert.Equal(28, registry[4]);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public void Records_hold_what_a_model_holds(ulong seed)
    {
        var random = new SplitMix64(seed);
        var store = new ZnodeStore(new AclTable());
        var model = new Dictionary<int, (ZnodeFields Fields, byte[] Name, byte[]? Data)>();
        for (int step = 0; step < 20_000; step++)
        {
            int slot = model.Count == 0 ? -1 : model.Keys.ElementAt(random.Below(Math.Min(model.Count, 50)));
            switch (random.Below(model.Count < 400 ? 5 : 8))
            {
                case 0 or 1:
                    (ZnodeFields fields, byte[] name, byte[]? data) = (Fields(random), Bytes(random), Data(random));
                    int taken = store.Add(fields, name, data);
                    Assert.True(model.TryAdd(taken, (fields, name, data)));
                    break;
                case 2 or 3 when slot >= 0:
                    model[slot] = model[slot] with { Fields = Fields(random) };
                    store.Write(slot, model[slot].Fields);
                    break;
                case 4 when slot >= 0:
                    model[slot] = model[slot] with { Fields = Fields(random), Data = Data(random) };
                    store.Write(slot, model[slot].Fields, model[slot].Data);
                    break;
                case > 4:
                    store.Mark(slot, isDead: true);
                    Check(store, slot, model[slot]);
                    Assert.False(store.Has(slot));
                    store.Free(slot);
                    model.Remove(slot);
                    break;
            }

            if (slot >= 0 && model.TryGetValue(slot, out (ZnodeFields Fields, byte[] Name, byte[]? Data) expected))
            {
                Check(store, slot, expected);
            }
        }

        Assert.All(model, one => Check(store, one.Key, one.Value));
    }

    [Fact]
    public void A_plain_znode_takes_its_name_its_data_and_28_bytes()
    {
        const int Many = 100_000;
        var store = new ZnodeStore(new AclTable());
        var fields = new ZnodeFields { Czxid = 1, Mzxid = 1, Pzxid = 1, Ctime = 2, Mtime = 2 };
        for (int i = 0; i < Many; i++)
        {
            store.Add(fields, "0123456789"u8, new byte[100]);
        }

        Assert.InRange(store.Bytes / Many, 138, 142);
    }

    private static void Check(ZnodeStore store, int slot, (ZnodeFields Fields, byte[] Name, byte[]? Data) expected)
    {
        Assert.Equal(expected.Fields, store.FieldsOf(slot));
        Assert.Equal(expected.Name, store.NameOf(slot));
        Assert.True(store.IsNamed(slot, expected.Name));
        Assert.False(store.IsNamed(slot, []));
        Assert.False(store.IsNamed(slot, expected.Name.AsSpan(1)));
        Assert.Equal(expected.Data, store.DataOf(slot).ToArray());
    }

    // Each group of fields is there or not.
    private static ZnodeFields Fields(SplitMix64 random)
    {
        long zxid = random.Below(100);
        bool written = random.Below(2) == 0;
        bool parent = random.Below(2) == 0;
        bool ruled = random.Below(2) == 0;
        return new ZnodeFields
        {
            Table = random.Below(9),
            Kind = (ZnodeKind)random.Below(4),
            Czxid = zxid,
            Ctime = 5,
            Mzxid = written ? random.Below(100) : zxid,
            Mtime = written ? long.MaxValue : 5,
            Version = written ? random.Below(3) - 1 : 0,
            Pzxid = parent ? random.Below(100) : zxid,
            CreatedChildren = parent ? random.Below(3) - 1 : 0,
            Children = parent ? random.Below(3) : 0,
            OwnerOrTtl = ruled ? random.Below(3) - 1 : 0,
            Aversion = ruled ? random.Below(3) - 1 : 0,
            Acl = ruled ? random.Below(3) : 0,
        };
    }

    private static byte[] Bytes(SplitMix64 random)
    {
        int length = random.Below(20) switch { 0 => 300, 1 => 255, 2 => 256, 3 => 70_000, _ => 1 + random.Below(20) };
        byte[] bytes = new byte[length];
        bytes.AsSpan().Fill((byte)random.Next());
        return bytes;
    }

    private static byte[]? Data(SplitMix64 random)
    {
        int nearMost = ZnodeLayout.MaxBodyBytes - random.Below(30);
        return random.Below(8) switch { 0 => null, 1 => [], 2 => new byte[nearMost], _ => Bytes(random) };
    }
}
