using System.Buffers.Binary;
using Orleans.Coord.Grains;
using Orleans.Core.Internal;

namespace Orleans.Coord.HostileGrains;

/// <summary>What an Orleans client can do to the silos, by intent or by mistake.</summary>
internal sealed class Attacks(IGrainFactory grains, TimeSpan time)
{
    private static readonly byte[] _large = new byte[900_000];

    /// <summary>Paths that are none, and arguments that are null, too large or out of range.</summary>
    public async Task<Tally> Arguments()
    {
        string[] paths =
        [
            "x", "//", "/a//b", "/a/", "/a/../b", "/.", "/\0", "/\u0001", "\\", "/\uD800",
            "/" + new string('p', 60_000), "/" + new string('n', 20_000),
            string.Concat(Enumerable.Repeat("/d", 300)),
        ];
        var tally = new Tally();
        foreach (string path in paths)
        {
            IZnodeGrain znode = grains.GetGrain<IZnodeGrain>(path);
            await tally.CountAsync(() => znode.CreateAsync([]));
            await tally.CountAsync(() => znode.EnsureAsync([]));
            await tally.CountAsync(() => znode.SetAsync([]));
            await tally.CountAsync(() => znode.SetAclAsync([Acl.Open]));
            await tally.CountAsync(() => znode.DeleteAsync());
            await tally.CountAsync(() => znode.DeleteSubtreeAsync());
            await tally.CountAsync(() => znode.GetAsync());
            await tally.CountAsync(() => znode.ExistsAsync());
            await tally.CountAsync(() => znode.GetChildrenAsync());
            await tally.CountAsync(() => znode.GetEphemeralsAsync());
            await tally.CountAsync(() => znode.GetAllChildrenNumberAsync());
            await tally.CountAsync(() => znode.ListSubtreeAsync());
            await tally.CountAsync(() => znode.GetAclAsync());
            await tally.CountAsync(() => znode.SyncAsync());
            await tally.CountAsync(() => WatchAsync(znode, ZnodeScope.Znode, 0));
        }

        IZnodeGrain good = grains.GetGrain<IZnodeGrain>("/hostile-grains");
        IZnodeBatchGrain batch = grains.GetGrain<IZnodeBatchGrain>(long.MinValue);
        Func<Task>[] calls =
        [
            () => good.CreateAsync(null!), () => good.EnsureAsync(null!), () => good.SetAsync(null!),
            () => good.SetAclAsync(null!), () => good.SetAclAsync([new Acl(Permissions.All, null!, null!)]),
            () => good.SetAclAsync([default]), () => good.CreateAsync([], (ZnodeCreateMode)77),
            () => good.CreateAsync([], ZnodeCreateMode.PersistentWithTtl, timeToLive: TimeSpan.MinValue),
            () => good.CreateAsync(new byte[30_000_000]), () => good.SetAsync(new byte[1 << 20]),
            () => good.CreateAsync([], acl: [.. Enumerable.Repeat(Acl.Open, 100_000)]),
            () => good.GetAsync(long.MinValue), () => good.GetAsync(long.MaxValue),
            () => good.ListSubtreeAsync(int.MinValue), () => good.DeleteSubtreeAsync(-1),
            () => batch.WriteAsync(null!), () => batch.WriteAsync([]), () => batch.WriteAsync([null!]),
            () => batch.ReadAsync(null!), () => batch.ReadAsync([null!]),
            () => batch.ReadAsync([ZnodeRead.Data(null!)]),
            () => batch.ReadAsync([new ZnodeRead((ZnodeReadKind)9, "/")]),
            () => batch.WriteAsync([ZnodeWrite.Create(null!, null!)]),
            () => batch.WriteAsync([ZnodeWrite.Set("/", null!)]),
            () => batch.WriteAsync([new ZnodeWrite { Kind = (ZnodeWriteKind)99, Path = "/" }]),
            () => WatchAsync(good, (ZnodeScope)5, 0),
            () => WatchAsync(good, ZnodeScope.Znode, -1),
            () => WatchAsync(good, ZnodeScope.Znode, long.MaxValue),
        ];
        foreach (Func<Task> call in calls)
        {
            await tally.CountAsync(call);
        }

        return tally;
    }

    /// <summary>Batches of more than there may be.</summary>
    public async Task<Tally> Batches()
    {
        var tally = new Tally();
        IZnodeBatchGrain batch = grains.GetGrain<IZnodeBatchGrain>(1);
        await tally.CountAsync(() => grains.GetGrain<IZnodeGrain>("/hb").EnsureAsync([]));
        await tally.CountAsync(() => grains.GetGrain<IZnodeGrain>("/hb/large").EnsureAsync(_large));
        ZnodeWrite[] creates = [.. Enumerable.Range(0, 15_000).Select(i => ZnodeWrite.Create($"/hb/{i}", []))];
        Func<Task>[] calls =
        [
            () => batch.WriteAsync(creates),
            () => batch.WriteAsync([.. Enumerable.Repeat(ZnodeWrite.Check("/"), 1_000_000)]),
            () => batch.WriteAsync([.. Enumerable.Repeat(ZnodeWrite.Check("/"), 25_000)]),
            () => batch.ReadAsync([.. Enumerable.Repeat(ZnodeRead.Data("/hb/large"), 10_000)]),
            () => batch.ReadAsync([.. Enumerable.Repeat(ZnodeRead.Children("/hb"), 10_000)]),
            () => batch.ReadAsync([.. Enumerable.Repeat(ZnodeRead.Stat("/none"), 40_000)]),
            () => batch.ReadAsync([.. Enumerable.Repeat(ZnodeRead.Data("/hb/large"), 20)]),
        ];
        await Task.WhenAll(calls.Select(tally.CountAsync));
        await tally.CountAsync(() => grains.GetGrain<IZnodeGrain>("/hb").DeleteSubtreeAsync(100_000));
        return tally;
    }

