using System.Text;
using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Client;
using Orleans.Coord.Grains.Znodes;
using Orleans.Runtime;

namespace Orleans.Coord.Grains.Tests;

/// <summary>Who calls: shown in the request context, and checked.</summary>
[Collection(nameof(TestGrid))]
public sealed class CallerTests(TestGrid grid)
{
    private static readonly Acl _whoeverMadeIt = new(Permissions.All, "auth", "");

    private IZnodeBatchGrain Batch => grid.Client.GetGrain<IZnodeBatchGrain>(0);

    [Fact]
    public async Task A_digest_opens_what_its_list_names_and_another_does_not()
    {
        IZnodeGrain znode = Znode("/digest");
        await AsAsync(
            () => znode.CreateAsync("s"u8.ToArray(), acl: [_whoeverMadeIt]), CallerCredential.Digest("ann", "secret"));
        ZnodeValue value = await AsAsync(() => znode.GetAsync(), CallerCredential.Digest("ann", "secret"));
        Assert.Equal("s"u8, value.Data);
        Assert.Equal(CoordErrorCode.NoAuth, await CodeOf(() => znode.GetAsync()));
        Assert.Equal(
            CoordErrorCode.NoAuth,
            await CodeOf(() => AsAsync(() => znode.GetAsync(), CallerCredential.Digest("ann", "guess"))));
        // The same rights as over the wire.
        CoordClientOptions options = TestGrid.Patient;
        options.Auth.Add(CoordAuth.Digest("ann", "secret"));
        await using CoordClient session = grid.Client.NewCoordClient(options);
        ZnodeData data = await session.GetAsync("/digest");
        Assert.Equal("s"u8, data.Data.Span);
    }

    [Fact]
    public async Task A_large_request_context_is_refused_whatever_it_contains()
    {
        const int TooMuch = CoordLimits.MaxCallContextBytes + 1;
        IZnodeWatchGrain stream = grid.Client.GetGrain<IZnodeWatchGrain>(Guid.NewGuid());
        Func<Task>[] calls =
        [
            () => Znode("/").GetAsync(), () => Batch.ReadAsync([ZnodeRead.Stat("/")]),
            () => stream.ReadAsync("/", ZnodeScope.Znode, 0).FirstAsync().AsTask(),
        ];
        object[] values =
        [
            new string('x', TooMuch), new byte[TooMuch], new List<int>(new int[TooMuch]), new int[TooMuch / 3],
            Enumerable.Range(0, 2_000).Select(static i => $"{i}").ToArray(),
            Enumerable.Range(0, 1_000).ToDictionary(static i => $"{i}", static _ => ""),
        ];
        foreach (object large in values)
        {
            RequestContext.Set("baggage", large);
            foreach (Func<Task> call in calls)
            {
                var refusal = await Assert.ThrowsAsync<ZnodeException>(call);
                Assert.Equal(CoordErrorCode.BadArguments, refusal.Code);
                Assert.Contains("RequestContext", refusal.Message, StringComparison.Ordinal);
            }
        }

        // A silo's own grains may pass on whatever they have.
        await grid.Silo(0).GetRequiredService<IGrainFactory>().GetGrain<IZnodeGrain>("/").GetAsync();
        RequestContext.Set("baggage", new string('x', 8_192));
        await Znode("/").GetAsync();
    }

    [Fact]
    public async Task A_session_neither_sends_nor_changes_the_request_context_of_its_creator()
    {
        byte[] large = new byte[CoordLimits.MaxCallContextBytes];
        RequestContext.Set("baggage", large);
        await using CoordClient session = grid.Client.NewCoordClient(TestGrid.Patient);
        Assert.NotNull(await session.ExistsAsync("/").Soon());
        Assert.Same(large, RequestContext.Get("baggage"));
        Assert.Null(RequestContext.Get(CallerCredentials.SecretKey));
    }

