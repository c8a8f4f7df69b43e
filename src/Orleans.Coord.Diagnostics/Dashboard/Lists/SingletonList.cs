using System.Text.Json.Nodes;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Diagnostics;

/// <summary>The view of the singletons.</summary>
internal sealed class SingletonList(Surveys surveys, Func<TreeAccess> open, bool isApplication)
    : WorkList("singletons", surveys, open, isApplication)
{
    protected override async Task FindAsync(TreeAccess tree, string root, Found found)
    {
        var board = new SingletonBoard(tree);
        (List<SingletonKind> classes, List<string> unread) = await board.ListAsync(root is "" ? "/" : root);
        found.Unread.AddRange(unread);
        foreach (SingletonKind kind in classes.OrderBy(static kind => kind.IsKeyed))
        {
            var keyed = new WorkClass(kind.Paths.Root, kind.Name, kind.Hosts, IsKeyed: true);
            foreach (CoordSingletonStatus one in await board.ReadAsync(kind))
            {
                bool isFixed = kind.FixedKeys.ContainsKey(SingletonBoard.KeyOf(one));
                WorkClass of = isFixed ? keyed with { Hosts = one.Hosts, IsKeyed = false } : keyed;
                string? key = kind.Paths.IsPlain ? one.Key : SingletonBoard.KeyOf(one);
                found.Items.Add(new(of, key, one.Runner, one.Problem, one.IsPaused));
            }
        }
    }

    protected override async Task<IEnumerable<JsonNode>> DescribeAsync(TreeAccess tree, WorkItem[] items)
    {
        Dictionary<WorkItem, JsonObject> cards = [];
        foreach (IGrouping<WorkClass, WorkItem> shown in items.GroupBy(static item => item.Class))
        {
            WorkClass of = shown.Key;
            var kind = new SingletonKind(new(of.Path), of.Name, of.IsKeyed, of.Hosts, new Dictionary<string, int>());
            string[] keys = [.. shown.Select(static item => item.Key ?? SingletonPaths.OnlyKey)];
            List<CoordSingletonStatus> statuses = await new SingletonBoard(tree).ReadAsync(kind, keys);
            foreach ((WorkItem item, CoordSingletonStatus one) in shown.Zip(statuses))
            {
                cards[item] = SingletonBoard.ToJson(kind, one);
                cards[item]["label"] = item.Label;
            }
        }

        return items.Select(item => cards[item]);
    }
}
