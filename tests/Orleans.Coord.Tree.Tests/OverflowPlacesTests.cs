namespace Orleans.Coord.Tree.Tests;

public sealed class OverflowPlacesTests
{
    [Fact]
    public void The_last_few_children_of_a_bucket_leave_its_overflow()
    {
        const ulong Hash = 7;
        var store = new ZnodeStore(new AclTable());
        (ChildBucket bucket, ChildNames names) = (new(), new(store, parentHash: 1));
        int[] slots = [.. Enumerable.Range(0, 12).Select(i => store.Add(default, [(byte)i], null))];
        Array.ForEach(slots, slot => bucket.Put(slot, Hash, names));
        Assert.Equal(6, bucket.Overflowed);
        Array.ForEach(slots[..6], slot => bucket.Take(slot, Hash));
        Assert.Equal(0, bucket.Overflowed);
        Assert.Equal(slots[6..], Enumerable.Range(6, 6).Select(i => bucket.Look([(byte)i], Hash, names)));
    }

    [Fact]
    public void What_a_list_holds_stays_the_same_while_children_come_and_go()
    {
        var random = new SplitMix64(1);
        var places = new OverflowPlaces();
        List<int> children = [];
        List<(ReadOnlyMemory<int>[] Parts, int[] Children)> lists = [];
        for (int step = 1; step < 20_000; step++)
        {
            bool grows = step / 2_000 % 2 == 0;
            if (children.Count == 0 || random.Below(4) < (grows ? 3 : 1))
            {
                places.Add(step);
                children.Add(step);
            }
            else
            {
                int place = random.Below(children.Count);
                places.RemoveAt(place);
                children[place] = children[^1];
                children.RemoveAt(children.Count - 1);
            }

            if (random.Below(50) == 0)
            {
                lists.Add(([.. Enumerable.Range(0, places.Parts).Select(places.Part)], [.. children]));
                places.Hold();
            }
        }

        Assert.All(lists, list => Assert.Equal(list.Children, list.Parts.SelectMany(part => part.ToArray())));
    }
}
