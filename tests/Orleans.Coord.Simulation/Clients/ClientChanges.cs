using Orleans.Coord.Jute;

namespace Orleans.Coord.Simulation;

/// <summary>
/// How a client follows changes since a zxid (docs/reference/protocol.md). It keeps how far it is over reconnects to
/// other members, and over the loss of its session too.
/// </summary>
internal sealed class ClientChanges
{
    private const int FarAway = 100_000;
    private readonly SimClient _client;
    private readonly bool _follows;
    private readonly string _followed;
    private readonly bool _ofSubtree;
    private long _since;

    public ClientChanges(SimClient client)
    {
        _client = client;
        _follows = client.Extras.OneIn(2);
        _followed = client.Extras.Pick(
            "/", "/", SimClient.Folder, SimClient.Folder, ClientLock.Folder, "/r", "/r0");
        _ofSubtree = client.Extras.OneIn(2);
    }

    /// <summary>
    /// Now and then asks for what is new. Sometimes it asks from another zxid: one that nobody has reached, or an old
    /// one that may be forgotten.
    /// </summary>
    public void Follow()
    {
        if (!_follows || !_client.Extras.OneIn(3))
        {
            return;
        }

        AskFrom(_client.Extras.Below(8) switch
        {
            0 => _since + FarAway,
            1 => _client.Extras.Below((int)_since + 1),
            _ => _since,
        });
    }

    /// <summary>Goes on after a reconnect.</summary>
    public void Resume()
    {
        if (_follows)
        {
            AskFrom(_since);
        }
    }

    private void AskFrom(long since) => _client.Ask(new SimRequest
    {
        Xid = _client.NextXid(),
        Op = OpCode.GetChanges,
        Body = RequestBody.Changes(_followed, _ofSubtree, since),
        Path = _followed,
        OfSubtree = _ofSubtree,
        Since = since,
    });

    /// <summary>What follows the changes: up to where the answer is complete, and whether there are more.</summary>
    public static JuteReader EndOf(ReadOnlySpan<byte> body)
    {
        // The time of each change comes last.
        int times = new JuteReader(body).ReadInt() * sizeof(long);
        return new JuteReader(body[^(sizeof(long) + 1 + times)..]);
    }

    /// <summary>Changes have come.</summary>
    public void Take(SimRequest request, long zxid, CoordErrorCode code, ReadOnlySpan<byte> body)
    {
        if (request.Since != _since)
        {
            return;
        }

        if (code == CoordErrorCode.HistoryLost)
        {
            // Whoever reads the tree now may go on from here.
            _since = zxid;
            return;
        }

        JuteReader reader = EndOf(body);
        _since = reader.ReadLong();
        if (reader.ReadBool())
        {
            AskFrom(_since);
        }
    }
}
