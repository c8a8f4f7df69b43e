using Orleans.Coord.Chaos.Lab;

namespace Orleans.Coord.Chaos.Faults;

/// <summary>Faults of processes, networks and disks, which every shape can have.</summary>
internal sealed class MachineFaults(Ensemble ensemble)
{
    public IEnumerable<Fault> OfProcessesAndLinks =>
    [
        new("kill", KillAsync),
        new("kill-leader", KillLeaderAsync),
        new("kill-many", KillManyAsync),
        new("freeze", FreezeAsync),
        new("isolate-leader", IsolateLeaderAsync),
        new("one-way", CutOneWayAsync),
        new("split", SplitAsync),
        new("ring", CutRingAsync),
        new("stop", StopAsync),
    ];

    public IEnumerable<Fault> OfDisks =>
    [
        new("full-disk", FillDisksAsync),
        new("slow-disk", dice => DelayDiskAsync(dice, 50 + dice.Below(450), 1000, 4000)),
        new("hung-disk", dice => DelayDiskAsync(dice, 600_000, 5000, 15_000)),
    ];

    private IReadOnlyList<Member> Members => ensemble.Members;

    private static string Names(IEnumerable<Member> members) => string.Join('+', members.Select(member => member.Id));

    private async Task<string> KillAsync(Dice dice)
    {
        Member member = dice.Pick(Members);
        member.End("KILL");
        return $"member {member.Id}, for {await dice.PauseAsync(100, 3000)} ms";
    }

    private async Task<string> KillLeaderAsync(Dice dice)
    {
        Member? leader = ensemble.Leader();
        leader?.End("KILL");
        return leader is null ? "nobody leads" : $"member {leader.Id}, for {await dice.PauseAsync(100, 3000)} ms";
    }

    // A majority, or all: what was acknowledged is on disk, and nowhere else.
    private async Task<string> KillManyAsync(Dice dice)
    {
        List<Member> victims = dice.Shuffle(Members)[dice.Below((Members.Count + 1) / 2)..];
        victims.ForEach(member => member.Signal("KILL"));
        victims.ForEach(member => member.End("KILL"));
        return $"members {Names(victims)}, for {await dice.PauseAsync(100, 1500)} ms";
    }

    private async Task<string> FreezeAsync(Dice dice)
    {
        Member member = LeaderOrAny(dice);
        member.Signal("STOP");
        bool beyondSessions = dice.Below(4) == 0;
        int ms = await (beyondSessions ? dice.PauseAsync(7000, 14_000) : dice.PauseAsync(100, 3000));
        member.Signal("CONT");
        return $"member {member.Id}, for {ms} ms";
    }

    private async Task<string> IsolateLeaderAsync(Dice dice)
    {
        Member leader = Leader(dice);
        foreach (Member other in Members)
        {
            ensemble.Network.Cut(leader.Id, other.Id);
            ensemble.Network.Cut(other.Id, leader.Id);
        }

        return $"member {leader.Id}, for {await dice.PauseAsync(500, 8000)} ms";
    }

    private async Task<string> CutOneWayAsync(Dice dice)
    {
        List<Member> two = dice.Shuffle(Members)[..2];
        ensemble.Network.Cut(two[0].Id, two[1].Id);
        return $"from {two[0].Id} to {two[1].Id}, for {await dice.PauseAsync(500, 6000)} ms";
    }

    private async Task<string> SplitAsync(Dice dice)
    {
        List<Member> one = dice.Shuffle(Members);
        List<Member> other = one[..(1 + dice.Below(one.Count - 1))];
        one = [.. one.Except(other)];
        foreach (Member a in one)
        {
            foreach (Member b in other)
            {
                ensemble.Network.Cut(a.Id, b.Id);
                ensemble.Network.Cut(b.Id, a.Id);
            }
        }

        return $"{Names(one)} from {Names(other)}, for {await dice.PauseAsync(500, 8000)} ms";
    }

    // Each member reaches only its two neighbours.
    private async Task<string> CutRingAsync(Dice dice)
    {
        List<Member> ring = dice.Shuffle(Members);
        for (int i = 0; i < ring.Count; i++)
        {
            for (int j = 0; j < ring.Count; j++)
            {
                int distance = Math.Abs(i - j);
                if (distance > 1 && distance < ring.Count - (ring.Count > 3 ? 1 : 0))
                {
                    ensemble.Network.Cut(ring[i].Id, ring[j].Id);
                }
            }
        }

        return $"{Names(ring)}, for {await dice.PauseAsync(500, 6000)} ms";
    }

    private async Task<string> StopAsync(Dice dice)
    {
        Member member = LeaderOrAny(dice);
        member.End("TERM");
        return $"member {member.Id}, for {await dice.PauseAsync(100, 1500)} ms";
    }

    private async Task<string> FillDisksAsync(Dice dice)
    {
        List<Member> victims = dice.Shuffle(Members)[..(1 + dice.Below(Members.Count))];
        long left = dice.Below(40) << 20;
        victims.ForEach(member => member.Disk.Fill(left));
        return $"of members {Names(victims)} to {left >> 20} MiB, for {await dice.PauseAsync(1000, 4000)} ms";
    }

    private async Task<string> DelayDiskAsync(Dice dice, int delayMs, int leastMs, int mostMs)
    {
        Member member = LeaderOrAny(dice);
        Task<int> lasting = dice.PauseAsync(leastMs, mostMs);
        bool lasted = await member.DelayDiskAsync(delayMs, lasting);
        return $"of member {member.Id}, up to {delayMs} ms for each call, for {await lasting} ms"
            + (lasted ? "" : ", but there was no process to trace");
    }

    private Member LeaderOrAny(Dice dice) => dice.Below(2) == 0 ? Leader(dice) : dice.Pick(Members);

    private Member Leader(Dice dice)
    {
        Member any = dice.Pick(Members);
        return ensemble.Leader() ?? any;
    }
}
