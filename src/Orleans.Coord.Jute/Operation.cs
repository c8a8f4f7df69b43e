namespace Orleans.Coord.Jute;

/// <summary>How an operation is served.</summary>
public enum OperationKind : byte
{
    /// <summary>The server does not know the operation, or clients may not use it.</summary>
    Unknown,

    /// <summary>Goes through the log.</summary>
    Write,

    /// <summary>The member that receives it answers from its own tree.</summary>
    Read,

    /// <summary>Changes only the watches at the member that receives it.</summary>
    Watch,

    /// <summary>Waits for proof that the leader still leads.</summary>
    Sync,

    /// <summary>Heartbeat.</summary>
    Ping,

    /// <summary>Adds an identity to the connection.</summary>
    Auth,

    /// <summary>A step of a SASL exchange.</summary>
    Sasl,

    /// <summary>Asks the member to do something that no entry records.</summary>
    Steer,
}

/// <summary>Other facts about an operation.</summary>
[Flags]
public enum OperationTraits
{
    /// <summary>Nothing.</summary>
    None = 0,

    /// <summary>A multi may have it.</summary>
    InMulti = 1 << 0,

    /// <summary>A multiRead may have it.</summary>
    InMultiRead = 1 << 1,

    /// <summary>It creates a znode.</summary>
    Creates = 1 << 2,

    /// <summary>A client may number it, so that it runs once however often it is sent.</summary>
    Numbered = 1 << 3,

    /// <summary>It frees space, so it is accepted while the disk is nearly full.</summary>
    FreesRoom = 1 << 4,

    /// <summary>It may take long, so it is answered in slices.</summary>
    InSlices = 1 << 5,
}

/// <summary>The record in a request's body. Each has a type that reads and writes it.</summary>
public enum RequestRecord
{
    /// <summary>Nothing.</summary>
    None,

    /// <summary>A path: <see cref="PathRequest"/>.</summary>
    Path,

    /// <summary>A path, and whether to set a watch: <see cref="WatchedPathRequest"/>.</summary>
    WatchedPath,

    /// <summary>A path and a version, or another number: <see cref="NumberedPathRequest"/>.</summary>
    NumberedPath,

    /// <summary>The new znode: <see cref="CreateRequest"/>.</summary>
    Create,

    /// <summary>A path, data and a version: <see cref="SetDataRequest"/>.</summary>
    SetData,

    /// <summary>A path, an access control list and a version: <see cref="SetAclRequest"/>.</summary>
    SetAcl,

    /// <summary>A path, and which of its children to list: <see cref="FilteredListRequest"/>.</summary>
    FilteredList,

    /// <summary>A path, a version and a stat: <see cref="CheckStatRequest"/>.</summary>
    CheckStat,

    /// <summary>Operations with a header each: <see cref="MultiHeader"/>.</summary>
    Multi,

    /// <summary>Another request, perhaps numbered: <see cref="WrappedRequest"/>.</summary>
    Wrapped,

    /// <summary>A record that only one operation has and only one place reads.</summary>
    Own,
}

