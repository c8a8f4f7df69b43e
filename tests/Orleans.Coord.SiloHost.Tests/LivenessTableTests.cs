using System.Net;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Orleans.Coord.Grains.Clustering;
using Orleans.Coord.Grains.Placement;

namespace Orleans.Coord.SiloHost.Tests;

public sealed class LivenessTableTests
{
    private const byte Own = 1;
    private const byte Linked = 2;
    private const byte Silent = 3;

    private readonly FakeTimeProvider _time = new();
    private readonly Liveness _liveness = new();
    private readonly MemorySiloTable _store = new();
    private readonly StoredMembershipTable _stored;
    private readonly LivenessTable _table;
    private int _generation;
    private SiloAddress? _waiting;

    public LivenessTableTests()
    {
        _stored = new StoredMembershipTable(_store);
        _table = new LivenessTable(
            _stored, _liveness, MemberOf, member => member.Value == Linked,
            _time, NullLogger.Instance)
        {
            Self = SiloAddress.New(IPAddress.Loopback, 11_000 + Own, 1),
            Spares = silo => silo.Equals(_waiting),
        };
    }

    [Theory]
    [InlineData(Linked, SiloStatus.Active)]
    [InlineData(Silent, SiloStatus.Joining)]
    public async Task A_slow_silo_gets_one_more_minute(byte member, SiloStatus status)
    {
        SiloAddress silo = await AddAsync(member, status);

        await SurvivesAsync(silo, seconds: 60);

        Assert.True(await DeclareDeadAsync(silo));
    }

    [Fact]
    public async Task A_silo_that_waits_to_join_is_spared_for_as_long_as_it_lives()
    {
        SiloAddress silo = _waiting = await AddAsync(Silent, SiloStatus.Joining);
        await SurvivesAsync(silo, seconds: 300);

        _waiting = null;

        await SurvivesAsync(silo, seconds: 60);
        Assert.True(await DeclareDeadAsync(silo));
    }

    [Fact]
    public async Task A_silo_that_has_recovered_gets_the_whole_minute_again()
    {
        SiloAddress silo = await AddAsync(Linked, SiloStatus.Active);
        await SurvivesAsync(silo, seconds: 50);

        _time.Advance(TimeSpan.FromSeconds(30));

        await SurvivesAsync(silo, seconds: 60);
    }

    [Fact]
    public async Task A_member_without_a_link_gets_its_minute_if_it_was_present()
    {
        SiloAddress silo = await AddAsync(Silent, SiloStatus.Active);
        _liveness.NotePresent([silo.ToParsableString()]);
        await SurvivesAsync(silo, seconds: 30);

        _liveness.NotePresent([]);

        await SurvivesAsync(silo, seconds: 30);
        Assert.True(await DeclareDeadAsync(silo));
    }

    [Fact]
    public async Task A_failed_call_to_the_silos_own_group_holds_votes_back()
    {
        SiloAddress silo = await AddAsync(Silent, SiloStatus.Active);
        var inGroup = new LivenessTable(_stored, _liveness, MemberOf, _ => false, _time, NullLogger.Instance)
        {
            Self = _table.Self,
            Group = new(static () => Task.CompletedTask, TimeSpan.FromSeconds(2), CancellationToken.None),
        };
        _store.IsAway = true;
        await Assert.ThrowsAsync<IOException>(inGroup.ReadAll);
        _store.IsAway = false;

        await SurvivesAsync(silo, seconds: 10);

        Assert.True(await DeclareDeadAsync(silo));
    }

    [Fact]
    public async Task A_failed_call_to_a_database_holds_votes_back()
    {
        SiloAddress silo = await AddAsync(Silent, SiloStatus.Active);
        _store.IsAway = true;
        await Assert.ThrowsAsync<IOException>(_table.ReadAll);
        _store.IsAway = false;

        await SurvivesAsync(silo, seconds: 10);

        Assert.True(await DeclareDeadAsync(silo));
    }

    [Fact]
    public async Task A_silo_whose_replica_is_silent_too_is_declared_dead_at_once() =>
        Assert.True(await DeclareDeadAsync(await AddAsync(Silent, SiloStatus.Active)));

    [Fact]
    public async Task A_silo_notices_that_the_table_was_put_back_even_if_its_own_row_is_there()
    {
        string? lost = null;
        var reader = new LivenessTable(_stored, _liveness, MemberOf, _ => true, _time, NullLogger.Instance)
        {
            Self = _table.Self,
            Lost = reason => lost = reason,
        };
        await AddAsync(Own, SiloStatus.Active);
        byte[] copy = _store.Bytes;
        await AddAsync(Linked, SiloStatus.Active);
        await reader.ReadAll();
        Assert.Null(lost);
        _store.Bytes = copy;
        await reader.ReadAll();
        Assert.Contains("back in time", lost);
    }

    [Fact]
    public async Task Only_a_silo_that_stops_gives_up_on_a_table_without_a_quorum()
    {
        using var stopping = new CancellationTokenSource();
        var table = new LivenessTable(_stored, _liveness, MemberOf, static _ => false, _time, NullLogger.Instance)
        {
            Self = _table.Self,
            Group = new(static () => Task.CompletedTask, TimeSpan.FromSeconds(2), stopping.Token),
        };
        _store.IsAway = true;
        await Assert.ThrowsAsync<IOException>(table.ReadAll);
        Assert.False(table.GivenUp.IsCompleted);

        await stopping.CancelAsync();
        await table.ReadAll();

        Assert.True(table.GivenUp.IsCompleted);
    }

    [Fact]
    public async Task A_silo_changes_its_own_rows_at_once() =>
        Assert.True(await DeclareDeadAsync(await AddAsync(Own, SiloStatus.Joining)));

    [Fact]
    public async Task The_link_of_a_restarted_member_does_not_protect_its_old_silo()
    {
        SiloAddress old = await AddAsync(Linked, SiloStatus.Active);
        SiloAddress restarted = await AddAsync(Linked, SiloStatus.Joining);

        Assert.False(await DeclareDeadAsync(restarted));
        Assert.True(await DeclareDeadAsync(old));
    }

    private async Task SurvivesAsync(SiloAddress silo, int seconds)
    {
        for (int passed = 0; passed < seconds; passed += 10)
        {
            Assert.False(await DeclareDeadAsync(silo));
            _time.Advance(TimeSpan.FromSeconds(10));
        }
    }

    private async Task<SiloAddress> AddAsync(byte member, SiloStatus status)
    {
        var entry = new MembershipEntry
        {
            SiloAddress = SiloAddress.New(IPAddress.Loopback, 11_000 + member, ++_generation),
            SiloName = ReplicaSilos.NameOf(new ReplicaId(member)),
            Status = status,
        };
        Assert.True(await _table.InsertRow(entry, (await _table.ReadAll()).Version.Next()));
        return entry.SiloAddress;
    }

    // Orleans reads the table, and writes a changed copy of the row.
    private async Task<bool> DeclareDeadAsync(SiloAddress silo)
    {
        MembershipTableData table = await _table.ReadAll();
        (MembershipEntry entry, string etag) = table.TryGet(silo)!;
        var dead = new MembershipEntry { SiloAddress = silo, SiloName = entry.SiloName, Status = SiloStatus.Dead };
        await _table.UpdateRow(dead, etag, table.Version.Next());
        return (await _table.ReadRow(silo)).Members[0].Item1.Status == SiloStatus.Dead;
    }

    private static ReplicaId? MemberOf(MembershipEntry silo) =>
        ReplicaSilos.IdOf(silo.SiloName) is { Value: not Own } id ? id : null;
}
