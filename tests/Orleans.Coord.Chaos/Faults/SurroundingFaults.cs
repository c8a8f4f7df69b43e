using Orleans.Coord.Chaos.Checks;
using Orleans.Coord.Chaos.Lab;
using Orleans.Coord.Chaos.Load;

namespace Orleans.Coord.Chaos.Faults;

/// <summary>
/// Faults that make a living silo look dead, or make the others look dead to it. Each strikes one silo, alone, and may
/// cost the others nothing.
/// </summary>
internal sealed class SurroundingFaults(Ensemble ensemble)
{
    private static readonly Coverage[] _coverages =
    [
        .. from allPorts in (bool[])[false, true]
           from way in ((bool Outgoing, bool ToItself)[])[(false, false), (true, false), (true, true)]
           select new Coverage(allPorts, way.Outgoing, way.ToItself),
    ];

    private readonly Queue<Coverage> _deck = new();

    private delegate Task<string> Break(Dice dice, Sidecar proxy, Member member, Coverage coverage);

    public IEnumerable<Fault> OfProxies =>
    [
        OfProxy("proxy-crash", CrashAsync),
        OfProxy("proxy-drain", DrainAsync),
        OfProxy("proxy-half-close", CloseOneSideAsync),
    ];

    private static Task<string> CrashAsync(Dice dice, Sidecar proxy, Member member, Coverage coverage)
    {
        proxy.Crash();
        return Task.FromResult("crashed");
    }

    // As a proxy that is told to stop: it takes no new connection, and closes the others one by one.
    private static async Task<string> DrainAsync(Dice dice, Sidecar proxy, Member member, Coverage coverage)
    {
        proxy.StopListening();
        List<Relay> relays = dice.Shuffle(proxy.Relays);
        int ms = 200 + dice.Below(3000);
        foreach (Relay relay in relays)
        {
            await Task.Delay(ms / relays.Count);
            relay.Dispose();
        }

        proxy.Crash();
        return $"drained in {ms} ms";
    }

    private static Task<string> CloseOneSideAsync(Dice dice, Sidecar proxy, Member member, Coverage coverage)
    {
        (bool ofSilo, bool refuses) = (dice.Below(3) == 0, dice.Below(3) > 0);
        if (refuses)
        {
            proxy.StopListening();
        }

        proxy.Relays.ToList().ForEach(relay => relay.CloseOneSide(ofSilo));
        return Task.FromResult(
            $"closed the side of {(ofSilo ? "the silo" : "the peers")}{(refuses ? ", and refused new ones" : "")}");
    }

    private Fault OfProxy(string name, Break breakIt) => new(name, async dice =>
    {
        if (_deck.Count == 0)
        {
            dice.Shuffle(_coverages).ForEach(_deck.Enqueue);
        }

        (Member member, Coverage coverage) = (dice.Pick(ensemble.Members), _deck.Dequeue());
        string where = $"at silo {member.Id} ({coverage})";
        ensemble.Bystanders.Spare(
            ensemble.Members.Where(other => other != member).Select(other => other.Id), Keeps.Process | Keeps.Lock,
            $"{name} {where}", Run.Now);
        using var proxy = new Sidecar(member, coverage);
        await dice.PauseAsync(4000, 7000);
        int count = proxy.Relays.Count;
        Trial.Say($"  the proxy {where} breaks");
        string how = await breakIt(dice.Fork(), proxy, member, coverage);
        int ms = await (dice.Below(2) == 0 ? dice.PauseAsync(300, 3000) : dice.PauseAsync(3000, 20_000));
        return $"{where}, with {count} connections, {how}, for {ms} ms";
    })
    { IsAlone = true };
}
