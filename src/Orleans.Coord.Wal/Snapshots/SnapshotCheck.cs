using Orleans.Coord.Consensus;
using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal;

/// <summary>Reads a snapshot back from the disk itself, in small steps, to find out whether it is intact.</summary>
internal sealed class SnapshotCheck(IDisk disk, SnapshotMetadata snapshot, string path) : IDisposable
{
    private const int StepBytes = 512 << 10;

    private SnapshotFileReader? _reader;
    private byte[] _chunk = [];

    internal SnapshotMetadata Snapshot => snapshot;

    /// <summary>Whether all of it was read, and is right.</summary>
    internal bool IsIntact { get; private set; }

    /// <summary>What is wrong with it. Null if it is intact, or could not be checked.</summary>
    internal StorageException? Damage { get; private set; }

    public void Dispose() => _reader?.Dispose();

    /// <summary>Does one step. Returns false if the check is over.</summary>
    internal bool Continue()
    {
        try
        {
            if (_reader is null)
            {
                _reader = new SnapshotFileReader(disk, path);
                return _reader.TryDropCache();
            }

            for (int bytes = 0; bytes < StepBytes && !IsIntact;)
            {
                IsIntact = !_reader.TryReadChunk(ref _chunk, out int length);
                bytes += length;
            }

            return !IsIntact;
        }
        catch (DiskException e)
        {
            Damage = e.IsShortage ? null : Refusal.ReadFailed(path, e);
        }
        catch (StorageException e)
        {
            Damage = e;
        }

        return false;
    }
}
