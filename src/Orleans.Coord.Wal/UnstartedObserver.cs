using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal;

/// <summary>Observes what a directory writes before a replica has started it. Only a failure matters then.</summary>
internal sealed class UnstartedObserver : ILogStoreObserver
{
    public StorageException? Error { get; private set; }

    public void Persisted(long token)
    {
    }

    public void SnapshotPersisted(SnapshotMetadata metadata)
    {
    }

    public void SnapshotAborted(SnapshotMetadata metadata) => DiskLow(low: true);

    public void Failed(StorageException error) => Error = error;

    public void DiskLow(bool low) =>
        Error = low ? new("There is not enough free space on the disk for the snapshot.") : Error;
}
