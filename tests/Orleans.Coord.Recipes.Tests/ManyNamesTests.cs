namespace Orleans.Coord.Recipes.Tests;

/// <summary>One lock for each order: every name is used once.</summary>
public sealed class ManyNamesTests
{
    [Fact]
    public async Task Two_hundred_callers_lock_four_times_as_many_names_as_fit_into_the_tree()
    {
        // COORD_TEST_NAMES=300000 makes it a tree of 16 MiB.
        int names = int.TryParse(Environment.GetEnvironmentVariable("COORD_TEST_NAMES"), out int set) ? set : 18_750;
        await using CoordTestServer server = await CoordTestServer.StartAsync(
            options => options.Settings["MaxTreeBytes"] = $"{(16L << 20) * names / 300_000}");
        await using CoordDataSource source = server.CreateDataSource(PatientClient.Configure);
        int next = 0;
        int granted = 0;
        await Task.WhenAll(Enumerable.Range(0, 200).Select(async _ =>
        {
            while (Interlocked.Increment(ref next) is var order && order <= names)
            {
                await using CoordHandle held = await source.CreateLock($"/orders/{order}").AcquireAsync();
                Interlocked.Increment(ref granted);
            }
        })).Soon();
        Assert.Equal(names, granted);
    }
}
