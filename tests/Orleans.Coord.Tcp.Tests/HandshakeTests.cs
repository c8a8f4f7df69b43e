using System.Net;
using System.Net.Sockets;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Tcp.Tests;

/// <summary>Who is let in, and what the log says of the others.</summary>
public sealed class HandshakeTests
{
    private const ulong Incarnation = 7;

    [Fact]
    public async Task Members_of_different_ensembles_refuse_each_other()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        await using Member second = new Member(options[1] with { Cluster = "other" }).Start();
        await using Member first = new Member(options[0]).Start();
        await Eventually.TrueAsync(
            () => first.Log.Has(212, "it belongs to the ensemble 'other', but this member to 'test-ensemble'"),
            "the first one says why");
        await Eventually.TrueAsync(
            () => second.Log.Has(220, "it belongs to the ensemble 'test-ensemble', but this member to 'other'"),
            "the second one says why");
        await Eventually.TrueAsync(() => first.Observer.UnreachableCount(2) >= 3, "it is tried again");
        Assert.Equal(1, first.Log.Count(212));
        Assert.Equal(0, first.Registry.Calls + second.Registry.Calls);
    }

    [Fact]
    public async Task Another_incarnation_under_a_known_id_is_refused_by_both_sides()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        Member[] members = await Member.StartAllAsync(options);
        Assert.Equal(options[1].Incarnation, members[0].Registry.Find(2));
        Assert.Equal(options[0].Incarnation, members[1].Registry.Find(1));
        await members[1].DisposeAsync();
        await members[0].NotLinkedToAsync(2);

        await using Member wiped = new Member(options[1] with { Incarnation = 4711 }).Start();
        await Eventually.TrueAsync(
            () => members[0].Log.Has(220, "member 2 was known with another data directory"), "its call is refused");
        await Eventually.TrueAsync(
            () => wiped.Log.Has(212, "it knows this member with another data directory"), "it is told why");
        await Eventually.TrueAsync(
            () => members[0].Log.Has(212, "member 2 was known with another data directory"), "it is not called");
        Assert.False(members[0].Transport.IsLinkedTo(new ReplicaId(2)));
        Assert.False(wiped.Transport.IsLinkedTo(new ReplicaId(1)));
        Assert.Equal(options[1].Incarnation, members[0].Registry.Find(2));
        await members[0].DisposeAsync();
    }

    [Fact]
    public async Task A_member_that_one_peer_calls_an_old_copy_talks_to_nobody_until_that_peer_welcomes_it()
    {
        PeerTransportOptions[] options = Member.Configure(3);
        await using Member witness = new Member(options[1], new MemoryRegistry { Needed = 100 }).Start();
        await using Member copy = new Member(options[0]).Start();
        await Eventually.TrueAsync(() => copy.Log.Has(229, "member 2 has found"), "it is told");
        await using Member away = new Member(options[2] with { LastIndex = static () => 100 }).Start();
        await copy.LinkedToAsync(3);
        copy.Send(3, "vote for me");
        Assert.Equal(1, copy.Counters.EnvelopesDropped.Value);

        witness.Registry.Needed = 0;
        await copy.TalkToAsync(away);
        await away.TalkToAsync(copy);
    }

    [Theory]
    [InlineData(false, 0)]
    [InlineData(true, 4)]
    public void A_guest_can_call_a_member_an_old_copy_only_with_the_key(bool hasKey, byte accuser)
    {
        var registry = new MemoryRegistry();
        registry.NoteAnswer(new ReplicaId(4), isRefused: true);
        EnsembleKey? key = hasKey ? EnsembleKey.Parse(Convert.ToBase64String(new byte[32])) : null;
        var handshake = new Handshake(Member.Configure(1)[0] with { Key = key }, registry, static _ => Admission.Guest);
        Assert.Equal(new ReplicaId(accuser), handshake.Accuser);
    }

    [Fact]
    public async Task The_refusal_of_a_guest_without_the_key_is_not_recorded()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        var registry = new MemoryRegistry();
        var member = new Handshake(options[0], registry, static _ => Admission.Guest);
        var guest = new Handshake(options[1], new MemoryRegistry { Needed = 100 }, static _ => Admission.Peer);
        await Assert.ThrowsAsync<PeerRefusedException>(() => ShakeAsync(member, guest, to: 2));
        Assert.Empty(registry.RefusedBy);
    }

    [Fact]
    public async Task A_refusal_counts_neither_after_a_welcome_nor_from_a_former_member()
    {
        PeerTransportOptions[] options = Member.Configure(3);
        Member[] members = await Member.StartAllAsync(options);
        await using Member first = members[0], third = members[2];
        first.Registry.NoteAnswer(new ReplicaId(9), isRefused: true);
        await members[1].DisposeAsync();
        await using Member misled = new Member(options[1], new MemoryRegistry { Needed = 100 }).Start();
        await Eventually.TrueAsync(() => first.Log.Has(212, "is an old copy"), "it is told");
        await first.TalkToAsync(third);
    }

    [Fact]
    public async Task A_member_that_commits_while_its_answer_is_under_way_is_no_old_copy()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        var registry = new MemoryRegistry();
        var judge = new Handshake(options[0], registry, static _ => Admission.Peer);
        Handshake StartMember() => new(options[1], new MemoryRegistry(), static _ => Admission.Peer);
        Handshake member = StartMember();
        await ShakeAsync(member, judge, to: 1);

        registry.Needed = 100;
        await ShakeAsync(judge, member, to: 2);

        // Greetings are still judged in full, and so are the answers of a refused run or a new one.
        await Assert.ThrowsAsync<PeerRefusedException>(() => ShakeAsync(member, judge, to: 1));
        await Assert.ThrowsAsync<PeerRefusedException>(() => ShakeAsync(judge, member, to: 2));
        await Assert.ThrowsAsync<PeerRefusedException>(() => ShakeAsync(judge, StartMember(), to: 2));
    }

    [Fact]
    public async Task A_registry_that_fails_lets_nobody_in_and_harms_nobody()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        var registry = new MemoryRegistry { Failure = new InvalidOperationException("no space") };
        await using Member first = new Member(options[0], registry).Start();
        await using Member second = new Member(options[1]).Start();
        await Eventually.TrueAsync(() => first.Log.Has(222, "no space"), "the fault is logged");
        Assert.False(first.Transport.IsLinkedTo(new ReplicaId(2)));

        registry.Failure = null;
        await first.TalkToAsync(second);
        await second.TalkToAsync(first);
    }

    [Fact]
    public async Task Another_version_is_refused_with_both_numbers()
    {
        await using Member member = new Member(Member.Configure(2)[0]).Start();
        using RawPeer peer = await RawPeer.DialAsync(member.Transport.EndPoint);
        await peer.SendAsync((RawPeer.HelloOf(2, 1, Incarnation) with { Version = 9 }).Encode());
        Hello answer = await peer.ReadHelloAsync();
        Assert.Equal(Verdict.OtherVersion, answer.Verdict);
        await peer.ReadToEndAsync();
        await Eventually.TrueAsync(
            () => member.Log.Has(220, "it speaks version 9 of the peer protocol, but"), "it is said");
        Assert.Equal(1, member.Counters.ConnectionsRefused.Value);
    }

    [Fact]
    public async Task A_dialled_member_of_another_version_is_refused_as_well()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        using System.Net.Sockets.Socket listener = RawPeer.Listen(options[1].Listen);
        await using Member member = new Member(options[0]).Start();
        using var peer = new RawPeer(await listener.AcceptAsync().WaitAsync(Eventually.Patience));
        await peer.ReadHelloAsync();
        await peer.SendAsync((RawPeer.HelloOf(2, 1, Incarnation) with { Version = 7 }).Encode());
        await Eventually.TrueAsync(
            () => member.Log.Has(212, "it speaks version 7 of the peer protocol, but"), "it is said");
    }

    [Theory]
    [InlineData(2, 3, Verdict.OtherMember, "member 2 looks for member 3, but this is member 1")]
    [InlineData(9, 1, Verdict.UnknownMember, "member 9 is not in this member's configuration")]
    [InlineData(1, 1, Verdict.UnknownMember, "member 1 is not in this member's configuration")]
    [InlineData(0, 1, Verdict.UnknownMember, "member 0 is not in this member's configuration")]
    internal async Task A_member_that_does_not_belong_here_is_refused(
        byte from, byte to, Verdict verdict, string reason)
    {
        await using Member member = new Member(Member.Configure(2)[0]).Start();
        using RawPeer peer = await RawPeer.DialAsync(member.Transport.EndPoint);
        await peer.SendAsync(RawPeer.HelloOf(from, to, Incarnation).Encode());
        Assert.Equal(verdict, (await peer.ReadHelloAsync()).Verdict);
        await peer.ReadToEndAsync();
        await Eventually.TrueAsync(() => member.Log.Has(220, reason), "it is said");
        Assert.Equal(0, member.Registry.Calls);
    }

    [Fact]
    public async Task A_wrong_address_is_noticed_by_the_one_who_dials()
    {
        PeerTransportOptions[] options = Member.Configure(3);
        DnsEndPoint third = options[0].Peers[new ReplicaId(3)];
        await using Member first = new Member(options[0] with
        {
            Peers = new Dictionary<ReplicaId, DnsEndPoint> { [new ReplicaId(2)] = third },
        }).Start();
        await using Member other = new Member(options[2]).Start();
        await Eventually.TrueAsync(
            () => first.Log.Has(212, "an address is wrong: member 3 is there"), "it is said");
    }

    [Fact]
    public async Task A_member_without_this_one_in_its_configuration_says_so()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        await using Member first = new Member(options[0]).Start();
        await using Member second = new Member(options[1] with
        {
            Peers = new Dictionary<ReplicaId, DnsEndPoint>(),
        }).Start();
        await Eventually.TrueAsync(
            () => first.Log.Has(212, "this member is not in its configuration"), "the first one is told");
    }

    [Fact]
    public async Task Who_does_not_say_hello_in_time_is_closed()
    {
        await using Member member = new Member(Member.Configure(2)[0] with
        {
            HandshakeTimeout = TimeSpan.FromMilliseconds(100),
        }).Start();
        using RawPeer mute = await RawPeer.DialAsync(member.Transport.EndPoint);
        using RawPeer slow = await RawPeer.DialAsync(member.Transport.EndPoint);
        await slow.SendAsync(RawPeer.HelloOf(2, 1, Incarnation).Encode()[..12]);
        Assert.Equal(0, await mute.ReadToEndAsync());
        Assert.Equal(0, await slow.ReadToEndAsync());
        await Eventually.TrueAsync(() => member.Log.Count(221) == 2, "two lines");
        Assert.True(member.Log.Has(221, "it did not identify itself within 0.1 s"));
    }

    [Fact]
    public async Task A_member_that_does_not_answer_in_time_is_unreachable()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        using System.Net.Sockets.Socket listener = RawPeer.Listen(options[1].Listen);
        await using Member member = new Member(options[0] with
        {
            HandshakeTimeout = TimeSpan.FromMilliseconds(100),
        }).Start();
        await Eventually.TrueAsync(() => member.Observer.UnreachableCount(2) >= 2, "it is given up, twice");
        Assert.True(member.Log.Has(212, "no answer within 0.1 s"));
    }

    [Fact]
    public async Task A_stranger_too_many_pushes_the_oldest_out()
    {
        await using Member member = new Member(Member.Configure(2)[0] with { MaxStrangers = 2 }).Start();
        using RawPeer first = await RawPeer.DialAsync(member.Transport.EndPoint);
        using RawPeer second = await RawPeer.DialAsync(member.Transport.EndPoint);
        await Eventually.TrueAsync(() => member.Transport.Connections == 2, "both are there");
        using RawPeer third = await RawPeer.DialAsync(member.Transport.EndPoint);
        Assert.Equal(0, await first.ReadToEndAsync());
        await Eventually.TrueAsync(() => member.Log.Has(220, "2 connections have not identified"), "it is said");
        await Eventually.TrueAsync(() => member.Transport.Connections == 2, "two are left");
    }

    [Fact]
    public async Task Silent_connections_keep_no_member_out()
    {
        await using Member member = new Member(Member.Configure(2)[0] with { MaxStrangers = 4 }).Start();
        var silent = new List<RawPeer>();
        for (int i = 0; i < 50; i++)
        {
            silent.Add(await RawPeer.DialAsync(member.Transport.EndPoint));
        }

        using RawPeer peer = await RawPeer.DialAsync(member, 2, Incarnation);
        await peer.SendAsync(RawPeer.Frame(42));
        await Eventually.TrueAsync(() => member.Observer.Count == 1, "the member is heard");
        silent.ForEach(stranger => stranger.Dispose());
    }

    [Fact]
    public void The_many_IPv6_addresses_of_one_machine_do_not_replace_a_member()
    {
        var strangers = new Strangers<string>(3);
        strangers.Add("member", IPEndPoint.Parse("[2001:db8:0:1::1]:1"));
        for (int i = 1; i < 10; i++)
        {
            Assert.NotEqual("member", strangers.Add($"{i}", IPEndPoint.Parse($"[2001:db8:0:2::{i}]:1")));
        }
    }

    [Fact]
    public void Of_strangers_the_address_with_most_of_them_gives_way()
    {
        var strangers = new Strangers<Socket>(3);
        using var member = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        using var one = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        using var two = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        using var three = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        var here = new IPEndPoint(IPAddress.Parse("10.0.0.1"), 1);
        var there = new IPEndPoint(IPAddress.Parse("10.0.0.2"), 1);
        Assert.Null(strangers.Add(member, here));
        Assert.Null(strangers.Add(one, there));
        Assert.Null(strangers.Add(two, there));
        Assert.Same(one, strangers.Add(three, there));
        strangers.Remove(two);
        Assert.Equal([member, three], new[] { member, one, two, three }.Where(strangers.Remove).ToArray());
    }

    [Fact]
    public async Task A_member_says_what_it_has_and_one_that_has_less_than_before_is_told_so()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        var registry = new MemoryRegistry { Needed = 500 };
        await using Member first = new Member(options[0], registry).Start();
        await using Member second = new Member(options[1] with
        {
            Generation = 7,
            LastIndex = () => 499,
        }).Start();
        await Eventually.TrueAsync(
            () => first.Log.Has(220, "member 2 has less data than before"), "the first one says so");
        await Eventually.TrueAsync(
            () => second.Log.Has(212, "it has seen newer data of this member, so"), "the second is told");
        Assert.Equal((7, 499), (registry.Last.Generation, registry.Last.LastIndex));
        Assert.NotEqual(0UL, registry.Last.Run);
        registry.Needed = 499;
        await second.TalkToAsync(first);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Members_that_began_with_others_are_refused_by_name(bool isFirst)
    {
        PeerTransportOptions[] options = Member.Configure(2);
        await using Member first = new Member(options[0] with { Founders = Ids(1, 2, 3) }).Start();
        await using Member second = new Member(options[1] with { Founders = Ids(1, 2), IsFirstRun = isFirst }).Start();
        await Eventually.TrueAsync(
            () => first.Log.Has(220, "member 2 began with the members 1,2, but this member's with 1,2,3"),
            "the first one says so");
        await Eventually.TrueAsync(
            () => second.Log.Has(212, "its ensemble began with the members 1,2,3, but this member's with 1,2")
                || second.Log.Has(212, "member 1 began with the members 1,2,3, but this member's with 1,2"),
            "the second one says so");
        Assert.Equal(0, first.Registry.Calls);
    }

    [Theory]
    [InlineData(false, "1,2", "1,2,3")]
    [InlineData(true, "", "1,2,3")]
    [InlineData(true, "1,2,3", "1,2,3")]
    public async Task Members_that_have_met_or_joined_later_are_not_asked(bool isFirst, string founders, string others)
    {
        PeerTransportOptions[] options = Member.Configure(2);
        await using var first = new Member(options[0] with { Founders = Ids(others) });
        await using var second = new Member(options[1] with { Founders = Ids(founders), IsFirstRun = isFirst });
        if (!isFirst)
        {
            first.Registry.Judge(options[1].Self, new PeerIdentity(options[1].Incarnation, 0, 0, 0));
            second.Registry.Judge(options[0].Self, new PeerIdentity(options[0].Incarnation, 0, 0, 0));
        }

        await second.Start().TalkToAsync(first.Start());
    }

    [Theory]
    [InlineData(0, "an empty directory")]
    [InlineData(9, "the imported tree 0000000000000009")]
    public async Task First_members_that_began_with_different_trees_never_link(ulong other, string name)
    {
        PeerTransportOptions[] options = [.. Member.Configure(2).Select(one => one with { Founders = Ids(1, 2) })];
        await using Member first = new Member(options[0] with { FirstTree = 7 }).Start();
        await using Member second = new Member(options[1] with { FirstTree = other, IsFirstRun = other == 0 }).Start();
        await Eventually.TrueAsync(
            () => first.Log.Has(220, $"member 2 began with {name}, but this member with the imported tree 0000"),
            "the first one says so");
        await Eventually.TrueAsync(
            () => second.Log.Has(212, "give all first members the result of the same import"), "so does the second");
        Assert.Equal((0, 0), (first.Registry.Calls, second.Registry.Calls));
        Assert.Empty(first.Registry.RefusedBy);
        Assert.Equal(other == 0 ? Ids(1) : [], second.Registry.RefusedBy);
    }

    [Fact]
    public async Task A_known_member_of_an_imported_group_that_starts_empty_is_told_to_use_its_own_directory()
    {
        PeerTransportOptions[] options = [.. Member.Configure(2).Select(one => one with { Founders = Ids(1, 2) })];
        await using var first = new Member(options[0] with { FirstTree = 7 });
        first.Registry.Judge(options[1].Self, new PeerIdentity(options[1].Incarnation + 1, 0, 0, 0));
        first.Start();
        await using Member second = new Member(options[1] with { IsFirstRun = true }).Start();
        await Eventually.TrueAsync(() => second.Log.Has(212, "start it with its own"), "the advice");
    }

    [Theory]
    [InlineData(0, "another process is still linked as member 2")]
    [InlineData(100, "is an old copy")]
    public async Task A_clone_is_refused_as_long_as_the_real_member_is_linked(long committed, string reason)
    {
        PeerTransportOptions[] options = Member.Configure(2);
        await using Member first = new Member(options[0]).Start();
        await using var clone =
            new Member(options[1] with { Generation = 8, Listen = new IPEndPoint(IPAddress.Loopback, 0) });
        await using (Member real = new Member(options[1] with { Generation = 7, LastIndex = () => 100 }).Start())
        {
            await real.TalkToAsync(first);
            first.Registry.Needed = committed;
            clone.Start();
            await Eventually.TrueAsync(() => clone.Log.Has(212, reason), "the clone is told");
            Assert.Equal(7, first.Registry.Last.Generation);
            await real.TalkToAsync(first);
        }

        first.Registry.Needed = 0;
        await clone.TalkToAsync(first);
    }

    [Fact]
    public async Task An_empty_member_does_not_believe_an_unlisted_peer()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        await using var leftover = new Member(options[1]);
        leftover.Registry.Judge(options[0].Self, new PeerIdentity(Incarnation, 0, 0, 0));
        leftover.Start();
        await using Member empty = new Member(options[0] with
        {
            IsFirstRun = true,
            Peers = new Dictionary<ReplicaId, DnsEndPoint>(),
        }).Start();
        empty.Transport.SetPeers(options[0].Peers, new HashSet<ReplicaId>());
        await Eventually.TrueAsync(() => empty.Log.Has(212, "another data directory"), "the refusal");
        Assert.Empty(empty.Registry.RefusedBy);
    }

    [Fact]
    public async Task A_clone_sends_nothing_to_a_member_that_has_not_met_the_real_one()
    {
        PeerTransportOptions[] options = Member.Configure(3);
        await using Member first = new Member(options[0]).Start();
        await using Member real =
            new Member(options[1] with { Peers = options[1].Peers.Take(1).ToDictionary() }).Start();
        await using Member third = new Member(options[2]).Start();
        await real.TalkToAsync(first);
        await using Member clone = new Member(options[1] with { Listen = new(IPAddress.Loopback, 0) }).Start();
        await clone.LinkedToAsync(3);
        await Eventually.TrueAsync(
            () =>
            {
                clone.Send(3, "vote for me");
                return clone.Counters.EnvelopesDropped.Value > 0;
            },
            "the clone stays out");
    }

    [Fact]
    public async Task A_member_that_joins_later_needs_no_imported_tree()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        await using Member first = new Member(options[0] with { Founders = Ids(1), FirstTree = 7 }).Start();
        await using Member second = new Member(options[1] with { IsFirstRun = true }).Start();
        await second.TalkToAsync(first);
    }

    [Fact]
    public async Task A_greeting_waits_for_the_disk_on_a_thread_of_its_own()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        await using Member first = new Member(options[0]).Start();
        await using Member second = new Member(options[1]).Start();
        await second.TalkToAsync(first);
        Assert.All([first, second], member => Assert.True(member.Registry is { Calls: > 0, HasBlockedOthers: false }));
    }

    private static ReplicaId[] Ids(params byte[] ids) => [.. ids.Select(id => new ReplicaId(id))];

    private static ReplicaId[] Ids(string ids) =>
        ids.Length == 0 ? [] : Ids([.. ids.Split(',').Select(byte.Parse)]);

    private static async Task ShakeAsync(Handshake dialling, Handshake accepting, byte to)
    {
        using Socket listener = RawPeer.Listen(new IPEndPoint(IPAddress.Loopback, 0));
        using var near = new TcpClient();
        await near.ConnectAsync((IPEndPoint)listener.LocalEndPoint!);
        await using var far = new NetworkStream(await listener.AcceptAsync(), ownsSocket: true);
        await Task.WhenAll(
            dialling.DialAsync(near.GetStream(), new ReplicaId(to), default), accepting.AcceptAsync(far, default));
    }
}
