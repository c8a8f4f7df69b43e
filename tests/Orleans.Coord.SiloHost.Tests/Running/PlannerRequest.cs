using System.Text;
using Orleans.Coord.Client;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>Asks the grid's planner through its znode, as a client without our SDK does.</summary>
internal static class PlannerRequest
{
    /// <summary>Requires that it is granted. Like the SDK, it asks again until the silos have reported.</summary>
    public static async Task GrantAsync(CoordClient client, string path, string json)
    {
        string answer = "";
        await Eventually.TrueAsync(
            async () =>
            {
                await client.CreateAsync(path, Encoding.UTF8.GetBytes(json), CreateMode.Ephemeral);
                await Eventually.TrueAsync(async () => (await client.GetAsync(path)).Stat.Version > 0, "an answer");
                answer = (await client.GetAsync(path)).GetText();
                await client.DeleteAsync(path);
                return !answer.Contains("SilosAbsent", StringComparison.Ordinal);
            },
            "the silos report");
        Assert.DoesNotContain("refusal", answer, StringComparison.Ordinal);
    }
}
