using Orleans.Coord.Client;
using Orleans.Coord.Diagnostics;
using Orleans.Coord.Gateway;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Runtime.Dashboard;

/// <summary>The tree of this silo's replica, for one caller without a session.</summary>
internal sealed class ReplicaTree(
    ITreeReader reader, TreeWriter writer, IServerReport? report, TreeCaller caller, CancellationToken aborted)
    : TreeAccess
{
    public override object Caller => caller;

    public override async Task<Stat?> ExistsAsync(string path) =>
        await ReadAsync(OpCode.Exists, path) is { } body ? new JuteReader(body.Span).ReadStat() : null;

    public override async Task<ZnodeData?> TryGetAsync(string path)
    {
        if (await ReadAsync(OpCode.GetData, path) is not { } body)
        {
            return null;
        }

        var reply = new JuteReader(body.Span);
        return new(reply.ReadBuffer().ToArray(), reply.ReadStat());
    }

    public override async Task<ZnodeAcl> GetAclAsync(string path)
    {
        var reply = new JuteReader((await ReadAsync(OpCode.GetAcl, path) ?? throw Missing(path)).Span);
        return new([.. reply.ReadAcl() ?? []], reply.ReadStat());
    }

    public override async Task<ZnodeChildrenPage> ListAsync(string path, string after, int limit)
    {
        TreeReply? page = await reader.ListPageAsync(caller, path, after, limit, aborted);
        var reply = new JuteReader((BodyOf(page, path) ?? throw Missing(path)).Span);
        return new(reply.ReadTexts(), reply.ReadStat(), reply.ReadBool());
    }

    public override async Task<(IReadOnlyList<string> Paths, bool IsCutShort)> FindEphemeralsAsync(
        string root, Func<string, bool>? skips = null)
    {
        ServerStatistics server = await report.TryReadAsync(ReportParts.Sessions) ?? throw NotServed();
        // The list takes several turns. A znode that is created again meanwhile may appear twice.
        IEnumerable<string> paths = server.Sessions.SelectMany(static session => session.Ephemerals).Distinct();
        return (Among([.. paths], root, skips), server.IsCutShort);
    }

    protected override async Task<IReadOnlyList<ReadResult>> ReadBatchAsync(string[] paths, bool listsChildren)
    {
        OpCode operation = listsChildren ? OpCode.GetChildren : OpCode.GetData;
        IReadOnlyList<TreeReply> replies =
            await reader.ReadAsync(caller, [.. paths.Select(path => (operation, path))], aborted) ?? throw NotServed();
        return [.. paths.Zip(replies, ResultOf)];

        ReadResult ResultOf(string path, TreeReply reply)
        {
            var body = new JuteReader(reply.Body.Span);
            return reply.Code != CoordErrorCode.Ok ? new FailedRead(path, reply.Code)
                : listsChildren ? new ChildrenResult(path, body.ReadTexts())
                : new DataResult(path, new(body.ReadBuffer().ToArray(), body.ReadStat()));
        }
    }

    protected override async Task<string> ApplyAsync(ZnodeChange change)
    {
        (CoordErrorCode code, string path) = await writer.ApplyAsync(caller, change);
        return code == CoordErrorCode.Ok ? path : throw Refused(code, path);
    }

    private static CoordException NotServed() => new(CoordErrorCode.NotReadOnly, null, DashboardJson.NotServed);

    private static CoordException Missing(string path) => Refused(CoordErrorCode.NoNode, path);

    private static CoordException Refused(CoordErrorCode code, string path) =>
        new(code, path, DashboardJson.Explain(code));

    // Null if there is no such znode.
    private static ReadOnlyMemory<byte>? BodyOf(TreeReply? reply, string path) => reply switch
    {
        null => throw NotServed(),
        { Code: CoordErrorCode.Ok } => reply.Body,
        { Code: CoordErrorCode.NoNode } => default(ReadOnlyMemory<byte>?),
        _ => throw Refused(reply.Code, path),
    };

    private async Task<ReadOnlyMemory<byte>?> ReadAsync(OpCode operation, string path) =>
        BodyOf((await reader.ReadAsync(caller, [(operation, path)], aborted))?[0], path);
}
