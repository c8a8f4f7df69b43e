using Orleans.Coord.Jute;
using Orleans.Coord.Replication;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Runtime.Dashboard;

/// <summary>Reads znodes in one of the replica's turns, for a caller without a session.</summary>
internal sealed class ReplicaTreeReader(ReplicaPump pump) : ITreeReader
{
    // One turn reads the whole list, and the names may be long.
    private const int MaxListBytes = 1 << 20;

    private const long NoSession = 0;

    // About two milliseconds of a turn. A page looks at all children, so it may take many turns.
    private const long SliceWork = 2_000_000;
    private const int MaxPageBytes = 4 << 20;

    public async Task<IReadOnlyList<TreeReply>?> ReadAsync(
        TreeCaller caller, IReadOnlyList<(OpCode Operation, string Path)> reads,
        CancellationToken cancellationToken) =>
        await pump.LookAsync(replica => Read(replica, caller, reads)).WaitAsync(cancellationToken);

    public async Task<TreeReply?> ListPageAsync(
        TreeCaller caller, string path, string after, int limit, CancellationToken cancellationToken)
    {
        var request = new JuteWriter();
        ListPageRequest.Write(request, path, after, limit);
        (CallerIdentities? who, CoordStateMachine machine) = await pump
            .LookAsync(replica => (Identify(replica, caller), replica.Machine)).WaitAsync(cancellationToken);
        if (who is null)
        {
            return null;
        }

        var page = new LongRead(
            OpCode.ListPage, request.Written.ToArray(), NoSession, who, new JuteWriter(), MaxPageBytes);
        bool? isDone = false;
        try
        {
            while (isDone == false)
            {
                // A snapshot from the leader replaces the tree that the page began in.
                isDone = await pump
                    .LookAsync(replica => replica.Machine == machine ? page.Run(machine, SliceWork) : (bool?)null)
                    .WaitAsync(cancellationToken);
            }
        }
        finally
        {
            // Until the read ends, the tree keeps deleted children for it.
            _ = isDone == true ? null : pump.LookAsync(_ =>
            {
                page.Abandon();
                return true;
            });
        }

        return isDone is null ? null : new(page.Code, page.Reply.Written.ToArray());
    }

    private static CallerIdentities? Identify(Replica replica, TreeCaller caller) =>
        replica.CanServe || replica.IsReadOnly
            ? replica.Identify(caller.Address, caller.Scheme, caller.Credentials)
            : null;

    private static TreeReply[]? Read(
        Replica replica, TreeCaller caller, IReadOnlyList<(OpCode Operation, string Path)> reads) =>
        Identify(replica, caller) is { } who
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