    /// <summary>Thousands of small calls that nobody awaits.</summary>
    public Task<Tally> Flood() => Storm(20_000, i => (i % 5) switch
    {
        0 => grains.GetGrain<IZnodeGrain>("/hf").EnsureAsync([]),
        1 => grains.GetGrain<IZnodeGrain>("/").GetAsync(),
        2 => grains.GetGrain<IZnodeGrain>("/").GetChildrenAsync(0),
        3 => grains.GetGrain<IZnodeGrain>("/hf").SetAsync(new byte[3_000]),
        _ => grains.GetGrain<IZnodeGrain>("/").SyncAsync(),
    });

    /// <summary>Large writes that nobody awaits.</summary>
    public async Task<Tally> LargeWrites()
    {
        await grains.GetGrain<IZnodeGrain>("/hw").EnsureAsync([]);
        return await Storm(400, _ => grains.GetGrain<IZnodeGrain>("/hw").SetAsync(_large));
    }

    /// <summary>Writes without data that are large all the same.</summary>
    public Task<Tally> LargeLists()
    {
        Acl[] list = [new(Permissions.All, "digest", new string('u', 900_000) + ":secret")];
        return Storm(200, _ => grains.GetGrain<IZnodeGrain>("/none/hl").CreateAsync([], acl: list));
    }

    /// <summary>Deletions of a subtree that is just too large for them.</summary>
    public async Task<Tally> Subtrees()
    {
        const int Znodes = 5_000;
        await grains.GetGrain<IZnodeGrain>("/hs").EnsureAsync([]);
        await grains.GetGrain<IZnodeBatchGrain>(1).WriteAsync(
            [.. Enumerable.Range(0, Znodes).Select(i => ZnodeWrite.Create($"/hs/{i}", []))]);
        Tally tally = await Storm(100, _ => grains.GetGrain<IZnodeGrain>("/hs").DeleteSubtreeAsync(Znodes));
        await grains.GetGrain<IZnodeGrain>("/hs").DeleteSubtreeAsync(Znodes + 1);
        return tally;
    }

    /// <summary>Large reads that nobody awaits.</summary>
    public async Task<Tally> LargeReads()
    {
        await grains.GetGrain<IZnodeGrain>("/hr").EnsureAsync(_large);
        return await Storm(300, _ => grains.GetGrain<IZnodeGrain>("/hr").GetAsync(0));
    }

    /// <summary>A grain for each of very many paths.</summary>
    public Task<Tally> Keys()
    {
        int next = 0;
        string name = new('k', 500);
        return Storm(
            5_000,
            _ => grains.GetGrain<IZnodeGrain>($"/none/{name}{Interlocked.Increment(ref next)}").ExistsAsync(0));
    }

    /// <summary>Streams of changes that are never read to the end, and never ended.</summary>
    public async Task<Tally> Watches()
    {
        var tally = new Tally();
        using var end = new CancellationTokenSource(time);
        Task[] streams =
        [
            .. Enumerable.Range(0, 5_000).Select(i => tally.CountAsync(async () =>
            {
                await foreach (ZnodeChange change in grains.GetGrain<IZnodeGrain>($"/watched/{i % 3_000}")
                    .WatchAsync(ZnodeScope.Subtree, 0, end.Token))
                {
                }
            })),
        ];
        await Task.WhenAll(streams);
        return tally;
    }

