using System.Collections.Concurrent;
using System.Diagnostics;

namespace Orleans.Coord.Chaos.Checks;

/// <summary>
/// When each tree took writes through each silo, and when a silo said that all is well. It must not say so while some
/// tree has long taken no write through any silo.
/// </summary>
/// <param name="trees">The trees.</param>
/// <param name="silos">The silos that serve clients.</param>
internal sealed class ServiceHistory(IReadOnlyList<string> trees, IReadOnlyList<int> silos)
{
    /// <summary>How long health may take to notice an outage.</summary>
    public static readonly TimeSpan Grace = TimeSpan.FromSeconds(15);

    /// <summary>How long clients may take to notice its end.</summary>
    public static readonly TimeSpan Reconnect = TimeSpan.FromSeconds(6);

    private readonly ConcurrentQueue<(string Tree, long At)> _writes = new();
    private readonly ConcurrentQueue<(int Silo, long Begun, long Ended)> _allWell = new();
    private readonly ConcurrentDictionary<(string Tree, int Silo), long> _lastBegun = new();

    /// <summary>A write was acknowledged.</summary>
    /// <param name="tree">Its tree.</param>
    /// <param name="silo">The silo that it went through.</param>
    /// <param name="begun">The moment from which this shows that the tree serves there; 0 if it does not yet.</param>
    /// <param name="ended">When the answer came.</param>
    public void Wrote(string tree, int silo, long begun, long ended)
    {
        _writes.Enqueue((tree, ended));
        _lastBegun[(tree, silo)] = begun;
    }

    public void SaidAllIsWell(int silo, long begun, long ended) => _allWell.Enqueue((silo, begun, ended));

    /// <summary>The silos through which a tree has not served steadily since a moment.</summary>
    public IEnumerable<string> Lacking(string tree, long since) => silos
        .Where(silo => _lastBegun.GetValueOrDefault((tree, silo)) <= since)
        .Select(silo => $"{tree} takes no steady writes at silo {silo}");

    /// <summary>The times without a write that are long enough to judge health by.</summary>
    public IEnumerable<(string Tree, long From, long Until)> Outages(long end) =>
        from tree in trees
        let times = _writes.Where(write => write.Tree == tree).Select(write => write.At).Append(end).Order().ToList()
        from gap in times.Zip(times.Skip(1))
        where Stopwatch.GetElapsedTime(gap.First, gap.Second) > Grace + Reconnect
        select (tree, gap.First, gap.Second);

    /// <summary>Tells which silos have hidden an outage.</summary>
    /// <param name="end">When the clients stopped trying.</param>
    public IEnumerable<string> Check(long end) =>
        from outage in Outages(end)
        from said in _allWell
        let after = Stopwatch.GetElapsedTime(outage.From, said.Begun)
        where after > Grace && Stopwatch.GetElapsedTime(said.Ended, outage.Until) > Reconnect
        group after by (outage, said.Silo) into late
        select $"silo {late.Key.Silo} said that all is well when {late.Key.outage.Tree} had taken no write for "
            + $"{late.Max().TotalSeconds:0} s";
}
