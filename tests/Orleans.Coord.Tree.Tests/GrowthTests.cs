using Orleans.Coord.Jute;
using static Orleans.Coord.CoordErrorCode;

namespace Orleans.Coord.Tree.Tests;

/// <summary>Large tables grow and shrink in small steps. These tests measure what each step allocates.</summary>
public sealed class GrowthTests
{
    private const int Znodes = 70_000;

    // One step may need a new block of the arena, of the registry and of the history.
    private const int StepBytes = 400_000;
    private readonly Harness _grid = new();

    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void Ephemerals_and_containers_come_and_go_in_small_steps(int flags)
    {
        _grid.Open(1);
        InSmallSteps(i => _grid.Write(flags == 1 ? OpCode.Create : OpCode.CreateContainer, Create(i), session: 1));
        InSmallSteps(i => _grid.Delete($"/{i}"));

        byte[] Create(int i) => Body.Create($"/{i}", [], flags, [Acl.Open]);
    }

    [Fact]
    public void The_end_of_a_session_finds_its_oldest_ephemeral_without_a_copy_of_all()
    {
        _grid.Open(1);
        InSmallSteps(i => _grid.Create($"/{i}", flags: 1, session: 1));
        _grid.Delete("/0");
        long before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Equal("1"u8, new OwnedByAge(_grid.Machine.Tree, sessionId: 1).Oldest!.Value.Name);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, StepBytes);
    }

    [Fact]
    public void Lists_come_and_go_in_small_steps_while_a_snapshot_keeps_them()
    {
        InSmallSteps(i => _grid.Create($"/{i}", acl: Own(i)));
        ulong digest = _grid.Machine.Digest;
        long before = GC.GetAllocatedBytesForCurrentThread();
        TreeSnapshot snapshot = _grid.Machine.BeginSnapshot();
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, StepBytes);
        InSmallSteps(i => _grid.Delete($"/{i}"));
        Assert.Equal(digest, CoordStateMachine.Restore(Harness.Finish(snapshot)).Digest);
    }

    [Fact]
    public void A_snapshot_has_exactly_the_lists_of_its_start()
    {
        const int Lists = 2_000;
        InSmallSteps(i => _grid.Create($"/{i}", acl: Own(i)), Lists);
        // A long gap in the table.
        InSmallSteps(i => _grid.Delete($"/{500 + i}"), Lists / 2);
        (string content, int count) = (TreeDump.Of(_grid.Machine), _grid.Machine.Tree.Acls.Count);
        TreeSnapshot snapshot = _grid.Machine.BeginSnapshot();
        var random = new SplitMix64(1);
        List<ReadOnlyMemory<byte>> chunks = [];
        while (!snapshot.IsFinished)
        {
            var chunk = new JuteWriter();
            snapshot.NextSlice(chunk, maxZnodes: 1, out _);
            chunks.Add(chunk.WrittenMemory);
            _grid.SetAcl($"/{random.Below(Lists)}", -1, Own(random.Below(Lists)));
        }

        CoordStateMachine restored = CoordStateMachine.Restore(chunks);
        Assert.Equal((content, count), (TreeDump.Of(restored), restored.Tree.Acls.Count));
    }

    private static Acl[] Own(int number) => [Acl.Open, new(Permissions.Read, "digest", $"{number}:x")];

    private void InSmallSteps(Func<int, CoordErrorCode> step, int count = Znodes)
    {
        for (int i = 0; i < count; i++)
        {
            _grid.Log.Clear();
            long before = GC.GetAllocatedBytesForCurrentThread();
            Assert.Equal(Ok, step(i));
            Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, StepBytes);
        }
    }
}
