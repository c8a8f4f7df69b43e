using System.Security.Authentication;
using System.Text;
using Orleans.Coord.Diagnostics;

namespace Orleans.Coord.Gateway.Tests;

/// <summary>The subjects of certificates and the dashboard's requests, from the <see cref="Corpus"/>.</summary>
public sealed class DecoderFuzzTests
{
    private const int Rounds = 2_000;

    private readonly SplitMix64 _random = new(13);

    [Fact]
    public void A_damaged_subject_is_read_or_its_client_is_refused()
    {
        Exception[] refusals =
        [
            .. Damaged("subject").Select(bytes => Record.Exception(() => DistinguishedName.Format(new(bytes))))
                .OfType<Exception>(),
        ];
        Assert.Equal([typeof(AuthenticationException)], refusals.Select(static one => one.GetType()).Distinct());
        Assert.InRange(refusals.Length, Rounds / 10, Rounds * 9 / 10);
    }

    [Fact]
    public async Task A_damaged_change_of_a_znode_is_read_or_refused()
    {
        ZnodeChange?[] changes = await Task.WhenAll(Damaged("change").Select(ReadAsync));
        Assert.InRange(changes.Count(static one => one is not null), 1, Rounds / 2);
    }

    [Theory]
    [InlineData("""{"action":"set","action":"delete"}""")]
    [InlineData("""{"action":"list","acl":[{"permissions":"All","id":"a","id":"b"}]}""")]
    public async Task A_change_that_names_a_field_twice_is_refused(string json) =>
        Assert.Null(await ReadAsync(Encoding.UTF8.GetBytes(json)));

    private static Task<ZnodeChange?> ReadAsync(byte[] json) =>
        ZnodeChange.TryReadAsync("/a", new MemoryStream(json), CancellationToken.None);

    private IEnumerable<byte[]> Damaged(string kind)
    {
        byte[][] healthy = Corpus.Of(kind);
        return Enumerable.Range(0, Rounds).Select(i => Corpus.Damage(_random, healthy[i % healthy.Length]));
    }
}
