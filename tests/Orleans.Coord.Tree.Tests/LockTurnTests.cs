using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree.Tests;

public sealed class LockTurnTests
{
    private readonly Harness _grid = new();

    public LockTurnTests()
    {
        _grid.Open(7);
        _grid.Open(8);
        _grid.Create("/l");
    }

    [Fact]
    public void Names_the_contender_and_the_two_before_it()
    {
        string[] line = [Enter(7, "a__lock__"), Enter(8, "_c_b-lock-"), Enter(7, "c__lock__"), Enter(8, "d__lock__")];
        _grid.Create("/l/other");
        Assert.Equal($"0: {line[0]}", Ask(7, line[0]));
        Assert.Equal($"1: {line[1]} {line[0]}", Ask(8, line[1]));
        Assert.Equal($"3: {line[3]} {line[2]} {line[1]}", Ask(8, line[3]));
        // The beginning of the name is enough, because the client does not know the rest while it creates the znode.
        Assert.Equal($"2: {line[2]} {line[1]} {line[0]}", Ask(7, "c__lock__"));
    }

    [Fact]
    public void Readers_wait_for_writers_only()
    {
        string[] line = [Enter(7, "a__rlock__"), Enter(8, "b__lock__"), Enter(7, "c__rlock__"), Enter(8, "d__READ__")];
        Assert.Equal($"0: {line[0]}", Ask(7, line[0]));
        Assert.Equal($"1: {line[1]} {line[0]}", Ask(8, line[1]));
        Assert.Equal($"1: {line[3]} {line[1]}", Ask(8, line[3]));
    }

    [Fact]
    public void Watches_those_that_it_names()
    {
        string[] line = [Enter(7, "a__lock__"), Enter(7, "b__lock__"), Enter(8, "c__lock__")];
        Ask(8, line[2], watch: true);
        _grid.Delete($"/l/{line[0]}", session: 7);
        Assert.Equal([$"8 NodeDeleted /l/{line[0]}"], _grid.Events);
        _grid.Delete($"/l/{line[1]}", session: 7);
        Assert.Equal([$"8 NodeDeleted /l/{line[1]}"], _grid.Events);
        _grid.Delete($"/l/{line[2]}", session: 8);
        Assert.Equal([$"8 NodeDeleted /l/{line[2]}"], _grid.Events);
    }

    [Fact]
    public void Watches_nothing_if_nobody_is_before_it_or_nobody_waits()
    {
        string[] line = [Enter(7, "a__lock__"), Enter(8, "b__lock__")];
        Ask(7, line[0], watch: true);
        Ask(8, line[1]);
        Assert.Equal(0, _grid.Machine.Watches.Count);
    }

    [Fact]
    public void A_session_is_not_told_of_what_is_before_its_own_contender()
    {
        string[] line = [Enter(8, "a__lock__"), Enter(7, "b__lock__"), Enter(7, "c__lock__")];
        Assert.Equal($"2: {line[2]} {line[1]}", Ask(7, line[2], watch: true));
        Assert.Equal(2, _grid.Machine.Watches.Count);
    }

    [Fact]
    public void Refuses_what_it_cannot_answer()
    {
        string name = Enter(7, "a__lock__");
        Assert.Equal(CoordErrorCode.NoNode, Read(7, "/none", name));
        Assert.Equal(CoordErrorCode.NoNode, Read(7, "/l", "b__lock__"));
        _grid.Create("/l/ready");
        Assert.Equal(CoordErrorCode.NoNode, Read(7, "/l", "ready"));
        Assert.Equal(CoordErrorCode.MarshallingError, _grid.Read(OpCode.GetTurn, new byte[6], 7));
    }

    [Fact]
    public void Whoever_would_get_no_event_is_refused()
    {
        var unreadable = new Acl(Permissions.All & ~Permissions.Read, "world", "anyone");
        _grid.Create("/l/a__lock__0000000000", acl: unreadable);
        string name = Enter(7, "b__lock__");
        Assert.Equal(CoordErrorCode.NoAuth, Read(7, "/l", name, watch: true));
        Assert.Equal(0, _grid.Machine.Watches.Count);
        _grid.Create("/secret", acl: unreadable);
        Assert.Equal(CoordErrorCode.NoAuth, Read(7, "/secret", name));
    }

    [Fact]
    public void Refuses_a_watch_without_room()
    {
        Enter(7, "a__lock__");
        string name = Enter(8, "b__lock__");
        _grid.Machine.Watches.Limits = new() { MaxOfSession = 1 };
        Assert.Equal(CoordErrorCode.ThrottledOp, Read(8, "/l", name, watch: true));
        Assert.Equal(CoordErrorCode.Ok, Read(8, "/l", name));
    }

    [Fact]
    public void Refuses_a_very_long_line()
    {
        string name = Enter(7, "a__lock__");
        for (int i = 1; i < CoordLimits.MaxLockContenders; i++)
        {
            _grid.Create($"/l/{i}");
        }

        Assert.Equal(CoordErrorCode.Ok, Read(7, "/l", name));
        _grid.Create("/l/one-more");
        Assert.Equal(CoordErrorCode.BadArguments, Read(7, "/l", name));
    }

    // Creates an ephemeral sequential znode and returns its name.
    private string Enter(long session, string prefix)
    {
        Assert.Equal(CoordErrorCode.Ok, _grid.Create($"/l/{prefix}", flags: 3, session: session));
        return _grid.CreatedPath()["/l/".Length..];
    }

    private CoordErrorCode Read(long session, string path, string name, bool watch = false) => _grid.Read(
        OpCode.GetTurn,
        Body.Of(w =>
        {
            w.WriteString(path);
            w.WriteString(name);
            w.WriteBool(watch);
        }),
        session);

    private string Ask(long session, string name, bool watch = false)
    {
        Assert.Equal(CoordErrorCode.Ok, Read(session, "/l", name, watch));
        var reader = new JuteReader(_grid.Reply.Written);
        string answer = $"{reader.ReadInt()}:";
        for (int left = reader.ReadInt(); left > 0; left--)
        {
            string contender = reader.ReadText();
            Assert.Equal(_grid.Machine.Tree.Find(Harness.Bytes($"/l/{contender}"))!.Value.ToStat(), reader.ReadStat());
            answer += $" {contender}";
        }

        Assert.True(reader.Rest.IsEmpty && !reader.Failed);
        return answer;
    }
}
