using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Tests;

/// <summary>Lists in pages, from a server that has none.</summary>
public sealed class PageFallbackTests
{
    [Fact]
    public async Task Each_call_reads_the_whole_list_once()
    {
        using var server = new FakeServer();
        await using CoordClient client = server.NewClient();
        using FakeConnection connection = await server.WelcomeAsync();
        Task<ZnodeChildrenPage> page = client.GetChildrenPageAsync("/d", after: "a", limit: 1);
        await AnswerAsync();
        Assert.Equal(("b", true), (Assert.Single((await page.Soon()).Names), (await page).HasMore));

        Task<string[]> all = client.EnumerateChildrenAsync("/d").ToArrayAsync().AsTask();
        await AnswerAsync();
        Assert.Equal(["a", "b", "c"], await all.Soon());

        async Task AnswerAsync() =>
            await connection.ReplyAsync(await connection.ExpectAsync(OpCode.GetChildren2), 1, static writer =>
            {
                writer.WriteInt(3);
                Array.ForEach(["c", "a", "b"], name => writer.WriteString(name));
                writer.WriteStat(default);
            });
    }
}
