using Orleans.Coord.Wal;

namespace Orleans.Coord.Simulation;

/// <summary>
/// The links: between members envelopes are lost, repeated, late and out of order; between a client and a member bytes
/// come in order or, once the link is cut, not any more.
/// </summary>
internal sealed class SimNetwork(SimWorld world)
{
    private readonly SplitMix64 _random = new(world.Random.Next());
    private readonly HashSet<(int Client, int Member)> _clientCuts = [];
    private (HashSet<int> Members, HashSet<int> Clients) _stranded = ([], []);
    private bool _calm;

    public SimLinks Links { get; } = world.Space?.Grid.Links ?? new();

    public void CutClient(int client, int member) => _clientCuts.Add((client, member));

    public bool IsClientCut(int client, int member) => _clientCuts.Contains((client, member))
        || (!_calm && _stranded.Clients.Contains(client) && !_stranded.Members.Contains(member));

    /// <summary>These members and clients reach only each other, until the next call or the end of faults.</summary>
    public void Strand(HashSet<int> members, HashSet<int> clients) => _stranded = (members, clients);

    /// <summary>All links work again; what is under way stays under way.</summary>
    public void Heal()
    {
        Links.Heal();
        _clientCuts.Clear();
    }

    /// <summary>From now on nothing is lost or late.</summary>
    public void CalmDown()
    {
        Heal();
        _calm = true;
    }

    /// <summary>An envelope of one process of a member for another member.</summary>
    public void Send(SimProcess from, int to, byte[] bytes)
    {
        SimOptions options = world.Options;
        world.Trace.Add(world.NowUs, TraceKind.Sent, from.Id, to, ((long)bytes.Length << 8) | bytes[0]);
        world.Trace.Mix(Crc32C.Compute(0, bytes));
        (SimMember sender, int target) = (from.Member, world.Members[to - 1].Machine);
        bool lost = Links.IsCut(sender.Machine, target) || !sender.CanAddress(to)
            || (!_calm && _stranded.Members.Contains(from.Id) != _stranded.Members.Contains(to))
            || (!_calm && _random.Percent(options.DropPercent));
        if (lost)
        {
            world.Trace.Add(world.NowUs, TraceKind.Lost, from.Id, to);
            return;
        }

        long delay = Delay();
        delay = Math.Max(delay, Links.CloggedUntilUs(sender.Machine, target) - world.NowUs);
        if (!_calm && options.Faults.HasFlag(Faults.Delay) && _random.OneIn(40))
        {
            delay += _random.Between(10_000, 600_000);
        }

        if (_calm && world.IsStrained)
        {
            // A healthy link keeps the order, as a socket does. Otherwise a long backlog is refused again and again.
            Links.Clog(sender.Machine, target, world.NowUs + delay + 1);
        }

        world.Time.After(delay, () => Deliver(from, to, bytes));
        if (!_calm && options.Faults.HasFlag(Faults.Duplicate) && _random.OneIn(20))
        {
            long again = delay + (_random.OneIn(4) ? _random.Between(1000, 3_000_000) : Delay());
            world.Time.After(again, () => Deliver(from, to, bytes));
        }
    }

    /// <summary>A delay like most.</summary>
    public long Delay() => 50 + _random.Below(_calm ? 1000 : world.Options.DelayUs);

    // A former holder of the id may have its address.
    private void Deliver(SimProcess from, int to, byte[] bytes)
    {
        world.Members[to - 1].Arrive(from, bytes);
        foreach (SimMember former in world.FormerHolders)
        {
            if (former.Id == to)
            {
                former.Arrive(from, bytes);
            }
        }
    }
}
