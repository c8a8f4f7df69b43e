using Microsoft.Extensions.Logging;
using Orleans.Coord.Grains.Owner;
using Orleans.Coord.Server.Silo;

namespace Orleans.Coord.Server.Owner;

/// <summary>Asks the other silos when the owner's wall clock is far from the log's time, and reports it.</summary>
internal static class OwnerClockWatch
{
    private static readonly TimeSpan _period = TimeSpan.FromSeconds(5);

    /// <summary>Watches until the silo's time as the owner is over.</summary>
    public static async Task RunAsync(SharedOwnerClock clock, OtherSilos silos, ILogger logger, CancellationToken over)
    {
        for (bool hasTold = false; ; await Task.Delay(_period, over))
        {
            if (clock.AheadMs != 0)
            {
                Task<OwnerReport?>[] calls = [.. silos.Active.Select(silos.AskAsync)];
                await ((Task)Task.WhenAll(calls)).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                over.ThrowIfCancellationRequested();

                // A silo that does not answer counts against the jump.
                clock.Compare(
                    [.. calls.Select(static call => call.IsCompletedSuccessfully ? call.Result?.WallMs ?? 0 : 0)]);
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