    [Fact]
    public async Task Changes_that_nobody_takes_free_their_memory_and_are_read_again()
    {
        var replicas = new LocalReplicas(grid.Members[0].Id) { MaxUnreadBytes = 8 << 20 };
        replicas.Add(grid.Members[0].Replicas.Own);
        using var session = new SiloSession(replicas, []);
        long zxid = (await session.AskAsync(ZnodeRequest.Ensure("/not-taken", []))).Zxid;
        replicas.Unsent.Add(session, 3 << 20);
        using var stream = new ChangeStream(session, replicas.Unsent, "/not-taken", ZnodeScope.Znode, zxid - 1);
        Func<ZnodeChanges> take = await stream.NextAsync(default);
        await Eventually.TrueAsync(() =>
        {
            GC.Collect();
            return take() is ([], _);
        }, "the changes are freed");
        Assert.True(take() is (_, long position) && position == zxid - 1);

        ZnodeChange[] again = [];
        for (int attempt = 0; attempt < 10 && again.Length == 0; attempt++)
        {
            (again, _) = (await stream.NextAsync(default))();
        }

        Assert.Equal(zxid, Assert.Single(again).Zxid);
    }

    [Fact]
    public async Task A_huge_answer_stays_in_its_buffer_and_counts_as_unsent()
    {
        var replicas = new LocalReplicas(grid.Members[0].Id) { MaxUnreadBytes = 8 << 20 };
        replicas.Add(grid.Members[0].Replicas.Own);
        var connection = new SiloConnection(replicas);
        connection.Start(timeoutMs: 40_000, []);
        byte[] data = System.Security.Cryptography.RandomNumberGenerator.GetBytes(1_000_000);
        await connection.AskAsync(ZnodeRequest.Ensure("/huge-answer", data));
        ZnodeRequest[] gets = [.. Enumerable.Repeat(ZnodeRequest.Read(Jute.OpCode.GetData, "/huge-answer"), 10)];
        Answer huge = await connection.AskAsync(ZnodeRequest.Multi(Jute.OpCode.MultiRead, gets));
        Assert.True(replicas.Unsent.IsFull);
        Assert.Equal(gets.Length, huge.Body.Span.Count(data));

        // A copy would begin with the body, and not with the frame's header.
        Assert.True(System.Runtime.InteropServices.MemoryMarshal.TryGetArray(huge.Body, out ArraySegment<byte> place));
        Assert.NotEqual(0, place.Offset);
        connection.Leave();
    }

    [Fact]
    public async Task Refused_answers_keep_no_calls_out_and_a_write_that_has_happened_is_never_refused()
    {
        var replicas = new LocalReplicas(grid.Members[0].Id) { MaxUnreadBytes = 8 << 20 };
        replicas.Add(grid.Members[0].Replicas.Own);
        var connection = new SiloConnection(replicas);
        connection.Start(timeoutMs: 40_000, []);
        await connection.AskAsync(ZnodeRequest.Ensure("/refused-answers", new byte[1_000_000]));
        List<Answer> kept = [];
        for (int i = 0; i < 20; i++)
        {
            kept.Add(await connection.AskAsync(ZnodeRequest.Read(Jute.OpCode.GetData, "/refused-answers")));
        }

        Assert.Equal((true, false), (replicas.Unsent.IsFull, replicas.Unsent.IsOver));
        Assert.Equal((1_000_000, CoordErrorCode.ThrottledOp), (kept[0].Data?.Length, kept[^1].Code));

        ZnodeRequest[] sets = [.. Enumerable.Repeat(ZnodeRequest.Set("/refused-answers", [], -1), 100)];
        Answer written = await connection.AskAsync(ZnodeRequest.Multi(Jute.OpCode.Multi, sets));
        Assert.Equal((CoordErrorCode.Ok, true), (written.Code, written.Body.Length > UnsentAnswers.LargeBytes));
        GC.KeepAlive(kept);
        connection.Leave();
    }

    [Fact]
    public async Task Sessions_whose_clients_do_not_read_keep_no_calls_out()
    {
        const long TooMuch = 1L << 40;
        var log = new Sessions.OutputLog(new(0), () => { });
        Array.ForEach([.. grid.Members], member => member.Replicas.Unread.Change(log, 0, TooMuch));
        try
        {
            await Znode("/").GetAsync();
        }
        finally
        {
            Array.ForEach([.. grid.Members], member => member.Replicas.Unread.Change(log, TooMuch, 0));
        }
    }

