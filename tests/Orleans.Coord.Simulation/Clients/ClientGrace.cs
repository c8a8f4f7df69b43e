using Orleans.Coord.Jute;

namespace Orleans.Coord.Simulation;

/// <summary>
/// A client's disconnect grace, with the SDK's rule: once it has asked for the grace on a connection, and that
/// connection ends without the member's withdrawal, it relies on its session for only half the grace more.
/// </summary>
internal sealed class ClientGrace(SimClient client)
{
    /// <summary>The xid of its request.</summary>
    public const int Xid = int.MaxValue;

    private bool _isAsked;

    /// <summary>The grace in milliseconds; 0 for none.</summary>
    public int Ms { get; } = client.World.Options.AimsAtLeases ? client.Extras.Pick(0, 200, 500, 500, 1000) : 0;

    /// <summary>Whether the member has accepted the grace for the present connection.</summary>
    public bool IsSet { get; private set; }

    /// <summary>
    /// Whether only the member's side of its connection was reset. It may then rely on a session that has ended. That
    /// is what the option gives up.
    /// </summary>
    public bool IsDeceived { get; private set; }

    /// <summary>It has attached, so no earlier connection's end can shorten its session.</summary>
    public void OnWelcomed()
    {
        IsDeceived = false;
        _isAsked = Ms > 0;
        if (_isAsked)
        {
            var body = new JuteWriter();
            body.WriteInt(Ms);
            client.Frame(Xid, OpCode.DisconnectGrace, body.Written);
        }
    }

    /// <summary>Takes a reply. Returns false if it is about something else.</summary>
    public bool TryTake(int xid, CoordErrorCode code)
    {
        if (xid is not (Xid or DisconnectGraceWire.WithdrawnXid))
        {
            return false;
        }

        SimViolationException.Unless(
            _isAsked && code == CoordErrorCode.Ok, "grace", $"client {client.Id} got {code} for the xid {xid}");
        _isAsked = IsSet = xid == Xid;
        return true;
    }

    /// <summary>The member's side of its connection is reset, and it does not learn that in time.</summary>
    public void Deceive() => IsDeceived |= _isAsked;

    /// <summary>Its connection has ended. Returns until when it may rely on its session at most.</summary>
    public long OnDropped()
    {
        long untilUs = _isAsked ? client.NowUs + (Ms * 1000L / 2) : long.MaxValue;
        _isAsked = IsSet = false;
        return untilUs;
    }
}
