using System.Net;

namespace Orleans.Coord.Tcp.Tests;

/// <summary>Members that a cluster runtime names, and that say themselves where they are.</summary>
public sealed class IntroductionTests
{
    private static readonly HashSet<ReplicaId> Nobody = [];

    [Fact]
    public async Task Who_greets_is_linked_where_it_listens_and_found_again_where_it_has_moved()
    {
        PeerTransportOptions[] options = Member.Configure(2);
        await using Member first = Follower(options[0]);
        Member second = Knowing(options[1], first);
        await first.TalkToAsync(second);
        await second.TalkToAsync(first);
        await second.DisposeAsync();
        await first.NotLinkedToAsync(2);

        PeerTransportOptions moved = options[1] with { Listen = new IPEndPoint(IPAddress.Loopback, FreePorts.Find()) };
        await using Member again = Knowing(moved, first);
        await first.TalkToAsync(again);
        await again.TalkToAsync(first);
    }

    [Fact]
    public async Task Who_was_removed_or_has_other_data_is_refused_all_the_same()
    {
        PeerTransportOptions[] options = Member.Configure(3);
        await using Member first = Follower(options[0]);
        await using (Member second = Knowing(options[1], first))
        {
            await first.TalkToAsync(second);
        }

        await using Member wiped = Knowing(options[1] with { Incarnation = 77 }, first);
        await Eventually.TrueAsync(() => wiped.Log.Has(212, "another data directory"), "it is told why");
        first.Transport.SetPeers(
            new Dictionary<ReplicaId, DnsEndPoint>(), new HashSet<ReplicaId> { new(3) });
        await using Member removed = Knowing(options[2], first);
        await Eventually.TrueAsync(() => removed.Log.Has(212, "it was removed"), "it is told why");
    }

    // Knows nobody, and links whoever introduces itself.
    private static Member Follower(PeerTransportOptions options)
    {
        Member? made = null;
        Dictionary<ReplicaId, DnsEndPoint> known = [];
        made = new Member(options with
        {
            Peers = new Dictionary<ReplicaId, DnsEndPoint>(),
            IsKnown = _ => true,
            Introduced = (id, address) =>
            {
                lock (known)
                {
                    known[id] = address;
                    made!.Transport.SetPeers(known.ToDictionary(), Nobody);
                }
            },
        });
        return made.Start();
    }

    private static Member Knowing(PeerTransportOptions options, Member other) => new Member(options with
    {
        Peers = new Dictionary<ReplicaId, DnsEndPoint>
        {
            [other.Options.Self] = new("127.0.0.1", other.Transport.EndPoint.Port),
        },
    }).Start();
}