    [Fact]
    public async Task Silos_with_too_much_under_way_refuse_more_calls()
    {
        foreach (TestMember member in grid.Members)
        {
            member.Replicas.Calls.Add(member.Replicas.MaxUnreadBytes + 1);
        }

        try
        {
            Assert.Equal(CoordErrorCode.ThrottledOp, await CodeOf(() => Znode("/").GetAsync()));
        }
        finally
        {
            foreach (TestMember member in grid.Members)
            {
                member.Replicas.Calls.Add(-member.Replicas.MaxUnreadBytes - 1);
            }
        }

        await Znode("/").GetAsync();
    }

    [Fact]
    public async Task A_token_is_judged_by_the_hosts_own_provider()
    {
        IZnodeGrain znode = Znode("/token");
        var bob = new Acl(Permissions.All, "token", "bob");
        await AsAsync(() => znode.CreateAsync([], acl: [bob]), TestTokens.Of("bob"));
        await AsAsync(() => znode.SetAsync("b"u8.ToArray()), TestTokens.Of("bob"));
        Assert.Equal(CoordErrorCode.NoAuth, await CodeOf(() => znode.SetAsync([])));
        Assert.Equal(
            CoordErrorCode.NoAuth, await CodeOf(() => AsAsync(() => znode.SetAsync([]), TestTokens.Of("eve"))));
        Acl[] both = await AsAsync(
            () => Batch.WhoAmIAsync(), TestTokens.Of("bob"), CallerCredential.Digest("ann", "secret"));
        Assert.Equal(
            [new Acl(Permissions.None, "token", "bob"), new Acl(Permissions.None, "digest", "ann")], both);
        Assert.Empty(await Batch.WhoAmIAsync());
    }

    [Theory]
    [InlineData("token", "bob")]
    [InlineData("token", "")]
    [InlineData("super", "")]
    [InlineData("world", "anyone")]
    [InlineData("x509", "CN=bob")]
    [InlineData("sasl", "bob")]
    [InlineData("none", "bob")]
    public async Task Who_claims_what_nobody_vouches_for_is_refused_and_never_served_as_nobody(
        string scheme, string secret)
    {
        var claim = new CallerCredential(scheme, Encoding.UTF8.GetBytes(secret));
        Assert.Equal(CoordErrorCode.AuthFailed, await CodeOf(() => AsAsync(() => Znode("/").GetAsync(), claim)));
        Assert.Equal(
            CoordErrorCode.AuthFailed, await CodeOf(() => AsAsync(() => Znode("/claimed").CreateAsync([]), claim)));
        Assert.Equal(
            CoordErrorCode.AuthFailed,
            await CodeOf(() => AsAsync(() => Batch.ReadAsync([ZnodeRead.Data("/")]), claim, TestTokens.Of("bob"))));
        Assert.Equal(
            CoordErrorCode.AuthFailed,
            await CodeOf(() => AsAsync(
                async () => await Znode("/").WatchAsync(since: 0).GetAsyncEnumerator().MoveNextAsync(), claim)));
        Assert.Null(await Znode("/claimed").ExistsAsync());
    }

    [Fact]
    public async Task An_address_is_no_proof()
    {
        var address = new Acl(Permissions.All, "ip", "127.0.0.1");
        await Znode("/address").CreateAsync([], acl: [address]);
        Assert.Equal(CoordErrorCode.NoAuth, await CodeOf(() => Znode("/address").GetAsync()));
        Assert.Equal(
            CoordErrorCode.NoAuth,
            await CodeOf(() => AsAsync(
                () => Znode("/address").GetAsync(), new CallerCredential("ip", "127.0.0.1"u8.ToArray()))));
    }

    [Fact]
    public async Task What_are_no_credentials_is_refused()
    {
        object[] shown =
        [
            "ann:secret", 7, new CallerCredential[] { null! },
            new[] { new CallerCredential("digest", null!) }, new[] { new CallerCredential(null!, []) },
            new[] { new CallerCredential(new string('s', 65), []) },
            new[] { new CallerCredential("digest", new byte[5_000]) },
            Enumerable.Repeat(TestTokens.Of("bob"), 9).ToArray(),
        ];
        foreach (object value in shown)
        {
            RequestContext.Set(CallerCredentials.ContextKey, value);
            Assert.Equal(CoordErrorCode.BadArguments, await CodeOf(() => Znode("/").GetAsync()));
            CallerCredentials.Clear();
        }

        Assert.Throws<ArgumentOutOfRangeException>(
            () => CallerCredentials.Set([.. Enumerable.Repeat(TestTokens.Of("bob"), 9)]));
        Assert.DoesNotContain("secret", $"{CallerCredential.Digest("ann", "secret")}", StringComparison.Ordinal);
    }

