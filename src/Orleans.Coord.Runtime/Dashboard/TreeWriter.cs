using System.Net;
using System.Text;
using Orleans.Coord.Diagnostics;
using Orleans.Coord.Gateway;
using Orleans.Coord.Jute;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Runtime.Dashboard;

/// <summary>
/// Changes one znode as a client would, in a session that ends right after the change. So access control lists, quotas
/// and read-only mode apply to the dashboard too.
/// </summary>
internal sealed class TreeWriter(ICoordFrontend frontend, ClientBudgets budgets, int maxFrameBytes)
{
    private const int AuthXid = -4;
    private const int ContainerMode = 4;

    /// <summary>The most JSON that a change within the limit on frames needs.</summary>
    public long MaxJsonBytes =>
        Math.Min(CoordLimits.MaxAdminBodyBytes, (2L * maxFrameBytes) + CoordLimits.MaxAclBytes);

    /// <summary>Makes the change.</summary>
    /// <returns>
    /// The code, and a new znode's path. <see cref="CoordErrorCode.NotReadOnly"/> if the silo serves no clients now;
    /// <see cref="CoordErrorCode.ConnectionLoss"/> if the change may have happened;
    /// <see cref="CoordErrorCode.BadArguments"/> if no client could send so much.
    /// </returns>
    public async Task<(CoordErrorCode Code, string Path)> ApplyAsync(TreeCaller caller, ZnodeChange change)
    {
        JuteWriter frames = Encode(caller, change);
        if (FrameDecoder.Scan(frames.Written, FrameDecoder.MinRequestBytes, maxFrameBytes).BadLength is not null)
        {
            return (CoordErrorCode.BadArguments, change.Path);
        }

        (CoordErrorCode code, byte[] body) =
            await OneWrite.SendAsync(frontend, budgets, IPAddress.Parse(caller.Address), [], frames);
        if (code == CoordErrorCode.Ok && change.Action is (ZnodeAction.Set or ZnodeAction.Delete))
        {
            return (CodeOfMulti(body), change.Path);
        }

        bool isNamed = code == CoordErrorCode.Ok && change.Action == ZnodeAction.Create;
        return (code, isNamed ? Encoding.UTF8.GetString(new JuteReader(body).ReadBuffer()) : change.Path);
    }

    // A multi of two steps, whose first compares the znode's stat.
    private static void AddIfSeen(JuteWriter frames, ZnodeChange change, OpCode operation, Action<JuteWriter> write) =>
        OneWrite.Add(frames, OneWrite.Xid, OpCode.Multi, body =>
        {
            MultiHeader.Write(body, OpCode.CheckStat, done: false);
            new CheckStatRequest
            {
                Path = Encoding.UTF8.GetBytes(change.Path), Version = change.Version, Expected = change.Seen,
            }.Write(body);
            MultiHeader.Write(body, operation, done: false);
            write(body);
            MultiHeader.Write(body, OpCode.Error, done: true);
        });

    // A check's result has no body. If the write has failed, the check before it counts as undone, with the code Ok.
    private static CoordErrorCode CodeOfMulti(byte[] body)
    {
        var results = new JuteReader(body);
        MultiHeader.ReadResult(ref results, out CoordErrorCode check);
        MultiHeader.ReadResult(ref results, out CoordErrorCode write);
        return check == CoordErrorCode.Ok ? write : check;
    }

    private static JuteWriter Encode(TreeCaller caller, ZnodeChange change)
    {
        var frames = new JuteWriter();
        if (caller.Credentials.Length > 0)
        {
            OneWrite.Add(frames, AuthXid, OpCode.Auth, body =>
            {
                body.WriteInt(0);
                body.WriteString(caller.Scheme);
                body.WriteBuffer(Encoding.UTF8.GetBytes(caller.Credentials));
            });
        }

        switch (change.Action)
        {
            case ZnodeAction.Create:
                OpCode create = change.TtlMs > 0 ? OpCode.CreateTtl
                    : change.Mode == ContainerMode ? OpCode.CreateContainer : OpCode.Create;
                OneWrite.Add(frames, OneWrite.Xid, create, body => CreateRequest.Write(
                    body, create, change.Path, change.Data, change.Acl, change.Mode, change.TtlMs));
                break;
            case ZnodeAction.Set:
                AddIfSeen(frames, change, OpCode.SetData, body => SetDataRequest.Write(
                    body, change.Path, change.Data, change.Version));
                break;
            case ZnodeAction.List:
                OneWrite.Add(frames, OneWrite.Xid, OpCode.SetAcl, body => SetAclRequest.Write(
                    body, change.Path, change.Acl, change.Version));
                break;
            case ZnodeAction.Delete:
                AddIfSeen(frames, change, OpCode.Delete, body => NumberedPathRequest.Write(
                    body, change.Path, change.Version));
                break;
        }

        return frames;
    }
}
