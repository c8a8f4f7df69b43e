using System.Globalization;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Orleans.Coord.Gateway;
using Orleans.Coord.Grains;
using Orleans.Coord.Replication;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Runtime.Grid;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Tree;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Grid;

/// <summary>
/// One member of a namespace on this silo, from its empty data directory to its end. Its failure ends neither the silo
/// nor another member. One task at a time calls its methods.
/// </summary>
/// <param name="silo">The silo's settings.</param>
/// <param name="id">The member's id.</param>
/// <param name="services">Those of the Orleans silo.</param>
/// <param name="loggers">The namespace's loggers.</param>
internal sealed class LocalMember(CoordSettings silo, int id, IServiceProvider services, ILoggerFactory loggers)
    : IAsyncDisposable
{
    private readonly MemberKeeper _keeper = new(id, silo.HealAfterMs);
    private readonly ILogger _logger = loggers.CreateLogger(GridLog.Category);
    private volatile MemberHost? _host;
    private volatile RunningSilo? _running;
    private volatile Replica? _replica;

    /// <summary>The member's id.</summary>
    public int Id => id;

    /// <summary>Its replica and gateway; null unless it runs.</summary>
    public RunningSilo? Running => _running;

    /// <summary>Its metrics when it was last tended.</summary>
    public Figure[] Figures { get; private set; } = [];

    /// <summary>How it has stopped; null if it has not.</summary>
    public MemberEnd? End { get; private set; }

    /// <summary>Its replica as its grain sees it; null unless it runs.</summary>
    public LocalReplica? Local => _host?.Local;

    /// <summary>Whether it has served, and is still a member. Only then should clients come to it.</summary>
    public bool IsFit => _running is { Replica.Pump.Serving.IsCompleted: true, Removed.IsCompleted: false };

    /// <summary>Takes the next step that the catalog asks for, and reports.</summary>
    public async Task<MemberStatus> TendAsync(Space space, CancellationToken cancelled)
    {
        try
        {
            if (_running is null)
            {
                await StartAsync(space, space.Find(id)!);
            }

            if (_running is { } running)
            {
                _host!.Learn(space);
                return await running.Replica.AskAsync(replica => Steer(replica, space)).WaitAsync(cancelled);
            }
        }
        catch (Exception e) when (!cancelled.IsCancellationRequested)
        {
            // Whatever went wrong, it concerns only this member.
            await FailAsync(space, e);
        }

        Figures = NamespaceFigures.Of(space.Name, null);
        return _keeper.Report(space);
    }

    /// <summary>Hands leadership over, closes the clients' connections and releases the data.</summary>
    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _running, null) is { } running)
        {
            await running.CloseClientsAsync();
            await _host!.StopAsync();
            await running.DisposeAsync();
            Interlocked.Exchange(ref _host, null).Dispose();
        }

        // No turn runs any more, so this sees each lock that the member has granted.
        if (Interlocked.Exchange(ref _replica, null) is { Machine: var tree } stopped)
        {
            int longestMs = tree.Sessions.All.Where(session => tree.EphemeralCountOf(session.Id) > 0)
                .Select(static session => session.TimeoutMs).DefaultIfEmpty().Max();
            End = new MemberEnd(stopped.Raft.Log.LastIndex.Value, Environment.TickCount64, longestMs);
        }
    }

    private MemberStatus Steer(Replica replica, Space space)
    {
        _replica = replica;
        Figures = NamespaceFigures.Of(space.Name, replica);
        return _keeper.Steer(replica, space);
    }

    private async Task StartAsync(Space space, SpaceMember member)
    {
        MemberStep step = _keeper.NextStep(member, Environment.TickCount64);
        if (step == MemberStep.Wait)
        {
            return;
        }

        var disk = new NativeDisk();
        string name = string.Create(CultureInfo.InvariantCulture, $"{space.Name}-{space.Id:x}");
        string folder = Path.Combine(
            MemberFolders.ParentFolder(silo), string.Create(CultureInfo.InvariantCulture, $"{name}-{id}"));
        if (step == MemberStep.Prepare)
        {
            _keeper.Prepared(await OnOwnThread(() => Prepare(folder, disk, space)));
            return;
        }

        if (!DataDirectory.Exists(folder) && !_keeper.MayRunWith(member, incarnation: null))
        {
            throw new OtherDataException();
        }

        CoordSettings settings = silo.ForNamespace(space.Port, space.MemoryBytes) with
        {
            ReplicaId = member.Replica.Value,
            DataDirectory = folder,
            EnsembleName = space.Id.ToString("x", CultureInfo.InvariantCulture),
            Backup = silo.Backup with { To = PlaceForBackups(name) },
        };
        var host = new MemberHost(space, member, _keeper, services, loggers);
        var shared = services.GetRequiredService<SharedByMembers>();
        SiloEnvironment environment = services.GetRequiredService<SiloEnvironment>() with { Shared = shared };
        RunningSilo running = await OnOwnThread(
            () => RunningSilo.Open(settings, host, loggers, new ReplicaStorage(disk, folder), environment));
        (_host, _running) = (host, running);
        _keeper.Started();
        host.Start(running.Replica);
        GridLog.Runs(_logger, id, space.Name, folder);
    }

    private string PlaceForBackups(string name)
    {
        if (silo.Backup.To.Length == 0)
        {
            return "";
        }

        string place = $"{silo.Backup.To.TrimEnd('/')}/namespaces/{name}";
        // Only below a folder that is mounted, and without waiting, because a mount may hang. If this fails, the
        // backups say that the folder is missing.
        _ = Task.Run(() => Directory.Exists(silo.Backup.To) ? Directory.CreateDirectory(place) : null);
        return place;
    }

    private string Prepare(string folder, NativeDisk disk, Space space)
    {
        WalOptions options = ReplicaHost.WalOptionsOf(silo.ForNamespace(space.Port, space.MemoryBytes));
        // Each level is made by itself, so that its entry is synced.
        disk.CreateDirectory(MemberFolders.ParentFolder(silo));
        if (space.FirstZxid is { } zxid && id <= space.Size && !Directory.Exists(folder))
        {
            // Each founder writes the same empty tree. The folder gets its name last, so a crash leaves no half of one.
            string draft = Path.Combine(MemberFolders.ParentFolder(silo), $"tmp.{Path.GetFileName(folder)}");
            if (Directory.Exists(draft))
            {
                Directory.Delete(draft, recursive: true);
            }

            CoordStateMachine empty = new CoordStateMachine().At(zxid, 0, EnsembleConfig.None, FeatureLevels.First);
            ImportTarget.Write(draft, _keeper.FirstVoters(space), empty, new Term(1), disk, options.FirstSegmentBytes);
            Directory.Move(draft, folder);
            disk.SyncDirectory(MemberFolders.ParentFolder(silo));
        }

        using DataDirectory directory = DataDirectory.Open(folder, options, disk);
        DirectoryOwner.SetTenure(folder, disk, Tenures.Of(id));
        return MemberHost.IncarnationOf(directory);
    }

    // Recovery reads a whole tree. The thread pool must stay free for the other members' grain calls.
    private static Task<T> OnOwnThread<T>(Func<T> work) =>
        Task.Factory.StartNew(work, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    private async Task FailAsync(Space space, Exception error)
    {
        if (_keeper.Fault != error.Message)
        {
            bool isExpected = error is StorageException or StartupException or OtherDataException;
            GridLog.NotRunning(_logger, id, space.Name, isExpected ? error.Message : error.ToString());
        }

        if (error is OtherDataException)
        {
            _keeper.Lost(error.Message);
        }
        else if (_running is not null)
        {
            _keeper.Halted(error.Message);
        }
        else
        {
            _keeper.CouldNotStart(error.Message, Environment.TickCount64);
        }

        await DisposeAsync();
    }
}
