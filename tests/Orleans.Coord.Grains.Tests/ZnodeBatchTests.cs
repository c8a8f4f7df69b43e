namespace Orleans.Coord.Grains.Tests;

/// <summary>Several znodes at a time.</summary>
[Collection(nameof(TestGrid))]
public sealed class ZnodeBatchTests(TestGrid grid)
{
    private IZnodeBatchGrain Batch => grid.Client.GetGrain<IZnodeBatchGrain>(0);

    [Fact]
    public async Task A_short_call_that_repeats_a_large_write_is_refused_before_all_are_read()
    {
        var acl = new Acl[20_000];
        Array.Fill(acl, new Acl(Permissions.All, "world", "anyone"));
        var writes = new ZnodeWrite[200_000];
        Array.Fill(writes, ZnodeWrite.Create("/repeated", [], acl: acl));
        // Only whoever reads all of them finds this one.
        writes[^1] = ZnodeWrite.Delete("not a path");
        ZnodeException refusal = await Assert.ThrowsAsync<ZnodeException>(() => Batch.WriteAsync(writes));
        Assert.Contains("too large", refusal.Message);
    }

    [Fact]
    public async Task A_batch_of_writes_happens_as_one()
    {
        ZnodeBatch done = await Batch.WriteAsync(
        [
            ZnodeWrite.CheckMissing("/batch"),
            ZnodeWrite.Create("/batch", "0"u8.ToArray()),
            ZnodeWrite.Create("/batch/n-", [], ZnodeCreateMode.PersistentSequential),
            ZnodeWrite.Create("/batch/c", [], ZnodeCreateMode.Container),
            ZnodeWrite.Create(
                "/batch/t", [], ZnodeCreateMode.PersistentWithTtl, timeToLive: TimeSpan.FromMinutes(1)),
            ZnodeWrite.Set("/batch", "1"u8.ToArray(), version: 0),
            ZnodeWrite.Check("/batch", version: 1),
            ZnodeWrite.Delete("/batch/c"),
        ]);
        Assert.Equal(
            ["/batch", "/batch", "/batch/n-0000000000", "/batch/c", "/batch/t", "/batch", "/batch", "/batch/c"],
            done.Written.Select(written => written.Path));
        Stat stat = done.Written[5].Stat!.Value;
        Assert.Equal((done.Zxid, done.Zxid, 1), (stat.Czxid, stat.Mzxid, stat.Version));
    }

    [Fact]
    public async Task Of_a_batch_that_is_refused_nothing_happens_and_its_reason_has_a_place()
    {
        await Batch.WriteAsync([ZnodeWrite.Create("/refused", [])]);
        var refusal = await Assert.ThrowsAsync<ZnodeBatchException>(() => Batch.WriteAsync(
        [
            ZnodeWrite.Create("/refused/one", []),
            ZnodeWrite.Set("/refused", [], version: 3),
            ZnodeWrite.Create("/refused/two", []),
        ]));
        Assert.Equal((CoordErrorCode.BadVersion, 1), (refusal.Code, refusal.FailedIndex));
        Assert.Contains("/refused", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(0, (await Batch.ReadAsync([ZnodeRead.Stat("/refused")])).Found[0].Stat!.Value.NumChildren);
    }

    [Fact]
    public async Task A_batch_of_reads_sees_one_moment_and_each_may_fail_by_itself()
    {
        ZnodeBatch made = await Batch.WriteAsync(
            [ZnodeWrite.Create("/reads", "r"u8.ToArray()), ZnodeWrite.Create("/reads/child", [])]);
        ZnodeReadings readings = await Batch.ReadAsync(
        [
            ZnodeRead.Data("/reads"), ZnodeRead.Data("/reads/none"), ZnodeRead.Children("/reads"),
            ZnodeRead.Stat("/reads"),
        ]);
        Assert.True(readings.Zxid >= made.Zxid);
        Assert.Equal(
            [CoordErrorCode.Ok, CoordErrorCode.NoNode, CoordErrorCode.Ok, CoordErrorCode.Ok],
            readings.Found.Select(found => found.Code));
        Assert.Equal("r"u8, readings.Found[0].Data!);
        Assert.Null(readings.Found[1].Stat);
        Assert.Equal(["child"], readings.Found[2].Names!);
        Assert.Equal(readings.Found[0].Stat, readings.Found[3].Stat);
        ZnodeReadings later = await Batch.ReadAsync([ZnodeRead.Data("/reads")], made.Zxid);
        Assert.Equal("r"u8, later.Found[0].Data!);
    }

    [Fact]
    public async Task What_makes_no_sense_is_a_bad_argument()
    {
        Func<Task>[] calls =
        [
            () => Batch.WriteAsync(null!), () => Batch.WriteAsync([]), () => Batch.WriteAsync([null!]),
            () => Batch.ReadAsync(null!), () => Batch.ReadAsync([]), () => Batch.ReadAsync([null!]),
            () => Batch.WriteAsync([new ZnodeWrite()]),
            () => Batch.WriteAsync([new ZnodeWrite { Kind = (ZnodeWriteKind)7, Path = "/x" }]),
            () => Batch.WriteAsync([ZnodeWrite.Create("/x", [], (ZnodeCreateMode)1)]),
            () => Batch.WriteAsync([ZnodeWrite.Set("/x", null!)]),
            () => Batch.WriteAsync([ZnodeWrite.Delete(null!)]),
            () => Batch.WriteAsync([.. Enumerable.Repeat(ZnodeWrite.Create("/x", new byte[600_000]), 2)]),
            () => Batch.ReadAsync([new ZnodeRead((ZnodeReadKind)7, "/x")]),
            () => Batch.ReadAsync([ZnodeRead.Data("x")]),
            () => Batch.ReadAsync([.. Enumerable.Repeat(ZnodeRead.Data("/x"), 20_000)]),
        ];
        foreach (Func<Task> call in calls)
        {
            Assert.Equal(CoordErrorCode.BadArguments, (await Assert.ThrowsAsync<ZnodeException>(call)).Code);
        }

        // Nor did any of it end what all callers share.
        Assert.Single((await Batch.ReadAsync([ZnodeRead.Data("/")])).Found);
    }
}
