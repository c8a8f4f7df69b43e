using System.Net;
using Orleans.Coord.Consensus;
using Orleans.Coord.Gateway;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Runtime.Grid;

/// <summary>A znode as this silo has it.</summary>
/// <param name="Path">Its path.</param>
/// <param name="Data">Its data; null if it does not exist.</param>
/// <param name="Stat">Its metadata.</param>
internal sealed record RootZnode(string Path, byte[]? Data, Stat Stat);

/// <summary>Reads and writes the grid's znodes in the default tree, as its super user.</summary>
/// <param name="root">This silo's member of the root group.</param>
internal sealed class RootTree(ReplicaHost root)
{
    private readonly CallerIdentities _reader = Super();
    private volatile Tuple<long, Catalog>? _parsed;

    /// <summary>Whether this silo leads the root group.</summary>
    public Task<bool> LeadsAsync(CancellationToken cancelled) => root
        .LookAsync(static replica => replica.CanServe && replica.Raft.Role == RaftRole.Leader).WaitAsync(cancelled);

    /// <summary>The silos that are members of the root group, whether they run or not.</summary>
    public Task<int[]> ListedSilosAsync(CancellationToken cancelled) => root.LookAsync(static replica =>
    {
        ReplicaId[] listed = [.. replica.Raft.Configuration.Voters, .. replica.Raft.Configuration.Learners];
        return listed.Select(static id => (int)id.Value).ToArray();
    }).WaitAsync(cancelled);

    /// <summary>The silos that have left the root group for ever.</summary>
    public Task<int[]> RemovedSilosAsync(CancellationToken cancelled) => root
        .LookAsync(static replica => replica.Machine.Ensemble.Removed.Select(static gone => (int)gone.Id).ToArray())
        .WaitAsync(cancelled);

    /// <summary>Reads a znode. It is committed, but may be old.</summary>
    public Task<RootZnode> ReadAsync(string path, CancellationToken cancelled) =>
        root.LookAsync(replica => Read(replica.Machine, path)).WaitAsync(cancelled);

    /// <summary>Reads the catalog. It is the same object until the znode changes.</summary>
    /// <exception cref="GridRefusedException">It cannot be read.</exception>
    public async Task<(Catalog Catalog, RootZnode Znode)> ReadCatalogAsync(CancellationToken cancelled)
    {
        RootZnode znode = await ReadAsync(GridZnodes.Catalog, cancelled);
        if (znode.Data is null)
        {
            return (Catalog.Empty, znode);
        }

        if (_parsed is not { } parsed || parsed.Item1 != znode.Stat.Mzxid)
        {
            _parsed = parsed = new(znode.Stat.Mzxid, GridZnodes.Read<Catalog>(znode.Data));
        }

        return (parsed.Item2, znode);
    }

    /// <summary>
    /// Replaces or creates znodes in one transaction, if none has changed since it was read. Returns false if one has,
    /// or if the outcome is not known.
    /// </summary>
    /// <exception cref="GridRefusedException">The default tree takes no such write.</exception>
    public async Task<bool> TryWriteAsync((RootZnode Old, byte[] Data)[] changes, CancellationToken cancelled)
    {
        var frames = new JuteWriter();
        OneWrite.Add(frames, OneWrite.Xid, request => WriteMulti(request, changes));
        (CoordErrorCode code, byte[] body) = await OneWrite
            .SendAsync(root.Pump, root.Pump.Budgets, IPAddress.Loopback, [("super", "")], frames)
            .WaitAsync(cancelled);
        var reply = new JuteReader(body);
        return code == CoordErrorCode.SystemError
            ? throw new GridRefusedException("The default tree takes no writes, because its disks are full.")
            : code == CoordErrorCode.Ok && MultiHeader.Read(ref reply) != OpCode.Error && !reply.Failed;
    }

    /// <summary>The identities with which the grid reads the default tree.</summary>
    public static CallerIdentities Super()
    {
        var identities = new CallerIdentities(IPAddress.Loopback.ToString());
        identities.Add("super", "");
        return identities;
    }

    private RootZnode Read(CoordStateMachine machine, string path)
    {
        (JuteWriter request, JuteWriter reply) = (new(), new());
        WatchedPathRequest.Write(request, path, watch: false);
        if (machine.Read(OpCode.GetData, request.Written, sessionId: 0, _reader, reply) != CoordErrorCode.Ok)
        {
            return new RootZnode(path, null, default);
        }

        var reader = new JuteReader(reply.Written);
        return new RootZnode(path, reader.ReadBuffer().ToArray(), reader.ReadStat());
    }

    private static void WriteMulti(JuteWriter body, (RootZnode Old, byte[] Data)[] changes)
    {
        ReserveRequest.Write(body, ReserveLevel.Cluster);
        body.WriteInt((int)OpCode.Multi);
        foreach ((RootZnode old, byte[] data) in changes)
        {
            MultiHeader.Write(body, old.Data is null ? OpCode.Create : OpCode.SetData, done: false);
            if (old.Data is null)
            {
                CreateRequest.Write(body, OpCode.Create, old.Path, data, [Acl.ReadOnly], flags: 0);
            }
            else
            {
                SetDataRequest.Write(body, old.Path, data, old.Stat.Version);
            }
        }

        MultiHeader.Write(body, OpCode.Error, done: true);
    }
}
