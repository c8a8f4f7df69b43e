using Orleans.Coord.Wal;

namespace Orleans.Coord.Simulation;

/// <summary>
/// One silo's calls to the store. The real <see cref="RecordDisk"/> blocks in them, so the rest of the world runs
/// inside the call. A silo whose call was interrupted by another's goes on only after that one, as if it were slow.
/// </summary>
internal sealed class SimStoreLink(SimStoreWorld world, SimOwnerSilo silo) : IRecordStore
{
    public StoredRecord? Read(string name) => ReadAll([name])[0];

    public IReadOnlyList<StoredRecord?> ReadAll(IReadOnlyList<string> names) =>
        Call<StoredRecord?[]>(() => [.. names.Select(world.Records.Read)]);

    public string Write(string name, ReadOnlyMemory<byte> bytes, string? etag) => Call(() =>
    {
        string? written = world.Records.TryWrite(name, bytes, etag);
        // A driver repeats a request whose answer was lost, and reports the conflict with its first attempt.
        return world.IsUnlucky() ? world.Records.TryWrite(name, bytes, etag) : written;
    }) ?? throw new RecordConflictException(name);

    // A thread of its own deletes, so this takes none of the silo's time.
    public void DeleteAll(IReadOnlyList<string> names)
    {
        foreach (string name in world.Reaches(silo) ? names : throw new IOException("no answer"))
        {
            world.Records.Delete(name);
        }
    }

    private T Call<T>(Func<T> request)
    {
        Wait();
        if (!world.Reaches(silo) || world.IsUnlucky())
        {
            if (world.IsUnlucky())
            {
                // The caller has given up, but the request is still on its way.
                world.Scheduler.After(world.Random.Below(8_000_000), () => request());
            }

            world.Scheduler.RunFor(100);
            throw new IOException("no answer");
        }

        T answer = request();
        Wait();
        return world.IsUnlucky() ? throw new IOException("no answer, though it happened") : answer;
    }

    private void Wait()
    {
        world.Scheduler.RunFor(world.Latency());
        while (silo.IsAlive && silo.IsFrozen)
        {
            world.Scheduler.RunFor(50);
        }

        if (!silo.IsAlive)
        {
            throw new SimCrashException();
        }
    }
}
