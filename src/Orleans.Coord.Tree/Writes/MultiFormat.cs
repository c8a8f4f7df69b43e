using Orleans.Coord.Jute;

namespace Orleans.Coord.Tree;

/// <summary>The bodies of multi and multiRead: headers of type, done and error, each followed by a record.</summary>
internal static class MultiFormat
{
    private const int Done = -1;

    /// <summary>Whether the whole body can be read and has only writes. Nothing runs before that is known.</summary>
    public static bool IsMultiOfWrites(ReadOnlySpan<byte> body) => IsMulti(body, reads: false);

    /// <summary>Whether the whole body can be read and has only reads.</summary>
    public static bool IsMultiOfReads(ReadOnlySpan<byte> body) => IsMulti(body, reads: true);

    public static void WriteHeader(JuteWriter output, OpCode op) => WriteHeader(output, (int)op, done: false, 0);

    public static void WriteError(JuteWriter output, CoordErrorCode code)
    {
        WriteHeader(output, (int)OpCode.Error, done: false, (int)code);
        output.WriteInt((int)code);
    }

    /// <summary>
    /// Writes a failed part of a multiRead. ClickHouse expects the part's own type and no body, and throws on
    /// ZooKeeper's form. ZooKeeper's clients cannot read Keeper's.
    /// </summary>
    public static void WriteFailedRead(JuteWriter output, OpCode op, CoordErrorCode code, ClientDialect dialect)
    {
        if (dialect == ClientDialect.Keeper)
        {
            WriteHeader(output, (int)op, done: false, (int)code);
        }
        else
        {
            WriteError(output, code);
        }
    }

    public static void WriteEnd(JuteWriter output) => WriteHeader(output, Done, done: true, Done);

    private static void WriteHeader(JuteWriter output, int type, bool done, int error)
    {
        output.WriteInt(type);
        output.WriteBool(done);
        output.WriteInt(error);
    }

    private static bool IsMulti(ReadOnlySpan<byte> body, bool reads)
    {
        var reader = new JuteReader(body);
        while (MultiHeader.TryReadNext(ref reader, out OpCode op))
        {
            Operation operation = Operation.Of(op);
            bool mayStand = reads ? operation.MayStandInMultiRead : operation.MayStandInMulti;
            if (!mayStand || !MultiHeader.Skip(op, ref reader))
            {
                return false;
            }
        }

        return !reader.Failed;
    }
}
