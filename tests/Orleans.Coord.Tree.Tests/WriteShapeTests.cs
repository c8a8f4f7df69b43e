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
}
