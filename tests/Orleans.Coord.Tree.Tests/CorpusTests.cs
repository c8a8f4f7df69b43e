using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree.Tests;

/// <summary>Entries and snapshots of the <see cref="Corpus"/>, as they are and damaged many times.</summary>
public sealed class CorpusTests
{
    [Theory]
    [InlineData(91)]
    [InlineData(92)]
    public void Entries_never_throw_and_never_go_beyond_the_budget(ulong seed)
    {
        var random = new SplitMix64(seed);
        var machine = new CoordStateMachine();
        machine.LimitEntries(new EntryLimits { Znodes = 20, Bytes = 2_000, Judgements = 200, SessionEphemerals = 30 });
        var result = new ApplyResult();
        byte[][] entries = Corpus.Of("entry");
        Assert.NotEmpty(entries);
        for (int i = 0; i < 20_000; i++)
        {
            byte[] payload = entries[random.Below(entries.Length)];
            payload = random.Below(3) == 0 ? payload : Corpus.Damage(random, payload);
            machine.Apply(machine.LastApplied + 1, payload, result);
            if (machine.FeatureLevel >= FeatureLevels.Bounded)
            {
                Assert.InRange(machine.Budget.Znodes, 0, 20);
                Assert.InRange(machine.Budget.Judgements, 0, 200);
            }
        }

        CoordStateMachine restored = CoordStateMachine.Restore(Harness.Finish(machine.BeginSnapshot()));
        Assert.Equal(machine.Digest, restored.Digest);
    }

    [Theory]
    [InlineData("entry")]
    [InlineData("snapshot")]
    public void Damaged_parts_of_a_command_or_a_restore_never_throw(string kind)
    {
        const int Rounds = 1_000;
        var random = new SplitMix64(96);
        var machine = new CoordStateMachine();
        var result = new ApplyResult();
        byte[][] wholes = Corpus.Of(kind);
        int effects = 0;
        for (int i = 0; i < Rounds; i++)
        {
            (CoordStateMachine, ulong) before = (machine, machine.Digest);
            foreach (byte[] part in PartsOf(wholes[i % wholes.Length], isRestore: kind == "snapshot"))
            {
                // Most damage hits the header, which is a small share of a part.
                Corpus.Damage(random, part.AsSpan(0, random.Below(12) switch { < 2 => 26, 2 => part.Length, _ => 0 }));
                machine.Apply(machine.LastApplied + 1, part, result);
                machine = machine.Successor ?? machine;
            }

            effects += before == (machine, machine.Digest) ? 0 : 1;
        }

        Assert.InRange(effects, 10, Rounds - 10);
        WorkWith(machine, 97);
    }

    [Theory]
    [InlineData(93)]
    [InlineData(94)]
    public void Snapshots_that_are_taken_for_good_make_a_state_to_work_with(ulong seed)
    {
        var random = new SplitMix64(seed);
        byte[][] snapshots = Corpus.Of("snapshot");
        Assert.NotEmpty(snapshots);
        int usable = 0;
        for (int i = 0; i < 3_000; i++)
        {
            byte[] bytes = snapshots[random.Below(snapshots.Length)];
            bytes = i < snapshots.Length ? snapshots[i] : Corpus.Damage(random, bytes);
            CoordStateMachine machine;
            try
            {
                var reader = new SnapshotReader();
                reader.Add(bytes);
                machine = CoordStateMachine.Assemble(reader);
            }
            catch (Exception e) when (e is SnapshotFormatException or FeatureLevelException)
            {
                continue;
            }

            usable++;
            WorkWith(machine, seed + (ulong)i);
        }

        Assert.InRange(usable, 300, 3_000);
    }

    [Fact]
    public void The_corpus_of_healthy_runs_can_be_written_anew()
    {
        (string, byte[])[] lines = [.. MakeHealthy()];
        Corpus.Update(lines);
        Assert.True(lines.Length > 100);
    }

    private static IEnumerable<byte[]> PartsOf(byte[] whole, bool isRestore)
    {
        byte[][] pieces = [.. whole.Chunk(1 + (whole.Length / 3))];
        for (int i = 0; i < pieces.Length; i++)
        {
            var part = new JuteWriter();
            if (isRestore)
            {
                CommandCodec.WriteRestorePart(part, 1_000, restoreId: 1, i + 1, pieces.Length, pieces[i]);
            }
            else
            {
                CommandCodec.WritePart(part, 1_000, i + 1, pieces.Length, pieces[i]);
            }

            yield return part.Written.ToArray();
        }
    }

    // Everything that a member does with a state: as the restored one of a group, and by itself.
    private static void WorkWith(CoordStateMachine machine, ulong seed)
    {
        long index = Math.Clamp(machine.LastApplied, 1, long.MaxValue / 2);
        if (machine.LastApplied <= index)
        {
            machine = machine.At(index, 1_000, EnsembleConfig.None, FeatureLevels.Latest);
            var grid = new Harness(machine);
            var script = new Script(seed, withQuotas: true);
            for (int i = 0; i < 20; i++)
            {
                script.Step(grid);
            }

            grid.Write(OpCode.RemoveRecursive, Body.PathInt("/a", -1));
            grid.Write(OpCode.Reconfig, Body.Of(new ReconfigRequest("", "", null, -1).Write));
            machine.CollectReapable(long.MaxValue, 100, []);
            ulong digest = machine.Digest;
            Assert.Equal(digest, CoordStateMachine.Restore(Harness.Finish(machine.BeginSnapshot())).Digest);
        }
    }

    private static IEnumerable<(string, byte[])> MakeHealthy()
    {
        var script = new Script(95, withQuotas: true) { WithNumbers = true };
        var grid = new Harness();
        for (int i = 0; i < 400; i++)
        {
            script.Step(grid);
            if (i % 100 == 99)
            {
                byte[] snapshot = [.. Harness.Finish(grid.Machine.BeginSnapshot()).SelectMany(c => c.ToArray())];
                yield return ("snapshot", snapshot);
            }
        }

        foreach (byte[] payload in grid.Log)
        {
            yield return ("entry", payload);
        }
    }
}
