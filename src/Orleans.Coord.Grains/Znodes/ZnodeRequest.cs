using Orleans.Coord.Jute;

namespace Orleans.Coord.Grains.Znodes;

/// <summary>One request of ZooKeeper's protocol.</summary>
/// <param name="Op">The operation.</param>
/// <param name="Path">The znode; empty for none.</param>
/// <param name="Write">Appends the body.</param>
internal sealed record ZnodeRequest(OpCode Op, string Path, Action<JuteWriter> Write)
{
    /// <summary>The xid of a heartbeat.</summary>
    public const int PingXid = -2;

    /// <summary>The xid of an <c>auth</c> request.</summary>
    public const int AuthXid = -4;

    /// <summary>The xid of a watch event.</summary>
    public const int EventXid = -1;

    /// <summary>The xid of a request whose answer nobody waits for.</summary>
    public const int UnaskedXid = 0;

    private const byte OnlyEphemeral = 2;
    private const int OrdinaryBytes = 4096;
    private const int PersistentWatch = 4;
    private const int RecursiveWatch = 5;

    /// <summary>Whether its answer begins with a znode's data.</summary>
    public bool GetsData { get; private init; } = Op == OpCode.GetData;

    /// <summary>
    /// Whether it may take long. Such requests have a session of their own, so that short ones do not wait behind them.
    /// </summary>
    /// <param name="bytes">About how large it is.</param>
    public bool IsLong(long bytes) => bytes > OrdinaryBytes || Op is OpCode.MultiRead or OpCode.GetChildren2
        or OpCode.FilteredList or OpCode.ListRecursive or OpCode.RemoveRecursive;

    /// <summary>A heartbeat.</summary>
    public static ZnodeRequest Ping { get; } = new(OpCode.Ping, "", static _ => { });

    /// <summary>The end of the session.</summary>
    public static ZnodeRequest Close { get; } = new(OpCode.CloseSession, "", static _ => { });

    /// <summary>Asks for the session's identities.</summary>
    public static ZnodeRequest WhoAmI { get; } = new(OpCode.WhoAmI, "", static _ => { });

    /// <summary>Ends another session.</summary>
    public static ZnodeRequest EndSession(long id) => new(OpCode.EndSession, "", writer => writer.WriteLong(id));

    /// <summary>Authenticates the caller.</summary>
    public static ZnodeRequest Auth(CallerCredential credential) => new(OpCode.Auth, "", writer =>
    {
        writer.WriteInt(0);
        writer.WriteString(credential.Scheme);
        writer.WriteBuffer(credential.Secret);
    });

    /// <summary>Waits until the replica has applied everything that any replica has acknowledged.</summary>
    public static ZnodeRequest Sync(string path) => new(OpCode.Sync, path, writer => PathRequest.Write(writer, path));

    /// <summary>Reads data, stat or children of a znode, without a watch.</summary>
    public static ZnodeRequest Read(OpCode op, string path) => new(
        op, path, writer => WatchedPathRequest.Write(writer, path, watch: false));

    /// <summary>A read that needs only the path.</summary>
    public static ZnodeRequest Of(OpCode op, string path) => new(
        op, path, writer => PathRequest.Write(writer, path));

    /// <summary>Lists the ephemeral children.</summary>
    public static ZnodeRequest EphemeralChildren(string path) => new(
        OpCode.FilteredList, path, writer => FilteredListRequest.Write(writer, path, OnlyEphemeral));

    /// <summary>
    /// An operation whose record is a path and a number. The number is a version, a limit, a scope or a kind.
    /// </summary>
    public static ZnodeRequest WithNumber(OpCode op, string path, int number) => new(
        op, path, writer => NumberedPathRequest.Write(writer, path, number));

    /// <summary>Creates a znode. Its answer has the path and the stat.</summary>
    public static ZnodeRequest Create(
        string path, byte[] data, ZnodeCreateMode mode, Acl[]? acl, TimeSpan? timeToLive) =>
        new(CreateOpOf(mode), path, writer => CreateRequest.Write(
            writer, CreateOpOf(mode), path, data, acl ?? [Acl.Open], (int)mode,
            (long)timeToLive.GetValueOrDefault().TotalMilliseconds));

    /// <summary>Creates a znode unless it is there.</summary>
    public static ZnodeRequest Ensure(string path, byte[] data) => new(
        OpCode.CreateIfNotExists, path, writer => CreateRequest.Write(
            writer, OpCode.CreateIfNotExists, path, data, [Acl.Open], (int)ZnodeCreateMode.Persistent));

    /// <summary>Replaces a znode's data.</summary>
    public static ZnodeRequest Set(string path, byte[] data, int version) => new(
        OpCode.SetData, path, writer => SetDataRequest.Write(writer, path, data, version));

    /// <summary>Replaces a znode's access control list.</summary>
    public static ZnodeRequest SetAcl(string path, Acl[] acl, int version) => new(
        OpCode.SetAcl, path, writer => SetAclRequest.Write(writer, path, acl, version));

    /// <summary>Several operations in one.</summary>
    public static ZnodeRequest Multi(OpCode op, IReadOnlyList<ZnodeRequest> parts) => new(op, "", writer =>
    {
        foreach (ZnodeRequest part in parts)
        {
            MultiHeader.Write(writer, part.Op, done: false);
            part.Write(writer);
        }

        MultiHeader.Write(writer, OpCode.Error, done: true);
    });

    /// <summary>Lists the changes after a zxid.</summary>
    public static ZnodeRequest Changes(string path, ZnodeScope scope, long since) =>
        new(OpCode.GetChanges, path, writer =>
        {
            writer.WriteString(path);
            writer.WriteInt((int)scope);
            writer.WriteLong(since);
        });

    /// <summary>Sets a watch that stays.</summary>
    public static ZnodeRequest AddWatch(string path, ZnodeScope scope) =>
        WithNumber(OpCode.AddWatch, path, (int)scope);

    /// <summary>Removes a watch that stays.</summary>
    public static ZnodeRequest RemoveWatch(string path, ZnodeScope scope) =>
        WithNumber(OpCode.RemoveWatches, path, scope == ZnodeScope.Znode ? PersistentWatch : RecursiveWatch);

    /// <summary>The same read, after the replica has applied everything that any replica has acknowledged.</summary>
    public ZnodeRequest Linearizable() => new(OpCode.LinearizableRead, Path, writer =>
    {
        new WrappedRequest { Op = Op }.Write(OpCode.LinearizableRead, writer);
        Write(writer);
    })
    {
        GetsData = GetsData,
    };

    /// <summary>Appends the frame.</summary>
    public void WriteFrame(JuteWriter frames, int xid)
    {
        int start = frames.Length;
        frames.WriteInt(0);
        frames.WriteInt(xid);
        frames.WriteInt((int)Op);
        Write(frames);
        frames.PatchInt(start, frames.Length - start - sizeof(int));
    }

    private static OpCode CreateOpOf(ZnodeCreateMode mode) => mode switch
    {
        ZnodeCreateMode.Container => OpCode.CreateContainer,
        ZnodeCreateMode.PersistentWithTtl or ZnodeCreateMode.PersistentSequentialWithTtl => OpCode.CreateTtl,
        _ => OpCode.Create2,
    };
}