/// <summary>
/// One row of the table of operations. It has everything that server, client, grains and import need to know about an
/// operation. An operation without a row is answered with "unimplemented".
/// </summary>
/// <param name="Code">Its number on the wire.</param>
/// <param name="Kind">How it is served.</param>
/// <param name="Name">What <c>cons</c> calls it; <c>NA</c> if it has no name.</param>
/// <param name="Record">The body of its request.</param>
/// <param name="Traits">Other facts about it.</param>
/// <param name="Level">The feature level that a group needs for it.</param>
public sealed record Operation(
    OpCode Code, OperationKind Kind, string Name, RequestRecord Record, OperationTraits Traits = OperationTraits.None,
    byte Level = 1)
{
    private const OperationTraits Create =
        OperationTraits.InMulti | OperationTraits.Creates | OperationTraits.Numbered;

    private const OperationTraits Delete =
        OperationTraits.InMulti | OperationTraits.Numbered | OperationTraits.FreesRoom;

    private const OperationTraits SlicedInMulti = OperationTraits.InMultiRead | OperationTraits.InSlices;

    // Numbered writes, and the operations of ClickHouse Keeper.
    private const byte Extensions = 2;

    private static readonly Operation[] _all =
    [
        new(OpCode.CreateSession, OperationKind.Unknown, "SESS", RequestRecord.Own),
        new(OpCode.CloseSession, OperationKind.Write, "CLOS", RequestRecord.None, OperationTraits.FreesRoom),
        new(OpCode.Create, OperationKind.Write, "CREA", RequestRecord.Create, Create),
        new(OpCode.Create2, OperationKind.Write, "CREA", RequestRecord.Create, Create),
        new(OpCode.CreateContainer, OperationKind.Write, "CREA", RequestRecord.Create, Create),
        new(OpCode.CreateTtl, OperationKind.Write, "CREA", RequestRecord.Create, Create),
        new(OpCode.Delete, OperationKind.Write, "DELE", RequestRecord.NumberedPath, Delete),
        new(OpCode.DeleteContainer, OperationKind.Write, "DELE", RequestRecord.Path, OperationTraits.FreesRoom),
        new(OpCode.SetData, OperationKind.Write, "SETD", RequestRecord.SetData,
            OperationTraits.InMulti | OperationTraits.Numbered),
        new(OpCode.SetAcl, OperationKind.Write, "SETA", RequestRecord.SetAcl, OperationTraits.Numbered),
        new(OpCode.Check, OperationKind.Write, "CHEC", RequestRecord.NumberedPath, OperationTraits.InMulti),
        new(OpCode.Multi, OperationKind.Write, "MULT", RequestRecord.Multi, OperationTraits.Numbered),
        new(OpCode.Reconfig, OperationKind.Write, "RECO", RequestRecord.Own),
        new(OpCode.GetData, OperationKind.Read, "GETD", RequestRecord.WatchedPath, OperationTraits.InMultiRead),
        new(OpCode.Exists, OperationKind.Read, "EXIS", RequestRecord.WatchedPath, OperationTraits.InMultiRead),
        new(OpCode.GetChildren, OperationKind.Read, "GETC", RequestRecord.WatchedPath, OperationTraits.InMultiRead),
        new(OpCode.GetChildren2, OperationKind.Read, "GETC", RequestRecord.WatchedPath, OperationTraits.InMultiRead),
        new(OpCode.GetAcl, OperationKind.Read, "GETA", RequestRecord.Path),
        new(OpCode.MultiRead, OperationKind.Read, "MLTR", RequestRecord.Multi, OperationTraits.InSlices),
        new(OpCode.GetEphemerals, OperationKind.Read, "GETE", RequestRecord.Path, OperationTraits.InSlices),
        new(OpCode.GetAllChildrenNumber, OperationKind.Read, "GETACN", RequestRecord.Path, OperationTraits.InSlices),
        new(OpCode.WhoAmI, OperationKind.Read, "HOMI", RequestRecord.None),
        new(OpCode.Sync, OperationKind.Sync, "SYNC", RequestRecord.Path),
        new(OpCode.Ping, OperationKind.Ping, "PING", RequestRecord.None),
        new(OpCode.Auth, OperationKind.Auth, "NA", RequestRecord.Own),
        new(OpCode.Sasl, OperationKind.Sasl, "NA", RequestRecord.Own),
        new(OpCode.SetWatches, OperationKind.Watch, "SETW", RequestRecord.Own, OperationTraits.InSlices),
        new(OpCode.SetWatches2, OperationKind.Watch, "STW2", RequestRecord.Own, OperationTraits.InSlices),
        new(OpCode.AddWatch, OperationKind.Watch, "ADDW", RequestRecord.NumberedPath),
        new(OpCode.RemoveWatches, OperationKind.Watch, "REMW", RequestRecord.NumberedPath),
        new(OpCode.CheckWatches, OperationKind.Watch, "CHKW", RequestRecord.NumberedPath),

        // ClickHouse Keeper's.
        new(OpCode.FilteredList, OperationKind.Read, "LIST", RequestRecord.FilteredList, SlicedInMulti),
        new(OpCode.FilteredListWithStatsAndData, OperationKind.Read, "LIST", RequestRecord.FilteredList,
            SlicedInMulti),
        new(OpCode.ListRecursive, OperationKind.Read, "LIST", RequestRecord.NumberedPath, SlicedInMulti),
        new(OpCode.CheckNotExists, OperationKind.Write, "CHEC", RequestRecord.NumberedPath, OperationTraits.InMulti,
            Extensions),
        new(OpCode.CreateIfNotExists, OperationKind.Write, "CREA", RequestRecord.Create,
            OperationTraits.InMulti | OperationTraits.Creates, Extensions),
        new(OpCode.RemoveRecursive, OperationKind.Write, "DELE", RequestRecord.NumberedPath,
            OperationTraits.InMulti | OperationTraits.FreesRoom, Extensions),
        new(OpCode.CheckStat, OperationKind.Write, "CHEC", RequestRecord.CheckStat, OperationTraits.InMulti,
            Extensions),
        new(OpCode.TryRemove, OperationKind.Write, "DELE", RequestRecord.NumberedPath,
            OperationTraits.InMulti | OperationTraits.FreesRoom, Extensions),

        // Ours.
        new(OpCode.Numbered, OperationKind.Write, "NUMB", RequestRecord.Wrapped, Level: Extensions),
        new(OpCode.LinearizableRead, OperationKind.Sync, "LINR", RequestRecord.Wrapped),
        new(OpCode.GetChanges, OperationKind.Read, "CHNG", RequestRecord.Own),
        new(OpCode.GetTurn, OperationKind.Read, "TURN", RequestRecord.Own),
        new(OpCode.ListPage, OperationKind.Read, "PAGE", RequestRecord.Own, OperationTraits.InSlices),
        new(OpCode.TransferLeadership, OperationKind.Steer, "LEAD", RequestRecord.Own),
        new(OpCode.EndSession, OperationKind.Steer, "ENDS", RequestRecord.Own),
        new(OpCode.DisconnectGrace, OperationKind.Steer, "GRAC", RequestRecord.Own),
        // The server removes this wrapper before it looks here. So a traced request within another one is unknown.
        new(OpCode.Traced, OperationKind.Unknown, "TRAC", RequestRecord.Own),
    ];

    private static readonly Operation _unknown = new(default, OperationKind.Unknown, "NA", RequestRecord.Own);

    private static readonly int _lowest = _all.Min(row => (int)row.Code);

    private static readonly Operation[] _byCode = Index();

    /// <summary>All operations that a client may use, and the two that occur only in ZooKeeper's log.</summary>
    public static IReadOnlyList<Operation> All => _all;

    /// <summary>Whether a multi may have it.</summary>
    public bool MayStandInMulti => Has(OperationTraits.InMulti);

    /// <summary>Whether a multiRead may have it.</summary>
    public bool MayStandInMultiRead => Has(OperationTraits.InMultiRead);

    /// <summary>Whether it creates a znode.</summary>
    public bool Creates => Has(OperationTraits.Creates);

    /// <summary>Whether a client may number it.</summary>
    public bool MayBeNumbered => Has(OperationTraits.Numbered);

    /// <summary>Whether it frees space.</summary>
    public bool FreesRoom => Has(OperationTraits.FreesRoom);

    /// <summary>Whether its record begins with a path.</summary>
    public bool BeginsWithPath => Record is >= RequestRecord.Path and <= RequestRecord.CheckStat;

    /// <summary>Whether it is answered in slices.</summary>
    public bool IsSliced => Has(OperationTraits.InSlices);

    /// <summary>The row of an operation from the wire. An operation without a row gets one of unknown kind.</summary>
    public static Operation Of(OpCode code)
    {
        int at = (int)code - _lowest;
        return (uint)at < (uint)_byCode.Length ? _byCode[at] : _unknown;
    }

    private static Operation[] Index()
    {
        var rows = new Operation[_all.Max(row => (int)row.Code) - _lowest + 1];
        Array.Fill(rows, _unknown);
        foreach (Operation row in _all)
        {
            rows[(int)row.Code - _lowest] = row;
        }

        return rows;
    }

    private bool Has(OperationTraits trait) => (Traits & trait) != 0;
}
