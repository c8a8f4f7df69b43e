using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Simulation;

/// <summary>
/// Faults that aim at the reuse of ids. Only a few ids are used, so they return within a second. Disks are taken away,
/// and come back when their ids have new holders. A former holder gets what is sent to its id.
/// </summary>
internal sealed class ReturningIds(SimWorld world)
{
    /// <summary>In lower seeds no id returns, so that those kept as tests still run as they did.</summary>
    public const ulong FirstSeed = 3_000_001;

    /// <summary>Once so many ids were used, they return.</summary>
    public const int Ids = 5;

    private readonly SplitMix64 _random = new(world.Seed ^ 0x1D5);
    private readonly HashSet<int> _stalled = [];

    /// <summary>Adds these faults to a seed's options.</summary>
    public static SimOptions Add(SimOptions drawn, ulong seed) => seed < FirstSeed || drawn.Hostiles > 0 ? drawn
        : drawn with
        {
            ReturnsIds = true,
            HasLaxLinks = seed % 2 == 0,
            Faults = drawn.Faults | Faults.Membership,
            UnsafeMs = 8000,
            FaultEveryMs = 2 * drawn.FaultEveryMs,
            ThinkMs = 60,
            // A joiner meets former holders' configurations only in a long log.
            SnapshotBytes = seed % 3 == 0 ? 1 << 20 : drawn.SnapshotBytes,
            AppendBytes = seed % 3 == 0 ? 300 : drawn.AppendBytes,
        };

    /// <summary>Makes a namespace skip to the next round of ids, as if it had moved 250 times.</summary>
    public static Space Hurry(Space space, SimGrid grid) =>
        Tenures.IdOf(space.NextMember).Value > Ids
        && grid.Spaces.Find(known => known.Id == space.Id)?.World.KnowsReturningIds == true
            ? space with { NextMember = ((Tenures.Of(space.NextMember) + 1) * byte.MaxValue) + 1 }
            : space;

    /// <summary>Whether an envelope has a message of the consensus.</summary>
    public static bool IsConsensus(byte[] envelope) =>
        (EnvelopeKind)envelope[0] is EnvelopeKind.Raft or EnvelopeKind.RaftInTenure;

    public void Begin() => world.Time.After(_random.Between(50, 500) * 1000L, Next);

    /// <summary>A member that catches up loses its leader just where a former holder of its id votes.</summary>
    public void AfterTurn(SimProcess process)
    {
        RaftNode raft = process.Replica.Raft;
        if (!world.IsHealed && raft.Leader != ReplicaId.None && raft.Configuration.IsVoter(raft.Id)
            && raft.Configuration.TenureOf(raft.Id) < raft.Tenure && _stalled.Add(process.Member.Number)
            && _random.OneIn(2))
        {
            world.Network.Links.Clog(raft.Leader.Value, process.Id, world.NowUs + 1_000_000);
        }
    }

    // Until a removal is committed, the group may need the removed member.
    private bool IsSettled => world.IsSettled
        && world.Model.Ensemble.Ids.Any(id => world.Members[id - 1].Process is not null);

    private void Next()
    {
        if (world.IsHealed)
        {
            return;
        }

        Begin();
        SimMember victim = _random.PickOf(world.Members);
        if (_random.OneIn(3))
        {
            // A removed member's disk is kept as it was, with a configuration that grows old.
            if (world.Model.Ensemble.WasRemoved(victim.Id) ? IsSettled : world.Faults.Spoil(victim))
            {
                victim.TakeDisk();
            }
        }
        else if (world.FormerHolders.Count > 0)
        {
            SimMember former = _random.PickOf(world.FormerHolders);
            former.ReturnDisk();
            if (_random.OneIn(4))
            {
                former.Stop(CrashKind.Kill, _random.Below(500));
            }
        }
    }
}
