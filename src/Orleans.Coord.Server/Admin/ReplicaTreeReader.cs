using Orleans.Coord.Gateway;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;
using Orleans.Coord.Server.Silo;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Server.Admin;

/// <summary>Reads znodes in one of the replica's turns, for a caller without a session.</summary>
internal sealed class ReplicaTreeReader(ReplicaPump pump) : ITreeReader
{
    // One turn reads the whole list, and the names may be long.
    private const int MaxListBytes = 1 << 20;

    private const long NoSession = 0;

    public async Task<IReadOnlyList<TreeReply>?> ReadAsync(
        TreeCaller caller, IReadOnlyList<(OpCode Operation, string Path)> reads,
        CancellationToken cancellationToken) =>
        await pump.LookAsync(replica => Read(replica, caller, reads)).WaitAsync(cancellationToken);

    private static TreeReply[]? Read(
        Replica replica, TreeCaller caller, IReadOnlyList<(OpCode Operation, string Path)> reads) =>
        (replica.CanServe || replica.IsReadOnly)
            && replica.Identify(caller.Address, caller.Scheme, caller.Credentials) is { } who
                ? [.. reads.Select(read => ReadOne(replica.Machine, who, read.Operation, read.Path))]
                : null;

    private static TreeReply ReadOne(CoordStateMachine machine, CallerIdentities who, OpCode operation, string path)
    {
        var request = new JuteWriter();
        WatchedPathRequest.Write(request, path, watch: false);
        var reply = new JuteWriter();
        CoordErrorCode code = operation == OpCode.GetChildren
            ? List(machine, who, request.Written.ToArray(), reply)
            : machine.Read(operation, request.Written, NoSession, who, reply);
        return new(code, code == CoordErrorCode.Ok ? reply.Written.ToArray() : default(ReadOnlyMemory<byte>));
    }

    private static CoordErrorCode List(
        CoordStateMachine machine, CallerIdentities who, byte[] request, JuteWriter reply)
    {
        var list = new LongRead(OpCode.GetChildren, request, NoSession, who, reply, MaxListBytes);
        list.Run(machine, long.MaxValue);
        return list.Code;
    }
}
