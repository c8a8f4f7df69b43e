using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Diagnostics;
using Orleans.Coord.Jute;

namespace Orleans.Coord.Runtime.Requests;

/// <summary>
/// Adds the leader's part to the traces of writes that clients sent to other members. The member that answered the
/// client sends the entry and the span to the leader. The leader knows when it had that entry, and creates its own
/// spans.
/// </summary>
internal sealed class LeaderTraces
{
    // The entry's index, then the span as a client would name it.
    private const int Bytes = sizeof(long) + TracedRequest.ParentBytes;

    // This many fit into one note. The traces of further writes lack the leader's part.
    private const int Most = 256;

    private readonly ConcurrentQueue<byte[]> _untold = new();

    /// <summary>Notes a write that went to the leader. Any thread may call it.</summary>
    /// <param name="index">The write's entry.</param>
    /// <param name="way">The span of the way to the leader and back.</param>
    public void Add(long index, in ActivityContext way)
    {
        if (_untold.Count >= Most)
        {
            return;
        }

        byte[] one = new byte[Bytes];
        BinaryPrimitives.WriteInt64BigEndian(one, index);
        Span<byte> span = one.AsSpan(sizeof(long));
        way.TraceId.CopyTo(span[..TracedRequest.TraceIdBytes]);
        way.SpanId.CopyTo(span[TracedRequest.TraceIdBytes..^1]);
        span[^1] = (byte)way.TraceFlags;
        _untold.Enqueue(one);
    }

    /// <summary>Takes a note with what the leader has not been told yet; empty if there is nothing.</summary>
    public ReadOnlyMemory<byte> TakeNews()
    {
        if (_untold.IsEmpty)
        {
            return default;
        }

        var note = new List<byte>(Bytes);
        for (int i = 0; i < Most && _untold.TryDequeue(out byte[]? one); i++)
        {
            note.AddRange(one);
        }

        return note.ToArray();
    }

    /// <summary>Reads the first write of a note, and moves past it.</summary>
    /// <returns>False if the note is impossible.</returns>
    public static bool TryRead(ref ReadOnlySpan<byte> note, out long index, out ReadOnlySpan<byte> way)
    {
        if (note.Length < Bytes)
        {
            index = 0;
            way = default;
            return false;
        }

        index = BinaryPrimitives.ReadInt64BigEndian(note);
        way = note[sizeof(long)..Bytes];
        note = note[Bytes..];
        return index > 0;
    }
}
