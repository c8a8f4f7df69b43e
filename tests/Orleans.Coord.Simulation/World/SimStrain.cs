using Orleans.Coord.Replication;

namespace Orleans.Coord.Simulation;

/// <summary>
/// Makes a small run behave like a group under heavy load: replays take long, queues are full, and memory is short.
/// Each kind of strain is drawn by itself, so that all of them meet each other and all faults.
/// </summary>
internal static class SimStrain
{
    /// <summary>Lower seeds have no strain, so that those kept as tests still run as they did.</summary>
    public const ulong FirstSeed = 1_000_001;

    /// <summary>Draws a member's strain. It is the same in each of the member's lives.</summary>
    public static ReplicaOptions Add(ReplicaOptions usual, ulong seed)
    {
        var group = new SplitMix64(seed ^ 0x57A1);
        var member = new SplitMix64(group.Next() + usual.Id.Value);
        return usual with
        {
            Raft = usual.Raft with
            {
                MaxInflightMessages = group.OneIn(3) ? 4 : usual.Raft.MaxInflightMessages,
                MaxUncommittedBytes = group.OneIn(3) ? 2000 : usual.Raft.MaxUncommittedBytes,
                MaxUnsyncedBytes = group.OneIn(3) ? 2000 : usual.Raft.MaxUnsyncedBytes,
                ConfirmReadsByWrite = group.OneIn(4),
            },
            SnapshotLogBytes = group.OneIn(3) ? 1 << 30 : usual.SnapshotLogBytes,
            LowDiskLogBytes = group.OneIn(3) ? 1000 : usual.LowDiskLogBytes,
            MaxEntryBytes = group.OneIn(4) ? 150 : usual.MaxEntryBytes,
            WindowWork = group.OneIn(3) ? 4_000 : usual.WindowWork,
            MaxLeadBytes = group.OneIn(3) ? 512 : usual.MaxLeadBytes,
            TurnWork = group.OneIn(3) ? SimOptions.TinyTurnWork : usual.TurnWork,
            ApplyWork = member.OneIn(3) ? usual.ApplyWork : 1,
            SnapshotMemoryBytes = member.OneIn(2) ? 0 : long.MaxValue,
            Budgets = member.OneIn(3) ? SimOptions.TinyBudgets(replyBytes: 400) : usual.Budgets,
        };
    }

    /// <summary>The pause before a turn that a member itself has asked for, in microseconds.</summary>
    public static int TurnUs(ulong seed) => new SplitMix64(seed ^ 0x7052).Pick(10, 500, 1500);
}
