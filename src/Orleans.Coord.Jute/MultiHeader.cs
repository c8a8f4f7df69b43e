namespace Orleans.Coord.Jute;

/// <summary>The header before each operation of a multi or a multi-read, before each result, and at the end.</summary>
public static class MultiHeader
{
    /// <summary>Writes the header of an operation, or the one that ends them.</summary>
    /// <param name="writer">Where to write.</param>
    /// <param name="code">The operation; <see cref="OpCode.Error"/> at the end.</param>
    /// <param name="done">Whether this is the end.</param>
    public static void Write(JuteWriter writer, OpCode code, bool done)
    {
        ArgumentNullException.ThrowIfNull(writer);
        writer.WriteInt((int)code);
        writer.WriteBool(done);
        writer.WriteInt(-1);
    }

    /// <summary>
    /// Reads a header and returns its operation. <see cref="OpCode.Error"/> means that an error's code follows.
    /// </summary>
    public static OpCode Read(ref JuteReader reader)
    {
        int code = reader.ReadInt();
        reader.ReadBool();
        reader.ReadInt();
        return (OpCode)code;
    }

    /// <summary>
    /// Reads the header of a result, and the code of a failed one, in ZooKeeper's form or in ClickHouse Keeper's.
    /// </summary>
    /// <param name="reader">Where to read.</param>
    /// <param name="code">Why the operation has failed.</param>
    /// <returns>The operation, whose result follows; <see cref="OpCode.Error"/> if it has failed.</returns>
    public static OpCode ReadResult(ref JuteReader reader, out CoordErrorCode code)
    {
        var op = (OpCode)reader.ReadInt();
        reader.ReadBool();
        code = (CoordErrorCode)reader.ReadInt();
        code = op == OpCode.Error ? (CoordErrorCode)reader.ReadInt() : code;
        return code == CoordErrorCode.Ok ? op : OpCode.Error;
    }

    /// <summary>Reads the header of the next operation. Returns false at the end, or if the bytes end before.</summary>
    public static bool TryReadNext(ref JuteReader reader, out OpCode op)
    {
        op = (OpCode)reader.ReadInt();
        bool done = reader.ReadBool();
        reader.ReadInt();
        return !done && !reader.Failed;
    }

    /// <summary>
    /// Skips the record after an operation's header. Returns false if a multi may not contain the operation, or if it
    /// has no path.
    /// </summary>
    public static bool Skip(OpCode op, ref JuteReader reader)
    {
        Operation operation = Operation.Of(op);
        if (!operation.MayStandInMulti && !operation.MayStandInMultiRead)
        {
            return false;
        }

        switch (operation.Record)
        {
            case RequestRecord.Create:
                return !CreateRequest.Read(op, ref reader).PathIsNull;
            case RequestRecord.NumberedPath:
                return !NumberedPathRequest.Read(ref reader).PathIsNull;
            case RequestRecord.SetData:
                return !SetDataRequest.Read(ref reader).PathIsNull;
            case RequestRecord.CheckStat:
                return !CheckStatRequest.Read(ref reader).PathIsNull;
            case RequestRecord.WatchedPath:
                return !WatchedPathRequest.Read(ref reader).PathIsNull;
            default:
                Invariant.Check(operation.Record == RequestRecord.FilteredList);
                return FilteredListRequest.Skip(op, ref reader);
        }
    }
}
