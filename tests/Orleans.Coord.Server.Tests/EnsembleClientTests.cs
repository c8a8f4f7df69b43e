namespace Orleans.Coord.Server.Tests;

/// <summary>What the client can do only with an ensemble.</summary>
public sealed class EnsembleClientTests
{
    [Fact]
    public async Task A_client_that_may_reads_from_a_member_without_a_majority_and_moves_to_one_that_takes_writes()
    {
        await using CoordTestCluster cluster =
            await CoordTestCluster.StartAsync(3, options => options.Settings["ReadOnlyMode"] = "true");
        await using (CoordClient writer = await cluster.Members[2].ConnectAsync(Patiently))
        {
            await writer.CreateAsync("/a");
        }

        await Task.WhenAll(cluster.Members[0].StopAsync(), cluster.Members[1].StopAsync());
        await using CoordClient client = await cluster.ConnectAsync(options =>
        {
            Patiently(options);
            options.AllowReadOnly = true;
        });
        Assert.True(client.IsReadOnly);
        Assert.NotNull(await client.ExistsAsync("/a"));
        CoordException refused = await Assert.ThrowsAsync<CoordException>(() => client.CreateAsync("/b"));
        Assert.Equal(CoordErrorCode.NotReadOnly, refused.Code);

        await Task.WhenAll(cluster.Members[0].StartAgainAsync(), cluster.Members[1].StartAgainAsync());
        await Eventually.TrueAsync(() => IsWrittenAsync(client, "/b"), "a server that takes writes");
        Assert.False(client.IsReadOnly);
    }

    [Fact]
    public async Task Members_come_and_go_by_the_clients_word_in_the_version_that_was_read()
    {
        await using CoordTestCluster cluster = await CoordTestCluster.StartAsync(2, options =>
        {
            options.Settings["ReconfigEnabled"] = "true";
            options.Settings["SuperDigest"] = "super:D/InIHSb7yEEbrWz8b9l71RjZJU=";
        });
        await using CoordClient client = await cluster.ConnectAsync(Patiently);
        await client.AddAuthAsync(CoordAuth.Digest("super", "test"));
        CoordEnsemble before = await client.GetConfigAsync();
        Assert.Equal([1, 2], before.Members.Select(static member => (int)member.Id));
        await using IAsyncEnumerator<CoordEnsemble> changes = client.WatchConfigAsync().GetAsyncEnumerator();
        Assert.True(await changes.MoveNextAsync());

        const string Observer = "server.3=b.example:2888:3888:observer;b.example:2181";
        CoordException refused = await Assert.ThrowsAsync<CoordException>(
            () => client.ReconfigAsync([Observer], version: before.Version + 1));
        Assert.Equal(CoordErrorCode.BadVersion, refused.Code);
        CoordEnsemble after = await client.ReconfigAsync([Observer], version: before.Version);
        Assert.Equal(Observer, after.Members[2].ToString());
        Assert.True(await changes.MoveNextAsync());
        Assert.Equal(after.Version, changes.Current.Version);

        Assert.Equal(before.Members, (await client.ReconfigAsync(leaving: [3])).Members);
    }

    private static void Patiently(CoordClientOptions options)
    {
        options.SessionTimeout = TimeSpan.FromSeconds(40);
        PatientClient.Configure(options);
    }

    private static async Task<bool> IsWrittenAsync(CoordClient client, string path)
    {
        try
        {
            CoordResult<CreatedZnode> made = await client.TryCreateAsync(path);
            return made.Code is CoordErrorCode.Ok or CoordErrorCode.NodeExists;
        }
        catch (CoordException e) when (e.Code is CoordErrorCode.NotReadOnly or CoordErrorCode.ConnectionLoss)
        {
            return false;
        }
    }
}
