using Microsoft.Extensions.Logging;
using Orleans.Coord.Runtime.Figures;
using Orleans.Coord.Runtime.Silo;

namespace Orleans.Coord.Server.Composition;

/// <summary>What a silo tells its operator at the start.</summary>
internal static partial class StartWarnings
{
    /// <summary>Names the ports that keep nobody out, and the settings that have less effect than they say.</summary>
    public static void OfSettings(ILogger log, SiloDescription silo)
    {
        CoordSettings settings = silo.Settings;
        if (silo.Warning is { } warning)
        {
            SiloLog.OpenPort(log, warning);
        }

        if ((silo.HasOwnOrleans || silo.HasTableInTree) && ListenAddress.IsWildcard(ListenAddress.ForSilos(settings)))
        {
            ForeignAddress(log, settings.SiloAddress);
        }

        Authentication.Warn(log, settings);
        if (silo.Environment.HasGateway && settings.UsableConnections < settings.MaxConnections)
        {
            SiloLog.FewFiles(log, settings.UsableConnections, settings.MaxConnections);
        }
    }

    /// <summary>Says what the recovery has repaired or dropped, and what a later one may drop.</summary>
    public static void OfData(ILogger log, CoordSettings settings, RunningSilo silo)
    {
        foreach (string note in silo.Notes)
        {
            SiloLog.Recovery(log, note);
        }

        if (settings.AcceptTailLoss)
        {
            SiloLog.Recovery(
                log, "Coord:AcceptTailLoss is on. Turn it off after this start, or later starts may drop writes too.");
        }
    }

    [LoggerMessage(
        1202, LogLevel.Information,
        "Other silos reach this one at {Address}, which this machine does not have, so it listens on all addresses. "
        + "Forward Orleans' two ports here too. If they should use another address, set Coord:SiloAddress")]
    private static partial void ForeignAddress(ILogger logger, string address);
}
