namespace Orleans.Coord.Replication;

/// <summary>
/// A command or an envelope with many megabytes. Copying it would take long, and every client waits meanwhile. So its
/// parts stay where they arrived, and only few bytes at a time are copied.
/// </summary>
/// <param name="parts">Its bytes, which nobody will change.</param>
/// <param name="frames">A client's frames that contain some of them. They count the command as unfinished.</param>
internal sealed class LargeBytes(ReadOnlyMemory<byte>[] parts, ClientFrames? frames = null)
{
    /// <summary>The first part. A command's begins with all that comes before the request's body.</summary>
    public ReadOnlyMemory<byte> Head => parts[0];

    /// <summary>The client's frames that contain the request; null for other bytes.</summary>
    public ClientFrames? Frames => frames;

    public int Length { get; } = parts.Sum(part => part.Length);

    /// <summary>A client's request, which stays in its frames until <see cref="Release"/>.</summary>
    public static LargeBytes Of(ReadOnlyMemory<byte> head, in PendingRequest request)
    {
        request.Frames.Unfinished++;
        return new LargeBytes([head, request.Body], request.Frames);
    }

    /// <summary>These bytes behind others. Use and release only the result from now on.</summary>
    public LargeBytes Behind(ReadOnlySpan<byte> first) =>
        new([(byte[])[.. first, .. Head.Span], .. parts.AsSpan(1)], frames);

    /// <summary>
    /// These bytes from an offset on, which is in the first part. Use and release only the result from now on.
    /// </summary>
    public LargeBytes From(int start) => new([Head[start..], .. parts.AsSpan(1)], frames);

    /// <summary>Copies some of the bytes.</summary>
    public void CopyTo(int offset, Span<byte> to)
    {
        foreach (ReadOnlyMemory<byte> part in parts)
        {
            int count = Math.Clamp(part.Length - offset, 0, to.Length);
            if (count > 0)
            {
                part.Span.Slice(offset, count).CopyTo(to);
            }

            to = to[count..];
            offset = Math.Max(0, offset - part.Length);
        }
    }

    /// <summary>Copies all bytes.</summary>
    public byte[] ToArray()
    {
        byte[] bytes = GC.AllocateUninitializedArray<byte>(Length);
        CopyTo(0, bytes);
        return bytes;
    }

    /// <summary>Nobody needs the bytes any more.</summary>
    public void Release()
    {
        if (frames is not null)
        {
            ClientSession.Finished(frames);
        }
    }
}
