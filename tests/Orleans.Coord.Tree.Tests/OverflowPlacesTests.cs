namespace Orleans.Coord.Tree.Tests;

public sealed class OverflowPlacesTests
{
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
