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
    public async Task A_session_neither_sends_nor_changes_the_request_context_of_its_creator()
    {
        byte[] large = new byte[50_000];
        RequestContext.Set("baggage", large);
        await using CoordClient session = grid.Client.NewCoordClient(TestGrid.Patient);
        Assert.NotNull(await session.ExistsAsync("/").Soon());
        Assert.Same(large, RequestContext.Get("baggage"));
        Assert.Null(RequestContext.Get(CallerCredentials.SecretKey));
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
        CallerLease[] leases = [.. Enumerable.Range(0, 256).Select(i => Lease(callers, i))];
        ZnodeException refused = Assert.Throws<ZnodeException>(() => Lease(callers, 256));
        Assert.Equal(CoordErrorCode.ThrottledOp, refused.Code);
        Assert.Contains("256 callers", refused.Message, StringComparison.Ordinal);
        // Those that are there are served, and the anonymous caller always has a place.
        Lease(callers, 223).Dispose();
        callers.Lease([]).Dispose();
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
