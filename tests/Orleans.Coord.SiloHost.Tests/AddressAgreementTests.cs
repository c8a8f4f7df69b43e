using Orleans.Coord.Tree;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>The leader, member 1, records an address when the members' settings agree on it.</summary>
public sealed class AddressAgreementTests
{
    private const string Old = "1=a:2888;2181,2=b:2888;2181";
    private const string Moved = "1=a:2888;2181,2=new:2888;2181";

    [Theory]
    [InlineData(Old, Old, Old, null)]
    [InlineData(Old, Moved, Moved, Moved)]
    [InlineData(Old, "1=a:2888,2=new:2888", "1=a:2888,2=new:2888", Moved)]
    [InlineData(Old, Old, Moved, null)]
    [InlineData(Old, "1=a:2888", "2=new:2888", Moved)]
    [InlineData("1=0.0.0.0:2888;2181,2=b:2888;2181", "1=0.0.0.0:2888,2=b:2888", "1=a:2888,2=0.0.0.0:2888", Old)]
    [InlineData("1=a:2888,2=b:2888", "1=a:2888;2181,2=b:2888", "1=a:2888,2=b:2888;0.0.0.0:2181", Old)]
    public void Only_what_all_agree_on_is_recorded(string recorded, string first, string second, string? expected) =>
        Assert.Equal(
            expected is null ? null : TextOf(expected), Next(ConfigOf(recorded), Member(1, first), Member(2, second)));

    [Fact]
    public void A_wildcard_that_nobody_can_correct_becomes_the_own_address()
    {
        const string Alone = "1=0.0.0.0:2888;2181";
        Assert.Equal(TextOf("1=own:2888;2181"), Member(1, Alone).NextList(ConfigOf(Alone), static _ => false, 0));
    }

    [Fact]
    public void A_wildcard_is_replaced_even_if_its_member_is_away_and_the_others_name_it_differently() => Assert.Equal(
        TextOf("1=a:2888,2=b:2888,3=c:2888;2181"),
        Next(
            ConfigOf("1=a:2888,2=b:2888,3=0.0.0.0:2888;2181"), Member(1, "3=c:2888"), Member(2, "3=10.0.0.3:2888")));

    [Fact]
    public void A_member_that_runs_and_has_said_nothing_is_awaited() =>
        Assert.Null(Member(1, "1=new:2888").NextList(ConfigOf(Old), static _ => true, 0));

    [Fact]
    public void Older_settings_do_not_undo_a_reconfig_even_after_one_restart()
    {
        (AddressAgreement leader, AddressAgreement follower) = (Member(1, Old), Member(2, Old));
        Assert.Null(Next(ConfigOf(Old), leader, follower));
        Assert.Null(Next(ConfigOf(Moved), leader, follower));
        Assert.Null(Next(ConfigOf(Moved), leader, Member(2, Old)));
    }

    private static string? Next(EnsembleConfig config, AddressAgreement leader, AddressAgreement follower)
    {
        leader.Look(config, serves: true);
        Assert.True(leader.Take(new ReplicaId(2), follower.Look(config, serves: true), nowMs: 0));
        return leader.NextList(config, static id => id.Value == 2, nowMs: 0);
    }

    private static AddressAgreement Member(byte id, string members) =>
        new(new ReplicaId(id), Parse(members), static () => "own");

    private static IEnumerable<EnsembleMember> Parse(string members) =>
        members.Split(',').Select(static member => EnsembleMember.ParseShort(member)!);

    private static string TextOf(string members) => string.Join(',', Parse(members));

    private static EnsembleConfig ConfigOf(string members)
    {
        var request = new ReconfigRequest(null, null, TextOf(members), -1);
        Assert.True(EnsembleConfig.None.TryChange(request, 1, FeatureLevels.Latest, out EnsembleConfig? config));
        return config;
    }
}
