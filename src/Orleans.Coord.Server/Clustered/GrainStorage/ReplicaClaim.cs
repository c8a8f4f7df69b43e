using System.Net;
using System.Net.Sockets;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains.Placement;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Clustered;

/// <summary>What a silo checks before it opens its replica, if it has or had a database.</summary>
internal static partial class ReplicaClaim
{
    private static readonly TimeSpan _pause = TimeSpan.FromSeconds(1);

    // A frozen silo still accepts connections, but no longer updates its row.
    private static readonly TimeSpan _longestSilence = TimeSpan.FromSeconds(30);

    /// <summary>Makes sure that a change of <c>Coord:Storage</c> does not hide the tree behind an empty one.</summary>
    /// <exception cref="StartupException">Only the other storage has data, or the database cannot say.</exception>
    public static async Task RequireSameStorageAsync(CoordSettings settings, IClusterDatabase database)
    {
        string folder = Path.GetFullPath(settings.DataDirectory);
        bool isOnDisk = DataDirectory.Exists(folder);
        if (settings.IsInGrainStorage && isOnDisk && !await database.HasReplicaAsync())
        {
            throw new StartupException(
                $"This member's data are in {folder}, but Coord:Storage is GrainStorage. The setting moves no data, "
                + "so the tree would be empty. Set Coord:Storage=Disk, or use an empty directory for a new group.");
        }

        if (!settings.IsInGrainStorage && !isOnDisk && await IsKnownToHaveReplicaAsync(database))
        {
            throw new StartupException(
                "This member's data are in the database, but Coord:Storage is Disk. The setting moves no data, so the "
                + "tree would be empty. Set Coord:Storage=GrainStorage, or use another Coord:ClusterId for a new "
                + "group.");
        }
    }

    /// <summary>Notes that the data are in a database. A later start may lack the settings to ask there.</summary>
    /// <exception cref="StartupException">This start would hide them, or the folder cannot be written.</exception>
    public static void RememberStorage(CoordSettings settings)
    {
        string folder = Path.GetFullPath(settings.DataDirectory);
        string mark = Path.Combine(folder, "IN-DATABASE");
        if (!settings.IsInGrainStorage && File.Exists(mark) && !DataDirectory.Exists(folder))
        {
            throw new StartupException(
                "This member's data are in a database, so the tree would be empty. Set Coord:Storage=GrainStorage and "
                + $"Coord:Database again. To start a new group instead, delete {mark}.");
        }

        try
        {
            if (settings.IsInGrainStorage && !File.Exists(mark))
            {
                Directory.CreateDirectory(folder);
                File.WriteAllBytes(mark, []);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new StartupException($"The folder {folder} cannot be written: {e.Message} Choose another --data.", e);
        }
    }

    /// <summary>Waits while another silo runs with this id. Otherwise this silo would take its replica.</summary>
    public static async Task WaitForIdAsync(
        IMembershipTable table, ReplicaId id, ILogger logger, CancellationToken cancelled)
    {
        for (bool hasTold = false; await FindOwnerAsync(table, id, cancelled) is { } owner; hasTold = true)
        {
            if (!hasTold)
            {
                IdIsTaken(logger, owner, id);
            }

            await Task.Delay(_pause, cancelled);
        }
    }

    private static async Task<bool> IsKnownToHaveReplicaAsync(IClusterDatabase database)
    {
        try
        {
            return await database.HasReplicaAsync();
        }
        catch (StartupException)
        {
            // A silo with a disk starts without its database, and may have no right to read replicas.
            return false;
        }
    }

    private static async Task<IPEndPoint?> FindOwnerAsync(
        IMembershipTable table, ReplicaId id, CancellationToken cancelled)
    {
        foreach ((MembershipEntry silo, _) in (await table.ReadAllAsync(cancelled)).Members)
        {
            if (silo.Status == SiloStatus.Active && ReplicaSilos.IdOf(silo.SiloName) == id
                && (DateTime.UtcNow - silo.IAmAliveTime).Duration() < _longestSilence
                && await ListensAsync(silo.SiloAddress.Endpoint))
            {
                return silo.SiloAddress.Endpoint;
            }
        }

        return null;
    }

    private static async Task<bool> ListensAsync(IPEndPoint address)
    {
        using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        using var patience = new CancellationTokenSource(_pause);
        try
        {
            await socket.ConnectAsync(address, patience.Token);
            return true;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return false;
        }
    }

    [LoggerMessage(
        463, LogLevel.Warning,
        "The silo at {Address} already runs as member {Member}. This silo waits until that one has ended. If both "
        + "should run, give this one another Coord:ReplicaId or Coord:ClusterId")]
    private static partial void IdIsTaken(ILogger logger, IPEndPoint address, ReplicaId member);
}
