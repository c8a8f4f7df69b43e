using Microsoft.Extensions.Logging;
using Orleans.Coord.Runtime.Silo;

namespace Orleans.Coord.Server.Owner;

/// <summary>Reports an owner whose wall clock is far from the log's time.</summary>
internal static class OwnerClockWatch
{
    private static readonly TimeSpan _period = TimeSpan.FromSeconds(5);

    /// <summary>Watches until the silo's time as the owner is over.</summary>
    public static async Task RunAsync(SharedOwnerClock clock, OtherSilos silos, ILogger logger, CancellationToken over)
    {
        for (bool hasTold = false; ; await Task.Delay(_period, over))
        {
            if (!silos.Active.Any())
            {
                clock.Alone();
            }

            long aheadMs = clock.AheadMs;
            if (aheadMs != 0 && !hasTold)
            {
                OwnerLog.ClockFarOff(logger, Math.Abs(aheadMs) / 1000, aheadMs > 0 ? "ahead of" : "behind");
            }

            hasTold = aheadMs != 0;
        }
    }
}
