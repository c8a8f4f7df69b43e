using System.Text.Json.Nodes;
using Orleans.Coord.Client.Hosting;

namespace Orleans.Coord.Diagnostics;

/// <summary>The view of the singletons and the leader services.</summary>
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
                found.Items.Add(new(of, key, one.Runner, one.Problem, one.IsPaused)
                {
                    HasFailed = one.IsFailing, Error = one.LastError,
                });
            }
        }

        foreach (LeaderService leader in await LeaderService.ListAsync(tree, root))
        {
            var of = new WorkClass(root + leader.Path, leader.Name, leader.Hosts, IsKeyed: false) { LeaderRoot = root };
            found.Items.Add(new(of, null, leader.Host, leader.Problem)
            {
                HasFailed = leader.IsFailing, Error = leader.Error?.Text,
            });
        }
    }

    protected override async Task<IEnumerable<JsonNode>> DescribeAsync(TreeAccess tree, WorkItem[] items)
    {
        Dictionary<WorkItem, JsonObject> cards = [];
        foreach (IGrouping<WorkClass, WorkItem> shown in items.GroupBy(static item => item.Class))
        {
            WorkClass of = shown.Key;
            if (of.LeaderRoot is { } root)
            {
                if ((await LeaderService.ListAsync(tree, root))
                    .Find(one => one.Name == of.Name && root + one.Path == of.Path) is { } leader)
                {
                    cards[shown.First()] = leader.ToJson(of.Path);
                }

                continue;
            }

            var kind = new SingletonKind(new(of.Path), of.Name, of.IsKeyed, of.Hosts, new Dictionary<string, int>());
            string[] keys = [.. shown.Select(static item => item.Key ?? SingletonPaths.OnlyKey)];
            List<CoordSingletonStatus> statuses = await new SingletonBoard(tree).ReadAsync(kind, keys);
            foreach ((WorkItem item, CoordSingletonStatus one) in shown.Zip(statuses))
            {
                cards[item] = SingletonBoard.ToJson(kind, one);
                cards[item]["label"] = item.Label;
                cards[item]["order"] = new JsonObject
                {
                    ["path"] = of.Path, ["name"] = of.Name, ["key"] = item.Key ?? SingletonPaths.OnlyKey,
                };
            }
        }

        return items.Select(item => cards.GetValueOrDefault(item)).OfType<JsonNode>();
    }
}
