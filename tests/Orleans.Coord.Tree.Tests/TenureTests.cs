namespace Orleans.Coord.Tree.Tests;

/// <summary>A removed id returns only by its next number, and only at the level that allows it.</summary>
public sealed class TenureTests
{
    private static readonly ReplicaId _two = new(2);
    private static readonly EnsembleConfig _without2 = Change(Change(EnsembleConfig.None, 1, 2, 3)!, 1, 3)!;

    [Fact]
    public void An_id_returns_again_and_again_and_its_former_holders_stay_retired()
    {
        EnsembleConfig config = _without2;
        for (int number = 257; number < 2000; number += 255)
        {
            config = Change(config, 1, 3, number)!;
            Assert.Equal([1, 2, 3], config.Members.Select(member => member.Id));
            Assert.Equal((number, number), (config.NumberOf(_two), config.HighestNumber));
            Assert.True(config.HasRetired(2) && config.HasRetired(number - 255) && !config.HasRetired(number));
            Assert.Equal(number, Change(config, 1, 2, 3, 4)!.NumberOf(_two));

            config = Change(config, 1, 3)!;
            Assert.True(EnsembleConfig.TryRead(config.ToText(), config.RemovedText, out EnsembleConfig? read));
            Assert.True(read.HasPossibleIds && read.HasRetired(number));
            Assert.Equal(config.RemovedDigest, read.RemovedDigest);
            Assert.Null(Change(config, 1, 2, 3));
            Assert.Null(Change(config, 1, 3, number));
        }
    }

    [Theory]
    [InlineData(1, 3, 2)]
    [InlineData(1, 257, 512)]
    [InlineData(1, 2, 257)]
    [InlineData(1, 258)]
    [InlineData(1, int.MaxValue)]
    public void No_id_gets_two_holders_or_its_old_one(params int[] numbers) => Assert.Null(Change(_without2, numbers));

    [Theory]
    [InlineData(FeatureLevels.MultiStat, true)]
    [InlineData(FeatureLevels.IdsReturn, false)]
    public void An_older_level_refuses_a_return_and_so_does_a_request_without_a_version(byte level, bool hasVersion)
    {
        var request = new ReconfigRequest(null, null, Lines([1, 3, 257]), hasVersion ? _without2.Version : -1);
        Assert.True(_without2.TryChange(request, 9, level, out EnsembleConfig? next));
        Assert.False(next.CanFollow(_without2));
    }

    [Theory]
    [InlineData("returned=")]
    [InlineData("returned=2")]
    [InlineData("returned=257,512")]
    [InlineData("returned=257\nserver.4=d:1:2")]
    public void A_damaged_list_is_not_read(string text) =>
        Assert.False(EnsembleConfig.TryRead(_without2.ToText(), System.Text.Encoding.UTF8.GetBytes(text), out _));

    private static string Lines(int[] numbers) => string.Join(',', numbers.Select(one => $"server.{one}=m{one}:1:2"));

    private static EnsembleConfig? Change(EnsembleConfig config, params int[] numbers) =>
        config.TryChange(
            new(null, null, Lines(numbers), config.Version), config.Version + 1, FeatureLevels.Latest, out var next)
        && next.CanFollow(config) ? next : null;
}
