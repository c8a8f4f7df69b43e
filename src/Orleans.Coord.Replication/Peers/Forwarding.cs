using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Replication;

/// <summary>The writes of this member's clients on their way to the leader.</summary>
internal sealed class Forwarding(ReplicaOptions options, ReplicaStatus status, PeerLinks links)
{
    private const int MaxForwardBytes = 4 << 20;

    private readonly JuteWriter _forward = new();
    private long _forwardedBytes;

    private bool CanForward => status.Leader != ReplicaId.None && status.Leader != options.Id
        && _forwardedBytes <= MaxForwardBytes;

    /// <summary>Adds a command. Returns false if there is no leader to send it to, or no room in this turn.</summary>
    public bool TryForward(ReadOnlySpan<byte> command)
    {
        if (!CanForward)
        {
            return false;
        }

        if (_forward.Length + command.Length > PieceSender.PieceBytes * 4)
        {
            Send();
        }

        if (command.Length <= PieceSender.MaxWholeBytes)
        {
            _forward.WriteInt(command.Length);
            _forward.WriteByte(FirstByte(command));
            _forward.WriteRaw(command[1..]);
        }
        else
        {
            // Small ones may pass it, because its session sends nothing more until it is applied.
            links.Begin(EnvelopeKind.Forward).WriteInt(command.Length).Write([FirstByte(command)]).Write(command[1..]);
            links.SendInOrder(status.Leader);
        }

        _forwardedBytes += command.Length;
        return true;
    }

    /// <summary>Sends a large command in pieces. Returns false in the same cases.</summary>
    public bool TryForward(LargeBytes command)
    {
        if (!CanForward)
        {
            return false;
        }

        links.Begin(EnvelopeKind.Forward).WriteInt(command.Length).Write([FirstByte(command.Head.Span)]);
        links.SendInOrder(status.Leader, command.From(1));
        _forwardedBytes += command.Length;
        return true;
    }

    /// <summary>The turn ends: sends what it forwards.</summary>
    public void EndTurn()
    {
        Send();
        _forwardedBytes = 0;
    }

    /// <summary>Drops what was meant for a leader that no longer leads.</summary>
    public void Clear() => _forward.Clear();

    // A command is written with the newest feature level that this member knows. During an upgrade the leader may be
    // older, and would close the link. It sets the entry's level itself anyway. So this names the floor.
    private static byte FirstByte(ReadOnlySpan<byte> command)
    {
        Span<byte> first = [command[0]];
        CommandCodec.SetLevel(first, FeatureLevels.Floor);
        return first[0];
    }

    private void Send()
    {
        if (_forward.Length == 0)
        {
            return;
        }

        links.Begin(EnvelopeKind.Forward).Write(_forward.Written);
        links.Send(status.Leader);
        _forward.Clear();
    }
}
