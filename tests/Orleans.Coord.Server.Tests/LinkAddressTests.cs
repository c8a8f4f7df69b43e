using System.Net;
using Orleans.Coord.Server.Clustered;

namespace Orleans.Coord.Server.Tests;

/// <summary>A member has greeted from another address than the membership lists.</summary>
public sealed class LinkAddressTests
{
    private static readonly DnsEndPoint _listed = new("10.0.0.1", 1);
    private static readonly DnsEndPoint _greeted = new("10.0.0.2", 2);

    private readonly LinkAddress _address = new(_listed);

    public LinkAddressTests()
    {
        _address.Announce(_listed, isLinked: false);
        _address.Greet(_greeted);
    }

    [Theory]
    [InlineData(1, false, 2)]
    [InlineData(3, true, 2)]
    [InlineData(3, false, 3)]
    public void Only_a_changed_row_of_the_membership_counts_and_only_without_a_link(int port, bool isLinked, int chosen)
    {
        _address.Announce(new DnsEndPoint(_listed.Host, port), isLinked);
        Assert.Equal(chosen, _address.Current.Port);
    }

    [Fact]
    public void The_listed_address_returns_after_two_checks_without_a_link()
    {
        Assert.Equal(_greeted, AfterFailedChecks(1));
        Assert.Equal(_listed, AfterFailedChecks(1));
        Assert.Equal(_listed, AfterFailedChecks(5));
    }

    [Fact]
    public void A_greeting_from_a_dead_end_does_not_break_the_link()
    {
        AfterFailedChecks(2);
        Assert.False(_address.Greet(_greeted));
        Assert.False(_address.Check(isLinked: true));
        Assert.Equal(_listed, AfterFailedChecks(2));
    }

    [Fact]
    public void A_dead_end_gets_another_try_if_the_listed_address_fails_too()
    {
        AfterFailedChecks(3);
        _address.Greet(_greeted);
        Assert.Equal(_greeted, AfterFailedChecks(2));
    }

    [Fact]
    public void An_address_that_has_worked_is_taken_again_at_once()
    {
        _address.Check(isLinked: true);
        Assert.Equal(_listed, AfterFailedChecks(2));
        Assert.True(_address.Greet(_greeted));
    }

    private DnsEndPoint AfterFailedChecks(int checks)
    {
        for (int i = 0; i < checks; i++)
        {
            _address.Check(isLinked: false);
        }

        return _address.Current;
    }
}
