using System.Security.Cryptography;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Owner;

/// <summary>
/// Chooses the one silo that makes a log's first head. Orleans' SQL tables have no unique key, so two inserts at the
/// same moment both succeed. Two heads would be two logs. So the silos first race for a record that nobody needs
/// afterwards, a door. Only the one that reads its own bytes back from it goes on.
/// </summary>
internal sealed class FoundersDoor(GrainRecordStore records)
{
    // The winner's time to insert the head. After that, or up to twice that, all race for the next door.
    private const int WaitMs = 5000;

    private int _door;
    private long _notBeforeMs;

    /// <summary>Whether this silo may now make one attempt to insert the head.</summary>
    /// <exception cref="IOException">The store refuses, or does not answer.</exception>
    public async Task<bool> TryPassAsync()
    {
        if (Environment.TickCount64 < _notBeforeMs)
        {
            return false;
        }

        bool hasWon = await RaceAsync($"door-{_door}");
        _door++;

        // A winner that comes back has had no answer to its insert, which may still arrive.
        _notBeforeMs = Environment.TickCount64 + RandomNumberGenerator.GetInt32(WaitMs, 2 * WaitMs);
        return hasWon;
    }

    private async Task<bool> RaceAsync(string door)
    {
        byte[] own = PackedRecord.Pack(0, Guid.NewGuid().ToByteArray());
        try
        {
            await records.WriteAsync(door, own, etag: null);
            return await records.ReadAsync(door) is { } read && read.Bytes.Span.SequenceEqual(own);
        }
        catch (Exception e) when (e is RecordConflictException || (e is DiskException d && StoreRefusals.IsDoubled(d)))
        {
            return false;
        }
    }
}
