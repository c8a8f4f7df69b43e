using System.Text;

namespace Orleans.Coord.Tree.Tests;

/// <summary>A table of children is right whatever the names are, and no choice of names makes it slow.</summary>
public sealed class ChildTableTests
{
    private const int Crowd = 2_000;

    private readonly ZnodeStore _store = new(new AclTable());

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_table_holds_what_a_dictionary_holds(bool crowded)
    {
        ChildTable table = NewTable();
        byte[][] names = crowded ? CrowdedNames(table.PathHash) : [.. Enumerable.Range(0, Crowd).Select(i => Name(i))];
        var model = new Dictionary<string, int>();
        var random = new SplitMix64(7);
        for (int step = 0; step < 20_000; step++)
        {
            byte[] name = names[(int)(random.Next() % Crowd)];
            string key = Encoding.UTF8.GetString(name);
            // First it grows, then it shrinks to nothing.
            bool adds = random.Next() % 10 < (step < 10_000 ? 7UL : 2UL);
            int found = table.Find(name);
            Assert.Equal(model.GetValueOrDefault(key, -1), found);
            if (found < 0 && adds)
            {
                int child = NewChild(name);
                model.Add(key, child);
                table.Add(child);
            }
            else if (found >= 0 && !adds)
            {
                model.Remove(key);
                table.Remove(found);
            }

            Assert.Equal(model.Count, table.Count);
        }

        Assert.Equal(
            model.Keys.Order(StringComparer.Ordinal),
            Listed(table).Select(Encoding.UTF8.GetString).Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Names_that_want_one_bucket_overflow_and_the_others_do_not()
    {
        ChildTable table = NewTable();
        const int Others = 50_000;
        byte[][] names = [.. CrowdedNames(table.PathHash), .. Enumerable.Range(0, Others).Select(Other)];
        foreach (byte[] name in names)
        {
            table.Add(NewChild(name));
        }

        ChildBucket ordered = Assert.Single(Buckets(table), bucket => bucket.Overflowed > 0);
        Assert.InRange(ordered.Held, Crowd, Crowd + (Others / 4));
        Assert.All(names, name => Assert.Equal(name, _store.NameOf(table.Find(name))));
        Assert.Equal(-1, table.Find("none"u8));
        Assert.Equal(names.Length, Listed(table).Length);

        static byte[] Other(int number) => Encoding.ASCII.GetBytes($"other-{number}");
    }

    [Fact]
    public void A_few_names_whose_hashes_end_alike_overflow_and_the_table_still_grows()
    {
        ChildTable table = NewTable();
        IEnumerable<byte[]> names = Enumerable.Range(0, int.MaxValue).Select(Name);
        byte[][] alike = [.. names.Where(name => (ushort)table.Names.HashOf(name) == 7).Take(8)];
        foreach (byte[] name in alike)
        {
            table.Add(NewChild(name));
        }

        Assert.Equal(2, table.Overflowed);
        byte[][] others = [.. Enumerable.Range(0, 5_000).Select(i => Encoding.ASCII.GetBytes($"other-{i}"))];
        foreach (byte[] name in others)
        {
            table.Add(NewChild(name));
        }

        Assert.All(Buckets(table), bucket => Assert.InRange(bucket.Held, 0, ChildBucket.MaxCount));
        Assert.All(alike.Concat(others), name => Assert.Equal(name, _store.NameOf(table.Find(name))));
    }

    [Fact]
    public void Children_that_come_and_go_do_not_copy_a_large_overflow()
    {
        ChildNames names = NewTable().Names;
        var bucket = new ChildBucket();
        int[] slots = [.. Enumerable.Range(0, 20_000).Select(Name).Select(NewChild)];
        Array.ForEach(slots, slot => bucket.Put(slot, (ulong)slot, names));
        int[] hashed = slots[..ChildBucket.MaxCount];

        long before = GC.GetAllocatedBytesForCurrentThread();
        Array.ForEach(hashed, slot => bucket.Take(slot, (ulong)slot));
        Array.ForEach(hashed, slot => bucket.Put(slot, (ulong)slot, names));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, slots.Length);
    }

    [Fact]
    public void However_many_children_there_are_no_step_moves_more_than_a_bucket()
    {
        const int Many = 1_000_000;
        ChildTable table = NewTable();
        for (int i = 0; i < Many; i++)
        {
            table.Add(NewChild(Name(i)));
        }

        Assert.All(Buckets(table), bucket => Assert.InRange(bucket.Held, 0, ChildBucket.MaxCount));
        Assert.DoesNotContain(Buckets(table), bucket => bucket.Overflowed > 0);
        Assert.InRange(table.PlaceCount(), Many, 4 * Many);
    }

    [Fact]
    public void Lists_that_began_at_different_times_each_have_the_children_of_their_beginning()
    {
        var tree = new ZnodeTree();
        Znode parent = tree.Root.FindChild("zookeeper"u8)!.Value;
        var random = new SplitMix64(5);
        var running = new Queue<(ListedChildren List, List<string> Then)>();
        for (int write = 1; write < 3000; write++)
        {
            byte[] name = Name((int)(random.Next() % 40));
            if (parent.FindChild(name) is { } child)
            {
                tree.Delete(child, new Change(write, 0));
            }
            else
            {
                byte[] data = BitConverter.GetBytes(write);
                tree.Create(parent, name, data, tree.Acls.Open, ZnodeKind.Persistent, 0, new Change(write, 0));
            }

            tree.EndEntry();
            if (write % 7 == 0)
            {
                var list = new ListedChildren();
                List<string> then = [];
                foreach (Znode now in parent.Children)
                {
                    then.Add(Text(now.Name, now.Data));
                }

                list.Begin(parent);
                list.Keep();
                running.Enqueue((list, then));
            }

            if (running.Count == 20)
            {
                (ListedChildren list, List<string> then) = running.Dequeue();
                List<string> listed = [];
                while (list.Next() is >= 0 and int slot)
                {
                    listed.Add(Text(list[slot].Name, list[slot].Data));
                }

                list.End();
                Assert.Equal(then, listed);
            }
        }
    }

    [Fact]
    public void A_deletion_costs_the_same_however_many_lists_are_being_read()
    {
        long one = BytesForDeletions(lists: 1);
        Assert.InRange(BytesForDeletions(lists: 200), 1, 2 * one);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_list_has_the_children_of_its_beginning_whatever_comes_and_goes(bool crowded)
    {
        var tree = new ZnodeTree();
        Znode parent = tree.Root.FindChild("zookeeper"u8)!.Value;
        byte[][] names = crowded ? CrowdedNames(parent.PathHash) : [.. Enumerable.Range(0, Crowd).Select(Name)];
        var random = new SplitMix64(11);
        var list = new ListedChildren();
        int writes = 0;
        for (int round = 0; round < 60; round++)
        {
            Change(names.Length);
            List<string> then = [];
            foreach (Znode child in parent.Children)
            {
                then.Add(Text(child.Name, child.Data));
            }

            list.Begin(parent);
            list.Keep();
            var slots = new List<int>();
            while (list.Next() is >= 0 and int slot)
            {
                slots.Add(slot);
                Change(round % 7);
            }

            // Other znodes have some of the slots now.
            Assert.Equal(then, slots.ConvertAll(slot => Text(list[slot].Name, list[slot].Data)));
            // Its copy is not the table.
            foreach (Znode child in parent.Children)
            {
                Assert.Equal(child, parent.FindChild(child.Name));
            }
        }

        void Change(int times)
        {
            for (; times > 0; times--)
            {
                byte[] name = names[(int)(random.Next() % Crowd)];
                var now = new Change(++writes, 0);
                if (parent.FindChild(name) is { } child)
                {
                    tree.Delete(child, now);
                }
                else
                {
                    byte[] data = BitConverter.GetBytes(writes);
                    tree.Create(parent, name, data, tree.Acls.Open, ZnodeKind.Persistent, 0, now);
                }

                tree.EndEntry();
            }
        }
    }

    [Fact]
    public void A_table_made_with_room_for_many_has_them_as_one_that_grew()
    {
        const int Many = 100_000;
        ChildTable table = NewTable();
        table.Reserve(Many);
        int places = table.Places;
        for (int i = 0; i < Many; i++)
        {
            table.Add(NewChild(Name(i)));
        }

        Assert.Equal(places, table.Places);
        Assert.Equal(Many, Listed(table).Length);
        for (int i = 10; i < Many; i++)
        {
            table.Remove(table.Find(Name(i)));
        }

        Assert.Equal(10, Listed(table).Length);
        Assert.InRange(table.Places, 1, 10);
    }

    [Fact]
    public void A_table_moves_long_names_without_reading_or_copying_them()
    {
        const int NameBytes = 16_000;
        ChildTable table = NewTable();
        table.HasLongNames = true;
        byte[][] names =
            [.. Enumerable.Range(0, 600).Select(i => Encoding.ASCII.GetBytes($"{i}".PadLeft(NameBytes, 'n')))];
        int[] slots = [.. names.Select(NewChild)];
        long before = GC.GetAllocatedBytesForCurrentThread();

        // All want one bucket. No name has such a hash, so a table that hashed one again would lose it.
        static ulong HashOf(int slot) => (ulong)slot + 1;
        foreach (int slot in slots)
        {
            table.Add(slot, HashOf(slot));
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, names.Length * NameBytes / 10);
        Assert.Contains(Buckets(table), bucket => bucket.Overflowed > 0);
        foreach (int slot in slots)
        {
            _store.Write(slot, default, "changed"u8.ToArray());
        }

        for (int i = 0; i < slots.Length; i++)
        {
            Assert.Equal(slots[i], table.BucketOf(HashOf(slots[i])).Look(names[i], HashOf(slots[i]), table.Names));
            table.Remove(slots[i]);
        }
    }

    [Fact]
    public void An_entry_splits_only_so_many_full_buckets_and_later_ones_do_the_rest()
    {
        ChildTable[] tables = Tables(count: 1_000, children: ChildBucket.MaxCount);
        for (int entry = 0; entry < 2; entry++)
        {
            BeginEntry();
            byte[] name = Name(ChildBucket.MaxCount + entry);
            Array.ForEach(tables, table => table.Add(NewChild(name)));
            Assert.InRange(_store.Moved, 1, ZnodeStore.MaxMoved + ChildBucket.MaxCount);
            Assert.Equal(entry == 0, tables.Any(table => table.Overflowed > 0));
            Assert.All(tables, table => Assert.Equal(name, _store.NameOf(table.Find(name))));
            Assert.All(tables, table => Assert.Equal(table.Count, Listed(table).Length));
        }
    }

    [Fact]
    public void An_entry_shrinks_only_so_many_tables_and_later_ones_do_the_rest()
    {
        const int Places = 1024;
        ChildTable[] tables = Tables(count: 150, children: Places, room: Places * 100);
        for (int entry = 0; entry < 2; entry++)
        {
            BeginEntry();
            Array.ForEach(tables, table => table.Remove(table.Find(Name(entry))));
            Assert.InRange(_store.Moved, 1, ZnodeStore.MaxMoved + Places);
            Assert.Equal(entry == 0, tables.Any(table => table.Places == Places));
        }
    }

    [Fact]
    public void A_row_of_entries_shrinks_only_so_many_tables_but_still_splits_ordinary_ones()
    {
        const int Places = 1024;
        ChildTable[] tables = Tables(count: 600, children: Places, room: Places * 100);
        ChildTable ordinary = Tables(count: 1, children: ChildBucket.MaxCount)[0];
        foreach (ChildTable table in tables)
        {
            BeginEntry();
            table.Remove(table.Find(Name(0)));
        }

        Assert.InRange(tables.Count(table => table.Places == Places), 100, 200);
        Assert.False(_store.MayMoveMany);
        ordinary.Add(NewChild(Name(ChildBucket.MaxCount)));
        Assert.Equal(2, ordinary.Places);
        ChildTable emptied = _store.Untidy.First();
        Array.ForEach(Listed(emptied), name => emptied.Remove(emptied.Find(name)));
        Assert.DoesNotContain(emptied, _store.Untidy);
        for (int entry = 0; entry < 2_000; entry++)
        {
            BeginEntry();
        }

        Assert.DoesNotContain(tables, table => table.Places == Places);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(ZnodeStore.MaxMovedInRow, false)]
    public void A_bucket_with_a_large_overflow_is_not_split_after_many_others(int movedInRow, bool isSplit)
    {
        BeginEntry();
        _store.Moved = ZnodeStore.MaxMoved;
        ChildTable table = Tables(count: 1, children: 1000)[0];
        BeginEntry();
        _store.MovedInRow = movedInRow;
        table.Add(NewChild(Name(1000)));
        Assert.Equal((isSplit, isSplit), (table.Places > 1, _store.MovedInRow > movedInRow));
    }

    [Fact]
    public void A_huge_table_shrinks_only_once_few_children_have_to_move()
    {
        ChildTable table = Tables(count: 1, children: 25_002, room: 4_000_000)[0];
        BeginEntry();
        table.Remove(table.Find(Name(0)));
        Assert.Equal((32_768, 0), (table.Places, _store.Moved));
        table.Remove(table.Find(Name(1)));
        Assert.Equal(256, table.Places);
    }

    [Fact]
    public void A_table_that_an_entry_had_no_time_for_shrinks_even_if_nobody_touches_it_again()
    {
        ChildTable table = Tables(count: 1, children: 2, room: 100_000)[0];
        BeginEntry();
        _store.Moved = ZnodeStore.MaxMoved;
        table.Remove(table.Find(Name(0)));
        Assert.Equal(1024, table.Places);
        BeginEntry();
        Assert.Equal(1, table.Places);
        Assert.NotEqual(-1, table.Find(Name(1)));
    }

    [Fact]
    public void Names_with_the_same_hash_are_told_apart()
    {
        var places = new PlacesByName(NewTable().Names);
        int[] slots = [.. Enumerable.Range(0, 3).Select(i => NewChild(Name(i)))];
        Array.ForEach(slots, slot => places.Add(slot, hash: 7));
        Assert.Equal([0, 1, 2], Enumerable.Range(0, 3).Select(i => places.Find(Name(i), hash: 7)));
        places.Remove(slots[0], hash: 7);
        Assert.Equal([-1, 1, 0, -1], Enumerable.Range(0, 4).Select(i => places.Find(Name(i), hash: 7)));
    }

    [Fact]
    public void A_table_that_a_deletion_copies_for_a_list_counts_as_work()
    {
        var tree = new ZnodeTree();
        Znode parent = Folder(tree, children: 100);
        var list = new ListedChildren();
        list.Begin(parent);
        list.Keep();
        tree.Delete(parent.FindChild(Name(0))!.Value, new Change(2, 0));
        tree.Delete(parent.FindChild(Name(1))!.Value, new Change(2, 0));
        Assert.Equal(parent.ChildTable!.PlaceCount() * sizeof(int), tree.CopiedBytes);
    }

    [Fact]
    public void Deleted_children_leave_no_memory_behind_once_their_lists_have_ended()
    {
        const int Children = 5_000;
        var tree = new ZnodeTree();
        Znode parent = Folder(tree, Children + 1);
        var list = new ListedChildren();
        list.Begin(parent);
        list.Keep();
        DepartedChildren departed = parent.ChildTable!.Departed!;
        for (int i = 0; i < Children; i++)
        {
            tree.Delete(parent.FindChild(Name(i))!.Value, new Change(2, 0));
        }

        tree.EndEntry();
        Assert.InRange(departed.Capacity, 2 * Children, int.MaxValue);
        list.End();
        Assert.Null(parent.ChildTable!.Departed);
    }

    [Fact]
    public void A_small_folder_counts_for_its_table_and_keeps_no_room_for_children_that_are_gone()
    {
        var tree = new ZnodeTree();
        Znode parent = Folder(tree, 1).FindChild(Name(0))!.Value;
        for (int i = 0; i < 25; i++)
        {
            tree.Create(parent, Name(i), null, tree.Acls.Open, ZnodeKind.Persistent, 0, new Change(1, 0));
        }

        for (int i = 1; i < 25; i++)
        {
            tree.Delete(parent.FindChild(Name(i))!.Value, new Change(2, 0));
        }

        tree.EndEntry();
        Assert.InRange(parent.ChildTable!.PlaceCount(), 1, 8);
        long before = tree.MemoryBytes;
        tree.Delete(parent.FindChild(Name(0))!.Value, new Change(3, 0));
        tree.EndEntry();
        Assert.Equal(2, (before - tree.MemoryBytes) / ZnodeTree.BytesPerZnode);
    }

    [Fact]
    public void The_end_of_a_list_releases_only_so_many_deleted_children_and_that_of_the_last_list_all()
    {
        const int Children = 10_000;
        var tree = new ZnodeTree();
        Znode parent = Folder(tree, Children + 1);
        (ListedChildren first, ListedChildren second) = (new(), new());
        first.Begin(parent);
        first.Keep();
        for (int i = 0; i < Children; i++)
        {
            tree.Delete(parent.FindChild(Name(i))!.Value, new Change(2, 0));
        }

        tree.EndEntry();
        second.Begin(parent);
        second.Keep();
        long kept = parent.Store.Departures.Bytes;
        first.End();
        Assert.InRange(parent.Store.Departures.Bytes, kept / 2, kept * 2 / 3);

        // The newer list is not to blame for the rest.
        Assert.Null(parent.Store.Departures.Shed(mostBytes: 0, nowMs: 0));
        Assert.InRange(parent.Store.Departures.Bytes, 1, kept / 3);
        second.End();
        Assert.Equal(0, parent.Store.Departures.Bytes);
    }

    private static Znode Folder(ZnodeTree tree, int children)
    {
        Znode parent = tree.Root.FindChild("zookeeper"u8)!.Value;
        for (int i = 0; i < children; i++)
        {
            tree.Create(parent, Name(i), null, tree.Acls.Open, ZnodeKind.Persistent, 0, new Change(1, 0));
        }

        tree.EndEntry();
        return parent;
    }

    private static long BytesForDeletions(int lists)
    {
        var tree = new ZnodeTree();
        Znode parent = Folder(tree, children: 1000);
        for (int i = 0; i < lists; i++)
        {
            var list = new ListedChildren();
            list.Begin(parent);
            list.Keep();
        }

        long before = GC.GetAllocatedBytesForCurrentThread();
        for (int i = 0; i < 1000; i++)
        {
            tree.Delete(parent.FindChild(Name(i))!.Value, new Change(2, 0));
        }

        tree.EndEntry();
        return GC.GetAllocatedBytesForCurrentThread() - before;
    }

    [Fact]
    public void A_path_does_not_lead_through_a_child_that_has_left()
    {
        ChildTable table = NewTable();
        (int first, int second) = (NewChild(Name(1)), NewChild(Name(2)));
        table.Add(first);
        table.Add(second);
        Assert.Equal([first, first, -1, second], ((int[])[1, 1, 3, 2]).Select(i => table.Enter(Name(i))));
        table.Remove(second);
        Assert.Equal(-1, table.Enter(Name(2)));
    }

    [Fact]
    public void Moving_children_of_an_overflow_counts_more()
    {
        ChildTable table = NewTable();
        table.Reserve(200_000);
        int[] slots = [.. CrowdedNames(table.PathHash).Select(NewChild)];
        Array.ForEach(slots, table.Add);
        BeginEntry();
        table.Remove(slots[0]);
        Assert.InRange(_store.Moved, 4 * Crowd, 40 * Crowd);
    }

    private static string Text(ReadOnlySpan<byte> name, ZnodeData data) =>
        $"{Encoding.UTF8.GetString(name)}={Convert.ToHexString(data.Bytes)}";

    // Of so many tries that as many want the same one of a thousand buckets.
    private static byte[][] CrowdedNames(ulong pathHash)
    {
        var names = new List<byte[]>();
        for (int i = 0; names.Count < Crowd; i++)
        {
            byte[] name = Name(i);
            if (TreeHash.Bytes(name, pathHash) >> 54 == 0)
            {
                names.Add(name);
            }
        }

        return [.. names];
    }

    private static HashSet<ChildBucket> Buckets(ChildTable table) =>
        [.. Enumerable.Range(0, table.Places).Select(place => table[place])];

    private static byte[] Name(int number) => Encoding.ASCII.GetBytes($"n-{number:d10}");

    private byte[][] Listed(ChildTable table)
    {
        var names = new List<byte[]>();
        foreach (Znode child in new ChildList(_store, table))
        {
            names.Add(child.Name.ToArray());
        }

        return [.. names];
    }

    private void BeginEntry() => _store.BeginEntry();

    private ChildTable[] Tables(int count, int children, int room = 0) => [.. Enumerable.Range(0, count).Select(_ =>
    {
        ChildTable table = NewTable();
        table.Reserve(room);
        for (int i = 0; i < children; i++)
        {
            table.Add(NewChild(Name(i)));
        }

        return table;
    })];

    private ChildTable NewTable() => new(_store, NewChild([]), null, 1);

    private int NewChild(byte[] name) => _store.Add(default, name, null);
}
