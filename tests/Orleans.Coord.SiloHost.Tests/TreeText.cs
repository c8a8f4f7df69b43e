using System.Text;
using Orleans.Coord.Migration.Import;
using Orleans.Coord.Tree;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>What an imported tree has, as tests compare it.</summary>
internal static class TreeText
{
    /// <summary>Path, version and data of all znodes but those that every tree has.</summary>
    public static string[] Lines(this ImportedTree tree)
    {
        var lines = new List<string>();
        tree.Machine.Visit((in VisitedZnode znode) =>
        {
            string path = Encoding.UTF8.GetString(znode.Path);
            if (path != "/" && !path.StartsWith("/zookeeper", StringComparison.Ordinal))
            {
                string data = Encoding.UTF8.GetString(znode.Data ?? []);
                lines.Add($"{path} {znode.Stat.Version} {data}".TrimEnd());
            }
        });
        return [.. lines.Order(StringComparer.Ordinal)];
    }

    /// <summary>A znode's access control list, as a jute vector.</summary>
    public static byte[] AclOf(this ImportedTree tree, string path)
    {
        byte[] acl = [];
        tree.Machine.Visit((in VisitedZnode znode) =>
        {
            if (znode.Path.SequenceEqual(Encoding.UTF8.GetBytes(path)))
            {
                acl = znode.Acl.ToArray();
            }
        });
        return acl;
    }
}
