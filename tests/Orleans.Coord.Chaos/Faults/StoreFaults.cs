using Orleans.Coord.Chaos.Checks;
using Orleans.Coord.Chaos.Lab;
using Orleans.Coord.Chaos.Load;

namespace Orleans.Coord.Chaos.Faults;

/// <summary>Faults of the store that holds the log, and of the silo that owns the log.</summary>
internal sealed class StoreFaults(Ensemble ensemble, IStoreServer store)
{
    public IEnumerable<Fault> All =>
    [
        new("store-kill", KillStoreAsync),
        new("store-freeze", FreezeStoreAsync),
        new("store-slow", SlowStoreAsync),
        new("store-cut", dice => CutAsync(dice, onlyAnswers: false)),
        new("store-loses-answers", dice => CutAsync(dice, onlyAnswers: true)),
        OfOwner("kill-owner", owner => owner.End("KILL")),
        OfOwner("stop-owner", owner => owner.End("TERM")),
        OfOwner("freeze-owner", owner => owner.Signal("STOP")),
    ];

    // Some outages are shorter than a session, and some so long that health must notice.
    private static Task<int> OutageAsync(Dice dice) =>
        dice.Below(2) == 0 ? dice.PauseAsync(200, 4000) : dice.PauseAsync(4000, 30_000);

    private async Task<string> KillStoreAsync(Dice dice)
    {
        store.Kill();
        string meanwhile = "";
        if (dice.Below(2) == 0)
        {
            Member member = dice.Pick(ensemble.Members);
            member.End(dice.Below(2) == 0 ? "KILL" : "TERM");
            member.Start();
            meanwhile = $", and silo {member.Id} restarts without it";
        }

        return $"for {await OutageAsync(dice)} ms{meanwhile}";
    }

    // Afterwards it carries out what it was sent meanwhile, also the writes that their senders have given up.
    private async Task<string> FreezeStoreAsync(Dice dice)
    {
        store.Signal("STOP");
        return $"for {await OutageAsync(dice)} ms";
    }

    private async Task<string> SlowStoreAsync(Dice dice)
    {
        int ms = 0;
        for (int most = 100 + dice.Below(2500); ms < 10_000; await Task.Delay(20))
        {
            store.Signal("STOP");
            ms += await dice.PauseAsync(0, most);
            store.Signal("CONT");
        }

        return $"it stalls again and again, for {ms} ms in all";
    }

    private async Task<string> CutAsync(Dice dice, bool onlyAnswers)
    {
        Member member = ensemble.Leader() ?? ensemble.Members[0];
        ensemble.Network.Cut(store.Host, member.Id);
        if (!onlyAnswers)
        {
            ensemble.Network.Cut(member.Id, store.Host);
        }

        return $"of silo {member.Id}, for {await OutageAsync(dice)} ms";
    }

    // The owner stays away for longer than a session, so that its return saves nobody's lock.
    private Fault OfOwner(string name, Action<Member> strike) => new(name, async dice =>
    {
        Member owner = ensemble.Leader() ?? throw new LivenessException("no silo owns the log after a recovery");
        ensemble.Bystanders.Spare(
            ensemble.Members.Where(other => other != owner).Select(other => other.Id), Keeps.Process | Keeps.Lock,
            $"{name} at silo {owner.Id}", Run.Now);
        strike(owner);
        return $"silo {owner.Id}, for {await dice.PauseAsync(11_000, 14_000)} ms";
    })
    { IsAlone = true };
}
