using System.Text;
using Orleans.Coord.Grains.Znodes;
using Orleans.Coord.Jute;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Grains.Sessions;

/// <summary>Lists the ephemerals of a session that a caller may see. A long list takes many turns.</summary>
internal sealed class EphemeralList(long session, CallerIdentities caller, int limit)
{
    private const int BytesInTurn = 64 << 10;
    private const int MostBytes = 16 << 20;

    private readonly HashSet<string> _paths = [];
    private readonly JuteWriter _request = new();
    private readonly JuteWriter _reply = new();
    private int _left = int.MaxValue;
    private long _bytes;

    /// <summary>Makes the list, sorted.</summary>
    /// <exception cref="ZnodeException">It is too long for a reply.</exception>
    public async Task<string[]> ReadAsync(LocalReplica local, string subject)
    {
        while (await local.LookAsync(replica => Continue(replica.Machine)))
        {
            if (_bytes > MostBytes)
            {
                throw ZnodeArguments.Refusal(subject, $"the paths take over {MostBytes >> 20} MiB; pass a lower limit");
            }
        }

        return [.. _paths.Order(StringComparer.Ordinal)];
    }

    // Goes backwards, because the last ephemeral takes the place of one that is deleted. So none is skipped.
    private bool Continue(CoordStateMachine machine)
    {
        _left = Math.Min(_left, machine.EphemeralCountOf(session));
        for (int work = 0; _left > 0 && _paths.Count < limit;)
        {
            if (work >= BytesInTurn)
            {
                return true;
            }

            byte[] path = machine.EphemeralPaths(session, --_left, bytes: 1)[0];
            string text = Encoding.UTF8.GetString(path);
            _request.Clear();
            _reply.Clear();
            PathRequest.Write(_request, text);
            if (machine.Read(OpCode.GetAcl, _request.Written, sessionId: 0, caller, _reply) == CoordErrorCode.Ok
                && _paths.Add(text))
            {
                _bytes += path.Length;
            }

            work += CoordStateMachine.CostOfPath(path) + _reply.Length + caller.Encoded.Length;
        }

        return false;
    }
}
