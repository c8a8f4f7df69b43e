namespace Orleans.Coord.Grains;

/// <summary>What one write of a batch does.</summary>
public enum ZnodeWriteKind
{
    /// <summary>Creates a znode.</summary>
    Create = 0,

    /// <summary>Replaces a znode's data.</summary>
    Set = 1,

    /// <summary>Deletes a znode.</summary>
    Delete = 2,

    /// <summary>Changes nothing. Refuses the batch unless the znode exists and has the version.</summary>
    Check = 3,

    /// <summary>Changes nothing. Refuses the batch if the znode exists.</summary>
    CheckMissing = 4,
}

/// <summary>One write of a batch; made by the static methods.</summary>
[GenerateSerializer]
[Immutable]
[Alias("coord.ZnodeWrite")]
public sealed record ZnodeWrite
{
    /// <summary>What it does.</summary>
    [Id(0)]
    public ZnodeWriteKind Kind { get; init; }

    /// <summary>The znode.</summary>
    [Id(1)]
    public string Path { get; init; } = "";

    /// <summary>The data, for a create or a set.</summary>
    [Id(2)]
    public byte[] Data { get; init; } = [];

    /// <summary>The version that the znode must have; −1 for any.</summary>
    [Id(3)]
    public int Version { get; init; } = -1;

    /// <summary>The kind of a created znode.</summary>
    [Id(4)]
    public ZnodeCreateMode Mode { get; init; }

    /// <summary>The access control list of a created znode; null for one that is open to everyone.</summary>
    [Id(5)]
    public Acl[]? Acl { get; init; }

    /// <summary>The time to live of a created znode, for the modes that have one.</summary>
    [Id(6)]
    public TimeSpan? TimeToLive { get; init; }

    /// <summary>
    /// Creates a znode; see <see cref="IZnodeGrain.CreateAsync(byte[], ZnodeCreateMode, Acl[], TimeSpan?)"/>.
    /// </summary>
    public static ZnodeWrite Create(
        string path,
        byte[] data,
        ZnodeCreateMode mode = ZnodeCreateMode.Persistent,
        Acl[]? acl = null,
        TimeSpan? timeToLive = null) =>
        new()
        {
            Kind = ZnodeWriteKind.Create,
            Path = path,
            Data = data,
            Mode = mode,
            Acl = acl,
            TimeToLive = timeToLive,
        };

    /// <summary>Replaces a znode's data, if it has the version (−1: any).</summary>
    public static ZnodeWrite Set(string path, byte[] data, int version = -1) =>
        new() { Kind = ZnodeWriteKind.Set, Path = path, Data = data, Version = version };

    /// <summary>Deletes a znode, if it has the version (−1: any).</summary>
    public static ZnodeWrite Delete(string path, int version = -1) =>
        new() { Kind = ZnodeWriteKind.Delete, Path = path, Version = version };

    /// <summary>Refuses the batch unless the znode exists and has the version (−1: any).</summary>
    public static ZnodeWrite Check(string path, int version = -1) =>
        new() { Kind = ZnodeWriteKind.Check, Path = path, Version = version };

    /// <summary>Refuses the batch if the znode exists.</summary>
    public static ZnodeWrite CheckMissing(string path) => new() { Kind = ZnodeWriteKind.CheckMissing, Path = path };
}

/// <summary>What one write of a batch did.</summary>
/// <param name="Path">The znode, with the number of a sequential one.</param>
/// <param name="Stat">The new stat after a set; null after another write.</param>
[GenerateSerializer]
[Immutable]
[Alias("coord.ZnodeWritten")]
public sealed record ZnodeWritten([property: Id(0)] string Path, [property: Id(1)] Stat? Stat);

/// <summary>What a batch of writes did.</summary>
/// <param name="Written">One result for each write, in order.</param>
/// <param name="Zxid">The zxid that all of them share.</param>
[GenerateSerializer]
[Immutable]
[Alias("coord.ZnodeBatch")]
public sealed record ZnodeBatch([property: Id(0)] ZnodeWritten[] Written, [property: Id(1)] long Zxid);

/// <summary>What one read of a batch reads.</summary>
public enum ZnodeReadKind
{
    /// <summary>Data and stat.</summary>
    Data = 0,

    /// <summary>The children's names, and the stat.</summary>
    Children = 1,

    /// <summary>The stat.</summary>
    Stat = 2,
}

/// <summary>One read of a batch.</summary>
/// <param name="Kind">What it reads.</param>
/// <param name="Path">The znode.</param>
[GenerateSerializer]
[Immutable]
[Alias("coord.ZnodeRead")]
public sealed record ZnodeRead([property: Id(0)] ZnodeReadKind Kind, [property: Id(1)] string Path)
{
    /// <summary>Reads data and stat.</summary>
    public static ZnodeRead Data(string path) => new(ZnodeReadKind.Data, path);

    /// <summary>Reads the children's names and the stat.</summary>
    public static ZnodeRead Children(string path) => new(ZnodeReadKind.Children, path);

    /// <summary>Reads the stat.</summary>
    public static ZnodeRead Stat(string path) => new(ZnodeReadKind.Stat, path);
}

/// <summary>What one read of a batch found.</summary>
/// <param name="Path">The znode.</param>
/// <param name="Code">Why the read was refused; <see cref="CoordErrorCode.Ok"/> if it was not.</param>
/// <param name="Stat">The stat; null if the read was refused.</param>
/// <param name="Data">The data, if they were asked for.</param>
/// <param name="Names">The children's names, if they were asked for.</param>
[GenerateSerializer]
[Immutable]
[Alias("coord.ZnodeReading")]
public sealed record ZnodeReading(
    [property: Id(0)] string Path,
    [property: Id(1)] CoordErrorCode Code,
    [property: Id(2)] Stat? Stat,
    [property: Id(3)] byte[]? Data,
    [property: Id(4)] string[]? Names);

/// <summary>What a batch of reads found, all in one state of the tree.</summary>
/// <param name="Found">One for each read, in their order.</param>
/// <param name="Zxid">The newest zxid that the replica had applied.</param>
[GenerateSerializer]
[Immutable]
[Alias("coord.ZnodeReadings")]
public sealed record ZnodeReadings([property: Id(0)] ZnodeReading[] Found, [property: Id(1)] long Zxid);