    [Fact]
    public async Task Callers_who_come_and_go_are_forgotten_and_those_who_stay_are_served()
    {
        IZnodeGrain root = grid.Silo(0).GetRequiredService<IGrainFactory>().GetGrain<IZnodeGrain>("/");
        for (int i = 0; i < 300; i++)
        {
            var stranger = CallerCredential.Digest($"stranger-{i}", "x");
            CoordErrorCode code = await CodeOrOk(() => AsAsync(() => root.GetAsync(atLeast: 0), stranger));
            // So many within a second that none is idle: the next one has to wait.
            Assert.Contains(code, (CoordErrorCode[])[CoordErrorCode.Ok, CoordErrorCode.ThrottledOp]);
        }

        Assert.InRange(grid.Silo(0).GetRequiredService<CallerSessions>().Count, 1, 256);
        await root.GetAsync();
        // Once they have been idle for a second, as many others take their places; the tests that follow find room.
        await Eventually.TrueAsync(async () =>
        {
            for (int i = 0; i < 50; i++)
            {
                var other = CallerCredential.Digest($"other-{i}", "x");
                if (await CodeOrOk(() => AsAsync(() => root.GetAsync(atLeast: 0), other)) != CoordErrorCode.Ok)
                {
                    return false;
                }
            }

            return true;
        }, "fifty other callers are served");
    }

    [Fact]
    public void A_caller_for_whom_no_place_is_left_is_told_to_try_again()
    {
        using var callers = new CallerSessions(new LocalReplicas(new ReplicaId(1)));
        CallerLease[] leases = [.. Enumerable.Range(0, 224).Select(i => Lease(callers, i))];
        ZnodeException refused = Assert.Throws<ZnodeException>(() => Lease(callers, 224));
        Assert.Equal(CoordErrorCode.ThrottledOp, refused.Code);
        Assert.Contains("256 callers", refused.Message, StringComparison.Ordinal);
        // Those that are there are served, and the anonymous caller always has a place.
        Lease(callers, 223).Dispose();
        callers.Lease([]).Dispose();

        // The last places are for other clients.
        CallerCredentials.Set(CallerCredential.Digest("another client", "x"));
        CallerSessions.NoteClient(1);
        callers.Lease().Dispose();
        Array.ForEach(leases, lease => lease.Dispose());
    }

    [Fact]
    public async Task A_client_that_is_refused_closes_no_idle_sessions_of_others()
    {
        using var callers = new CallerSessions(new LocalReplicas(new ReplicaId(1)));
        CallerLease[] leases = [.. Enumerable.Range(0, 224).Select(i => Lease(callers, i))];
        CallerCredentials.Set(CallerCredential.Digest("another client", "x"));
        CallerSessions.NoteClient(1);
        callers.Lease().Dispose();
        // A caller counts as idle after a second.
        await Task.Delay(1_100);

        CallerSessions.NoteClient(0);
        Assert.Throws<ZnodeException>(() => Lease(callers, 224));
        Assert.Equal(225, callers.Count);
        Array.ForEach(leases, lease => lease.Dispose());
    }

    private static CallerLease Lease(CallerSessions callers, int caller) =>
        callers.Lease([CallerCredential.Digest($"caller-{caller}", "x")]);

    private IZnodeGrain Znode(string path) => grid.Client.GetGrain<IZnodeGrain>(path);

    private static async Task<T> AsAsync<T>(Func<Task<T>> call, params CallerCredential[] credentials)
    {
        CallerCredentials.Set(credentials);
        try
        {
            return await call();
        }
        finally
        {
            CallerCredentials.Clear();
        }
    }

    private static async Task<CoordErrorCode> CodeOrOk(Func<Task> call)
    {
        try
        {
            await call();
            return CoordErrorCode.Ok;
        }
        catch (ZnodeException e)
        {
            return e.Code;
        }
    }

    private static async Task<CoordErrorCode> CodeOf(Func<Task> call) =>
        (await Assert.ThrowsAsync<ZnodeException>(call)).Code;
}
