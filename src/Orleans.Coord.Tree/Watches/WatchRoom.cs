using System.Runtime.InteropServices;

namespace Orleans.Coord.Tree;

/// <summary>
/// Divides the room for watches. The last eighth is for sessions that have little, compared with what is left. Hundreds
/// of sessions could still use it up, so those of one origin must leave a quarter of it.
/// </summary>
internal sealed class WatchRoom
{
    private const int SparePart = 8;
    private const int OthersPart = 32;
    private const int SessionPart = 32;

    private readonly Dictionary<object, (int Count, long Bytes)> _byOrigin = [];
    private (int Count, long Bytes) _all;

    /// <summary>The number of watches.</summary>
    public int Count => _all.Count;

    /// <summary>Bytes that all watches take, estimated.</summary>
    public long Bytes => _all.Bytes;

    /// <summary>See <see cref="WatchTable.Origins"/>.</summary>
    public Func<long, object?>? Origins { get; set; }

    /// <summary>The origin that a session's watches count for.</summary>
    public object OriginOf(long sessionId) => Origins?.Invoke(sessionId) ?? this;

    /// <summary>Whether a session gets another watch. The watcher is null if it has none yet.</summary>
    public bool Allows(WatchLimits limits, long sessionId, Watcher? watcher, ReadOnlySpan<byte> path)
    {
        (int count, long bytes) = _byOrigin.GetValueOrDefault(watcher?.Origin ?? OriginOf(sessionId));
        // The sums of sessions and origins count a shared path for each of its watchers.
        bytes = Math.Min(bytes, _all.Bytes);
        int own = watcher?.Paths.Count ?? 0;
        return own < limits.MaxOfSession && Allows(limits.Max, _all.Count + 1, count + 1, own)
            && Allows(limits.MaxBytes, _all.Bytes + BytesOf(path), bytes + BytesOf(path), watcher?.Bytes ?? 0);
    }

    /// <summary>Counts a watch that was set (1) or removed (−1). It is shared if the path has other watchers.</summary>
    public void Note(Watcher watcher, ReadOnlySpan<byte> path, int change, bool isShared)
    {
        long bytes = change * BytesOf(path);
        watcher.Bytes += bytes;
        _all = (_all.Count + change, _all.Bytes + (isShared ? change * SharedBytesOf(path) : bytes));
        ref (int Count, long Bytes) origin =
            ref CollectionsMarshal.GetValueRefOrAddDefault(_byOrigin, watcher.Origin, out _);
        origin = (origin.Count + change, origin.Bytes + bytes);
        if (origin.Count == 0)
        {
            _byOrigin.Remove(watcher.Origin);
        }
    }

    private static bool Allows(long limit, long all, long ofOrigin, long ofSession) =>
        limit - all >= Math.Min(limit / SparePart, SessionPart * ofSession)
        && limit - ofOrigin >= Math.Min(limit / SparePart, (limit / OthersPart) + (SessionPart * ofSession));

    // An entry in the session's table with its spare room, and the path with its record, which its watchers share.
    private static long BytesOf(ReadOnlySpan<byte> path) => 250 + path.Length;

    // The same without the record. A long path still counts, because it makes work for each watcher.
    private static long SharedBytesOf(ReadOnlySpan<byte> path) => 100 + Math.Max(0, path.Length - 256);
}
