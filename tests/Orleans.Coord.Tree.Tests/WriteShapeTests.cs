using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree.Tests;

/// <summary>What the bytes of a write tell before it runs.</summary>
public sealed class WriteShapeTests
{
    private const int Persistent = 0;
    private const int Ephemeral = 1;

    [Theory]
    [InlineData(true, OpCode.Delete)]
    [InlineData(false, OpCode.SetData)]
    [InlineData(true, OpCode.Delete, OpCode.Delete)]
    [InlineData(true, OpCode.Check, OpCode.RemoveRecursive)]
    [InlineData(false, OpCode.Check, OpCode.Check)]
    [InlineData(false, OpCode.Delete, OpCode.Create)]
    [InlineData(false, OpCode.Delete, OpCode.SetData)]
    public void A_write_frees_room_if_it_deletes_and_adds_nothing(bool expected, params OpCode[] ops)
    {
        (OpCode, byte[])[] parts = [.. ops.Select(static op => (op, op switch
        {
            OpCode.Create => Body.Create("/a", null, Persistent),
            OpCode.SetData => Body.SetData("/a", null, -1),
            _ => Body.PathInt("/a", -1),
        }))];
        (OpCode op, byte[] body) = parts is [var one] ? one : (OpCode.Multi, Body.Multi(parts));
        Assert.Equal(expected, WriteShape.FreesRoom(op, body));
        Assert.Equal(expected, WriteShape.FreesRoom(OpCode.Numbered, NumberedWriteTests.Wrap(1, 1, op, body)));
    }

    [Fact]
    public void A_short_list_that_becomes_a_long_one_weighs_as_much()
    {
        var machine = new CoordStateMachine();
        byte[] create = Body.Create("/a", null, Persistent, new Acl(Permissions.All, "auth", ""));
        Assert.Equal(1, machine.WeightOf(OpCode.Create, create, identityBytes: 200));
        Assert.InRange(machine.WeightOf(OpCode.Create, create, identityBytes: 3_000), 20, 40);
        Assert.Equal(1, machine.WeightOf(OpCode.Create, Body.Create("/a", null, Persistent), identityBytes: 3_000));
    }

    [Fact]
    public void A_multi_weighs_more_if_each_operation_is_judged_for_many_identities()
    {
        var machine = new CoordStateMachine();
        byte[] multi = Body.Multi([.. Enumerable.Repeat((OpCode.Check, Body.PathInt("/", -1)), 100)]);
        Assert.InRange(machine.WeightOf(OpCode.Multi, multi, identityBytes: 200), 100, 110);
        Assert.InRange(machine.WeightOf(OpCode.Multi, multi, identityBytes: 3_000), 500, 700);
    }

    [Fact]
    public void The_largest_ordinary_multi_has_few_enough_names()
    {
        const string Folder = "/clickhouse/tables/01/database/table/replicas/replica-1/parts";
        Acl[] acl = [Acl.Open, Acl.Open, Acl.Open];
        Assert.False(HasTooManyNames(CoordLimits.MaxWriteZnodes, i => (OpCode.Create, Body.Create(
            $"{Folder}/202612_{i}_{i}_0/checksums", null, Persistent, acl))));
    }

    [Fact]
    public void A_frame_of_deep_paths_has_too_many_names_only_if_they_differ()
    {
        string deep = string.Concat(Enumerable.Repeat("/a", 250));
        Assert.False(HasTooManyNames(2_000, _ => (OpCode.Check, Body.PathInt(deep, -1))));
        Assert.True(HasTooManyNames(2_000, i => (OpCode.Check, Body.PathInt($"/{i}{deep}", -1))));
    }

    [Fact]
    public void Megabytes_of_one_path_or_of_duplicates_in_a_list_are_too_many_names()
    {
        Acl[] acl = [.. Enumerable.Repeat(Acl.Open, 300_000)];
        (OpCode Op, byte[] Body)[] writes =
        [
            (OpCode.SetAcl, Body.SetAcl("/a", -1, acl)),
            (OpCode.Create, Body.Create("/a", null, Persistent, acl)),
            (OpCode.Multi, Body.Multi((OpCode.Create, Body.Create("/a", null, Persistent, acl)))),
            (OpCode.Delete, Body.PathInt("/" + new string('é', 5_000_000), -1)),
        ];
        Assert.All(writes, static one => Assert.InRange(
            WriteShape.Measure(one.Op, one.Body).Names, CoordLimits.MaxWriteNames + 1, long.MaxValue));
    }

    [Theory]
    [InlineData(Persistent, false)]
    [InlineData(Ephemeral, true)]
    public void The_mode_tells_whether_a_write_creates_an_ephemeral(int mode, bool expected)
    {
        byte[] create = Body.Create("/a", null, mode);
        Assert.Equal(expected, WriteShape.CreatesEphemeral(OpCode.Create, create));
        Assert.Equal(
            expected,
            WriteShape.CreatesEphemeral(
                OpCode.Numbered, NumberedWriteTests.Wrap(1, 1, OpCode.Create, create)));
        byte[] multi = Body.Multi((OpCode.Delete, Body.PathInt("/b", -1)), (OpCode.Create, create));
        Assert.Equal(expected, WriteShape.CreatesEphemeral(OpCode.Multi, multi));
    }

    [Fact]
    public void What_cannot_be_read_creates_nothing()
    {
        Assert.False(WriteShape.CreatesEphemeral(OpCode.Create, [1, 2, 3]));
        Assert.False(WriteShape.CreatesEphemeral(OpCode.Multi, [1, 2, 3]));
        Assert.False(WriteShape.CreatesEphemeral(OpCode.Delete, Body.PathInt("/a", -1)));
    }

    private static bool HasTooManyNames(int count, Func<int, (OpCode, byte[])> operation) =>
        WriteShape.Measure(OpCode.Multi, Body.Multi([.. Enumerable.Range(0, count).Select(operation)])).Names
        > CoordLimits.MaxWriteNames;
}
