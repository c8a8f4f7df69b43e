using System.Text.RegularExpressions;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>
/// monitoring.md accounts for each metric of ZooKeeper 3.9: either a silo has it, or the page says why not. The names
/// are those that ZooKeeper's sources register, in <c>zookeeper-3.9-metrics.txt</c>.
/// </summary>
public sealed class ZooKeeperNamesTests
{
    [Fact]
    public void Each_of_ZooKeepers_metrics_is_there_or_explained()
    {
        string root = Checkout.Root;
        string[] names = File.ReadAllLines(
            Path.Combine(root, "tests", "Orleans.Coord.SiloHost.Tests", "zookeeper-3.9-metrics.txt"));
        string page = File.ReadAllText(Path.Combine(root, "docs", "service", "monitoring.md"));
        Regex[] explained =
        [
            .. page.Split('\n').Where(static row => row.Count(static c => c == '|') == 4 && row.Contains('`'))
                .SelectMany(static row => Regex.Matches(row.Split('|')[1], "`([a-z_*]+)`"))
                .Select(static one => new Regex("^" + one.Groups[1].Value.Replace("*", ".*") + "$")),
            new("^prep_processor_queue_time_ms$"),
            new("^quota_.*_(limit|usage)_per_namespace$"),
        ];
        Assert.DoesNotContain(names, name => !Array.Exists(explained, one => one.IsMatch(name)));
        Assert.Contains($"ZooKeeper 3.9 has {names.Length} metrics", page, StringComparison.Ordinal);
    }
}
