using Microsoft.Extensions.DependencyInjection;
using Orleans.Coord.Server.Backup;
using Orleans.Coord.Server.Grid;
using Orleans.Coord.Server.Silo;

namespace Orleans.Coord.Server.Clustered;

internal sealed partial class ProgramSilo
{
    /// <summary>Opens the place for the backups of a namespace.</summary>
    public Func<BackupSettings, IBackupStore> OpenBackups { get; init; } = new SiloEnvironment().OpenBackups;

    // Members of namespaces keep their data on the silo's disk.
    partial void AddGrid(IServiceCollection services)
    {
        if (!Settings.IsInGrainStorage)
        {
            services.AddSingleton(Security);
            services.AddSingleton(new SiloEnvironment { IsEmbedded = true, OpenBackups = OpenBackups });
            GridSilo.AddTo(services, Settings, () => Replica, Loggers);
        }
    }
}
