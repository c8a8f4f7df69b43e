using Orleans.Coord.Jute;
using static Orleans.Coord.Client.Tests.Bodies;

namespace Orleans.Coord.Client.Tests;

/// <summary>A write that may have happened is never reported as refused.</summary>
public sealed class OutcomeTests
{
    private const string Numbered = "orleans.coord 1\nnumbered-writes 1\n";

    [Theory]
    [InlineData(null, 2_000)]
    [InlineData(Numbered, 2_000)]
    [InlineData(null, 3)]
    [InlineData(Numbered, 3)]
    public async Task A_write_whose_answer_is_too_large_or_too_short_is_unknown(string? extensions, int bytes)
    {
        using var server = new FakeServer();
        await using CoordClient client = server.NewClient("/root", options => options.MaxReplyBytes = 1_000);
        using FakeConnection connection = await server.WelcomeAsync(extensions: extensions);
        Task write = client.SetAsync("/a", default);
        await connection.ReplyAsync(await connection.NextAsync(), 1, writer => writer.WriteRaw(new byte[bytes]));
        Assert.Equal(CoordErrorCode.MarshallingError, (await CauseAsync(write)).Code);
        Assert.Equal(0, client.Session.Numbers.Unanswered);
    }

    [Fact]
    public async Task A_write_that_is_too_large_to_send_again_is_unknown()
    {
        using var server = new FakeServer();
        await using CoordClient client = server.NewClient(configure: options => options.MaxRequestBytes = 1_000);
        List<Acl> acl = [.. client.Session.Options.DefaultAcl];
        Task write = client.CreateAsync("/a", default, acl: acl);
        await LoseAnswerAsync(server);
        acl.AddRange(Enumerable.Repeat(acl[0], 100));
        using FakeConnection second = await server.WelcomeAsync(extensions: Numbered);
        Assert.Equal(CoordErrorCode.BadArguments, (await CauseAsync(write)).Code);
        Assert.Equal(0, client.Session.Numbers.Unanswered);
    }

    [Theory]
    [InlineData(CoordErrorCode.SystemError)]
    [InlineData(CoordErrorCode.NotReadOnly)]
    [InlineData(CoordErrorCode.EphemeralOnLocalSession)]
    [InlineData(CoordErrorCode.SessionClosedRequireSaslAuth)]
    [InlineData(CoordErrorCode.SessionMoved)]
    public async Task A_refusal_that_ignores_the_number_is_unknown_for_a_repeat_only(CoordErrorCode code)
    {
        using var server = new FakeServer();
        await using CoordClient client = server.NewClient();
        Task write = client.SetAsync("/a", default);
        using FakeConnection second = await RefuseRepeatAsync(server, code);
        Assert.Equal(code, (await CauseAsync(write)).Code);

        Task fresh = client.SetAsync("/a", Bytes("1"));
        await second.ReplyAsync(await second.ExpectAsync(OpCode.Numbered), code);
        Assert.Equal(code, (await Assert.ThrowsAsync<CoordException>(() => fresh.Soon())).Code);
    }

    [Fact]
    public async Task A_repeated_transaction_that_is_turned_away_is_unknown()
    {
        using var server = new FakeServer();
        await using CoordClient client = server.NewClient();
        Task commit = client.CreateTransaction().Delete("/a").TryCommitAsync();
        using FakeConnection second = await RefuseRepeatAsync(server, CoordErrorCode.SystemError);
        await Assert.ThrowsAsync<OutcomeUnknownException>(() => commit.Soon());
    }

    [Fact]
    public async Task A_repeat_that_finds_its_session_expired_is_lost_and_unknown()
    {
        using var server = new FakeServer();
        await using CoordClient client = server.NewClient();
        Task write = client.SetAsync("/a", default);
        using FakeConnection second = await RefuseRepeatAsync(server, CoordErrorCode.SessionExpired);
        Assert.True((await Assert.ThrowsAsync<SessionLostException>(() => write.Soon())).OutcomeUnknown);
        await client.WaitForStateAsync(SessionState.Expired).Soon();
    }

    [Theory]
    [InlineData(CoordErrorCode.BadVersion)]
    [InlineData(CoordErrorCode.NoAuth)]
    [InlineData(CoordErrorCode.ThrottledOp)]
    public async Task A_refusal_that_respects_the_number_is_the_outcome_of_a_repeat(CoordErrorCode code)
    {
        using var server = new FakeServer();
        await using CoordClient client = server.NewClient();
        Task write = client.SetAsync("/a", default);
        using FakeConnection second = await RefuseRepeatAsync(server, code);
        Assert.Equal(code, (await Assert.ThrowsAsync<CoordException>(() => write.Soon())).Code);
    }

    private static async Task LoseAnswerAsync(FakeServer server)
    {
        using FakeConnection first = await server.WelcomeAsync(extensions: Numbered);
        await first.ExpectAsync(OpCode.Numbered);
    }

    private static async Task<FakeConnection> RefuseRepeatAsync(FakeServer server, CoordErrorCode code)
    {
        await LoseAnswerAsync(server);
        FakeConnection second = await server.WelcomeAsync(extensions: Numbered);
        await second.ReplyAsync(await second.ExpectAsync(OpCode.Numbered), code);
        return second;
    }

    private static async Task<CoordException> CauseAsync(Task write)
    {
        OutcomeUnknownException unknown = await Assert.ThrowsAsync<OutcomeUnknownException>(() => write.Soon());
        CoordException cause = Assert.IsType<CoordException>(unknown.InnerException);
        Assert.Equal("/a", unknown.Path);
        Assert.Contains(cause.Message, unknown.Message, StringComparison.Ordinal);
        return cause;
    }
}
