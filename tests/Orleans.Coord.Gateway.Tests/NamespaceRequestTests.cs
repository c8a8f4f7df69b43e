namespace Orleans.Coord.Gateway.Tests;

/// <summary>A client that asks for a namespace never gets a session of the default tree.</summary>
public sealed class NamespaceRequestTests
{
    private const string Word = "6E6D7370";
    private const string Request = Word + "0000000D" + "0000000000000000" + "0000000161";

    [Theory]
    [InlineData(Request, "0000000400000004")]
    [InlineData(Word, "")]
    [InlineData(Word + "00000000", "")]
    [InlineData(Word + "7FFFFFFF", "")]
    [InlineData(Word + "0000000D" + "0000000000000000" + "0000000961", "")]
    public async Task An_unknown_name_is_answered_and_a_damaged_request_is_not(string sent, string answer)
    {
        await using GatewayFixture gateway = await GatewayFixture.StartAsync();
        using TestClient client = await gateway.OpenAsync();
        await client.SendAsync(Convert.FromHexString(sent));
        client.EndSending();
        Assert.Equal(answer, Convert.ToHexString(await client.ReadToEndAsync()));
        Assert.Empty(gateway.Frontend.Connects);
        await gateway.AssertHealthyAsync();
    }
}