    /// <summary>Connections of sessions that say anything, or open and never read.</summary>
    public async Task<Tally> Sessions()
    {
        var tally = new Tally();
        var random = new Random(1);
        byte[] connect = Frame(
            [.. new byte[12], 0, 0, 0x75, 0x30, .. new byte[8], 0, 0, 0, 16, .. new byte[16]]);
        byte[] get = Frame([0, 0, 0, 1, 0, 0, 0, 4, 0, 0, 0, 3, (byte)'/', (byte)'h', (byte)'r', 0]);
        await grains.GetGrain<IZnodeGrain>("/hr").EnsureAsync(_large);
        await Task.WhenAll(Enumerable.Range(0, 2_000).Select(async i =>
        {
            ISessionGrain session = grains.GetGrain<ISessionGrain>(Guid.NewGuid());
            byte[] noise = new byte[random.Next(1, 200)];
            lock (random)
            {
                random.NextBytes(noise);
            }

            switch (i % 8)
            {
                case 0:
                    await tally.CountAsync(() => session.SendAsync(1, 0, noise));
                    break;
                case 1:
                    await tally.CountAsync(() => session.SendAsync(long.MaxValue, long.MinValue, connect));
                    break;
                case 2:
                    await tally.CountAsync(() => session.SendAsync(1, long.MaxValue, null!));
                    break;
                case 3:
                    await tally.CountAsync(() => session.SendAsync(1, 0, Frame(noise)));
                    break;
                case 4:
                    await tally.CountAsync(
                        () => session.SendAsync(1, 0, [.. connect, .. Frame(noise), .. Frame(noise)]));
                    break;
                case 5:
                    await tally.CountAsync(async () => await session.ReceiveAsync(long.MaxValue).FirstAsync());
                    break;
                case 6:
                    await tally.CountAsync(() => session.SendAsync(
                        1, 0, [.. connect, .. Enumerable.Repeat(get, 200).SelectMany(frame => frame)]));
                    break;
                default:
                    await tally.CountAsync(() => session.SendAsync(1, 0, connect));
                    await tally.CountAsync(() => session.SendAsync(2, 0, Frame(new byte[2 << 20])));
                    break;
            }
        }));
        return tally;
    }

    /// <summary>Calls to the replicas' own grains, as only another member makes them, with nonsense.</summary>
    public async Task<Tally> Replicas()
    {
        var tally = new Tally();
        var random = new Random(2);
        var calls = new List<Func<Task>>();
        for (int i = 0; i < 1_000; i++)
        {
            byte[] noise = new byte[random.Next(0, 300)];
            random.NextBytes(noise);
            byte[] envelopes = (i % 4) switch { 0 => noise, 1 => null!, _ => Frame(noise) };
            (byte from, ulong incarnation, long generation) = ((byte)i, (ulong)random.NextInt64(), random.NextInt64());
            IReplicaGrain replica = grains.GetGrain<IReplicaGrain>(i % 10 == 9 ? random.NextInt64() : i % 5);
            calls.Add(() => replica.ReceiveAsync(from, incarnation, generation, envelopes));
            calls.Add(replica.DescribeAsync);
        }

        await Task.WhenAll(calls.Select(tally.CountAsync));
        return tally;
    }

    /// <summary>Callers with ever new credentials.</summary>
    public Task<Tally> Credentials()
    {
        int next = 0;
        return Storm(500, async _ =>
        {
            int caller = Interlocked.Increment(ref next);
            if (caller % 50 == 0)
            {
                RequestContext.Set(CallerCredentials.ContextKey, caller);
            }
            else
            {
                CallerCredentials.Set(caller % 3 == 0
                    ? new CallerCredential("none", new byte[caller % 5000])
                    : CallerCredential.Digest($"user{caller}", "secret"));
            }

            await grains.GetGrain<IZnodeGrain>("/").GetAsync(0);
        });
    }

    /// <summary>Orleans' own ways to list grains, end them, and stop the silo for a collection.</summary>
    public async Task<Tally> Management()
    {
        var tally = new Tally();
        IManagementGrain silos = grains.GetGrain<IManagementGrain>(0);
        SiloAddress[] all = [.. (await silos.GetHosts()).Keys];
        Func<Task>[] calls =
        [
            () => silos.GetDetailedGrainStatistics(), () => silos.ForceGarbageCollection(all),
            () => silos.ForceActivationCollection(TimeSpan.FromTicks(1)), () => silos.GetRuntimeStatistics(all),
            () => grains.GetGrain<IZnodeGrain>("/").Cast<IGrainManagementExtension>().DeactivateOnIdle().AsTask(),
        ];
        await Task.WhenAll(calls.Select(call => tally.CountAsync(() => MustBeRefusedAsync(call))));
        return tally;

        static async Task MustBeRefusedAsync(Func<Task> call)
        {
            try
            {
                await call();
            }
            catch (UnauthorizedAccessException)
            {
                return;
            }

            throw new InvalidOperationException("The silo let a client manage it.");
        }
    }

    // A znode that is not there may be watched, for as long as one likes.
    private static async Task WatchAsync(IZnodeGrain znode, ZnodeScope scope, long since)
    {
        using var end = new CancellationTokenSource(TimeSpan.FromMilliseconds(100));
        await znode.WatchAsync(scope, since, end.Token).FirstAsync(end.Token);
    }

    private async Task<Tally> Storm(int atOnce, Func<int, Task> call)
    {
        var tally = new Tally();
        long end = Environment.TickCount64 + (long)time.TotalMilliseconds;
        await Task.WhenAll(Enumerable.Range(0, atOnce).Select(async i =>
        {
            while (Environment.TickCount64 < end)
            {
                await tally.CountAsync(() => call(i));
            }
        }));
        return tally;
    }

    private static byte[] Frame(byte[] body)
    {
        byte[] frame = new byte[sizeof(int) + body.Length];
        BinaryPrimitives.WriteInt32BigEndian(frame, body.Length);
        body.CopyTo(frame, sizeof(int));
        return frame;
    }
}
