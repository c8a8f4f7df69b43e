using System.Globalization;
using System.Text;
using System.Text.Json.Nodes;
using Orleans.Coord.Client.Hosting;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Diagnostics;

/// <summary>The view of the singletons. It reads their locks, and never their states, which may be large.</summary>
internal sealed class SingletonList(Surveys surveys, Func<TreeAccess> open, bool isApplication)
    : WorkList("singletons", surveys, open, isApplication)
{
    protected override async Task FindAsync(TreeAccess tree, string root, Found found)
    {
        foreach (string service in await NamesAsync(tree, root + ClusterZnodes.Services))
        {
            try
            {
                var paths = new SingletonPaths($"{root}{ClusterZnodes.Services}/{service}/singletons");
                WorkItem[] listed = await ListAsync(tree, paths);
                found.Items.AddRange((await ReadAsync(tree, listed)).Select(static one => one.Item));
            }
            catch (CoordException e) when (e.Code == CoordErrorCode.NoAuth)
            {
                found.Unread.Add($"You may not read the singletons of the service {service}.");
            }
        }
    }

    protected override async Task<IEnumerable<JsonNode>> DescribeAsync(TreeAccess tree, WorkItem[] items) =>
        (await ReadAsync(tree, items)).Select(static one => new JsonObject
        {
            ["label"] = one.Item.Label,
            ["path"] = PathsOf(one.Item).StateOf(one.Item.Class.Name, one.Item.Key!),
            ["lock"] = LockOf(one.Item),
            ["host"] = one.Item.Host,
            ["since"] = one.Holder?.Mtime,
            ["token"] = one.Holder?.Czxid.ToString(CultureInfo.InvariantCulture),
            ["problem"] = one.Item.Problem,
        });

    // A host names the classes whose keys it takes, and its fixed singletons as TYPE/KEY.
    private static async Task<WorkItem[]> ListAsync(TreeAccess tree, SingletonPaths paths)
    {
        List<string> named = [];
        foreach (string cluster in (await NamesAsync(tree, paths.Hosts)).Select(name => $"{paths.Hosts}/{name}"))
        {
            IEnumerable<string> silos = (await NamesAsync(tree, cluster)).Select(name => $"{cluster}/{name}");
            await foreach (ReadResult silo in tree.ReadManyAsync(silos))
            {
                named.AddRange(silo is DataResult read ? WorkPlanner.NamesOf(new("", read.Node.Data, 0)) : []);
            }
        }

        ILookup<string, string> hosts = named.ToLookup(static name => name);
        List<WorkItem> all = [];
        foreach (string name in hosts.Select(static one => one.Key).Order(StringComparer.Ordinal))
        {
            if (name.Split('/', 2) is [var type, var key])
            {
                all.Add(new(new(paths.Root, type, hosts[name].Count(), IsKeyed: false), key));
            }
        }

        foreach (string type in (await NamesAsync(tree, paths.Classes)).Select(WorkKeys.KeyOf).OfType<string>())
        {
            var of = new WorkClass(paths.Root, type, hosts[type].Count(), IsKeyed: true);
            all.AddRange((await NamesAsync(tree, paths.KeysOf(type))).Select(WorkKeys.KeyOf).OfType<string>()
                .Select(key => new WorkItem(of, key)));
        }

        return [.. all.DistinctBy(static one => one.Label)];
    }

    private static async Task<List<(WorkItem Item, Stat? Holder)>> ReadAsync(TreeAccess tree, WorkItem[] items)
    {
        List<string?> holders = [];
        await foreach (ReadResult line in tree.ReadManyAsync(items.Select(LockOf), listsChildren: true))
        {
            if (line is FailedRead { Code: CoordErrorCode.NoAuth })
            {
                throw CoordException.For(CoordErrorCode.NoAuth, line.Path);
            }

            string? first = (line as ChildrenResult)?.Names.Where(static name => TurnOf(name).HasValue).MinBy(TurnOf);
            holders.Add(first is null ? null : $"{line.Path}/{first}");
        }

        Dictionary<string, ZnodeData?> znodes = [];
        await foreach (ReadResult read in tree.ReadManyAsync(holders.OfType<string>()))
        {
            znodes[read.Path] = (read as DataResult)?.Node;
        }

        return [.. items.Zip(holders, (item, path) =>
        {
            ZnodeData? holder = znodes.GetValueOrDefault(path ?? "");
            string why = item.Class.Hosts == 0 ? "no silo has its class" : "it is moving, or the silos' logs say why";
            string? problem = holder is null ? $"The singleton {item.Label} does not run: {why}." : null;
            return (item with { Host = holder?.GetText(), Problem = problem }, holder?.Stat);
        })];
    }

    private static SingletonPaths PathsOf(WorkItem item) => new(item.Class.Path);

    private static string LockOf(WorkItem item) => PathsOf(item).LockOf(item.Class.Name, item.Key!);

    private static int? TurnOf(string name) =>
        ContenderName.TryParse(Encoding.UTF8.GetBytes(name), out ContenderName contender) ? contender.Sequence : null;
}
