using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Owner;
using Orleans.Coord.Server.Owner;
using Orleans.Coord.Wal;

namespace Orleans.Coord.SiloHost.Tests.Running;

/// <summary>How a silo becomes the owner of a log in a store.</summary>
public sealed class OwnerTermTests
{
    [Fact]
    public async Task An_owner_that_cannot_find_the_files_of_the_head_serves_no_empty_tree()
    {
        var records = new MemoryRecords();
        using (var earlier = new RecordDisk(records, "earlier"))
        {
            earlier.TryLock("", out _);
            earlier.Create("/elsewhere/log").Sync();
            earlier.SyncDirectory("/elsewhere");
        }

        var note = new OwnerNote("next", "shop", 15);
        await using var term = new OwnerTerm(new RecordDisk(records, $"{note}"), note, new SharedOwnerClock());
        StorageException refusal = await Assert.ThrowsAsync<StorageException>(() => term.TryBeginAsync(
            records.Read("head"), new Ownership(note), import: null, new CoordSettings(),
            NullLoggerFactory.Instance, CancellationToken.None));
        await term.ReleaseAsync();
        Assert.Contains("none in /coord", refusal.Message);
    }
}
