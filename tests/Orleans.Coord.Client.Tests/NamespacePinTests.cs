using Orleans.Coord.Jute;

namespace Orleans.Coord.Client.Tests;

/// <summary>A name or a port that now means another namespace.</summary>
public sealed class NamespacePinTests
{
    private const string First = "orleans.coord 1\nnamespace orders 1a\n";

    [Theory]
    [InlineData(First, true)]
    [InlineData("orleans.coord 1\n", true)]
    [InlineData("orleans.coord 1\nnamespace orders 2b\n", false)]
    [InlineData("orleans.coord 1\nnamespace billing 2b\n", false)]
    public async Task A_data_source_stays_with_its_first_namespace(string later, bool isAccepted)
    {
        using var server = new FakeServer();
        await using var source = new CoordDataSource(server.NewOptions());
        CoordClient first = source.Current;
        using (await server.WelcomeAsync(extensions: First))
        {
            await first.WaitForConnectedAsync().Soon();
        }

        using FakeConnection refusal = await server.WelcomeAsync(timeoutMs: 0);
        await first.WaitForStateAsync(SessionState.Expired).Soon();

        Task write = source.Current.SetAsync("/owner", default);
        using FakeConnection next = await server.WelcomeAsync(extensions: later);

        if (isAccepted)
        {
            await next.ReplyAsync(await next.ExpectAsync(OpCode.SetData), 5, writer => writer.WriteStat(default));
            await write.Soon();
        }
        else
        {
            CoordException error = await Assert.ThrowsAnyAsync<CoordException>(() => write.Soon());
            Assert.Contains("now means another one", error.Message, StringComparison.Ordinal);
        }
    }
}
