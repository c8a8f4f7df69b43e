using Microsoft.Extensions.Logging;
using Orleans.Coord.Server.Silo;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Clustered;

/// <summary>The replicas' data in Orleans' grain storage. Any silo of the cluster can open any replica.</summary>
internal sealed partial class ReplicaStore(
    IClusterDatabase database, IServiceProvider silo, CoordSettings settings, ILoggerFactory loggers) : IDisposable
{
    private readonly ILogger _logger = loggers.CreateLogger("Orleans.Coord.Storage");
    private readonly List<RecordDisk> _disks = [];

    /// <summary>Whether the database answered the last request of a replica of this silo.</summary>
    public bool IsAnswering
    {
        get
        {
            lock (_disks)
            {
                return _disks.TrueForAll(static disk => disk.IsAnswering);
            }
        }
    }

    /// <summary>A replica's disk. Nobody owns it yet.</summary>
    public (RecordDisk Disk, ReplicaStorage Storage) Of(ReplicaId replica)
    {
        IRecordStore records = database.RecordsOf(silo, replica);
        string owner = $"silo {settings.ReplicaId} (process {Environment.ProcessId} on {Environment.MachineName})";
        var disk = new RecordDisk(records, owner, error =>
        {
            if (error is null)
            {
                Back(_logger, replica);
            }
            else
            {
                Away(_logger, replica, error.Message);
            }
        });
        lock (_disks)
        {
            _disks.Add(disk);
        }

        return (disk, new ReplicaStorage(disk, $"/{settings.ClusterId}/replica-{replica}"));
    }

    /// <summary>Releases the disk of a replica that no longer runs here.</summary>
    public void Release(RecordDisk disk)
    {
        lock (_disks)
        {
            _disks.Remove(disk);
        }

        disk.Dispose();
    }

    /// <summary>Stops waiting for a database that does not answer, because the process is ending.</summary>
    public void StopWaiting()
    {
        lock (_disks)
        {
            _disks.ForEach(disk => disk.StopWaiting());
        }
    }

    public void Dispose()
    {
        lock (_disks)
        {
            _disks.ForEach(disk => disk.Dispose());
        }
    }

    [LoggerMessage(
        380, LogLevel.Warning,
        "The database of the replicas does not answer: {Reason}. Replica {Replica} and its clients' writes wait. "
        + "Check the database and the network to it. Everything else recovers by itself")]
    private static partial void Away(ILogger logger, ReplicaId replica, string reason);

    [LoggerMessage(381, LogLevel.Information, "The database of the replicas answers replica {Replica} again")]
    private static partial void Back(ILogger logger, ReplicaId replica);
}
