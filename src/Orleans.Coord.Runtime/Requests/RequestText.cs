using System.Text;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Runtime.Requests;

/// <summary>Describes requests for people.</summary>
internal static class RequestText
{
    private const int MostPathBytes = 512;
    private const string Cut = "...";

    /// <summary>Removes what only says how to treat a request: its number, or that it must be new.</summary>
    public static OpCode Unwrap(OpCode op, ref JuteReader reader)
    {
        while (Operation.Of(op).Record == RequestRecord.Wrapped && !reader.Failed)
        {
            op = WrappedRequest.Read(op, ref reader).Op;
        }

        return op;
    }

    /// <summary>What an operation is called in ZooKeeper's audit log: create, setData and so on.</summary>
    public static string NameOf(OpCode op) => Operation.Of(op).Name switch
    {
        "CREA" => "create",
        "DELE" => "delete",
        _ => char.ToLowerInvariant(op.ToString()[0]) + op.ToString()[1..],
    };

    /// <summary>The path that a request names first, fit for a log; empty if it has none.</summary>
    /// <param name="op">The operation, unwrapped.</param>
    /// <param name="record">Its record.</param>
    public static string PathOf(OpCode op, ReadOnlySpan<byte> record) => Clean(BytesOfPath(op, record), MostPathBytes);

    /// <summary>Makes a client's text fit for a log: cuts it, and replaces line breaks and the like.</summary>
    public static string Clean(string text, int mostChars) => string.Create(
        Math.Min(text.Length, mostChars), text, static (clean, text) =>
        {
            for (int i = 0; i < clean.Length; i++)
            {
                clean[i] = char.IsControl(text[i]) ? '?' : text[i];
            }
        }) + (text.Length > mostChars ? Cut : "");

    /// <summary>Does the same with UTF-8.</summary>
    public static string Clean(ReadOnlySpan<byte> text, int mostBytes) =>
        Clean(Encoding.UTF8.GetString(text[..Math.Min(text.Length, mostBytes)]), mostBytes)
        + (text.Length > mostBytes ? Cut : "");

    /// <summary>The path that a request names first, as the client has sent it.</summary>
    public static ReadOnlySpan<byte> BytesOfPath(OpCode op, ReadOnlySpan<byte> record)
    {
        if (!Operation.Of(op).BeginsWithPath)
        {
            return default;
        }

        var reader = new JuteReader(record);
        ReadOnlySpan<byte> path = reader.ReadBuffer();
        return reader.Failed ? default : path;
    }
}
