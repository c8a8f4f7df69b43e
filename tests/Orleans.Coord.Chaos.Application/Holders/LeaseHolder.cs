using System.Diagnostics;
using Orleans.Coord;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace ChaosApplication;

/// <summary>Holds a lease as its page says: it counts the duration on its own clock, from before its call.</summary>
public static class LeaseHolder
{
    public static Task RunAsync(CoordDataSource source, Role role, TimeSpan duration) => role.RepeatAsync(
        async () =>
        {
            CoordLease lease = source.CreateLease(role.Path);
            long renewed = Stopwatch.GetTimestamp();
            if (await lease.TryAcquireAsync($"{role}", duration) is { } grant)
            {
                bool isLost = false;
                Task holding = role.HoldAsync(
                    grant.FencingToken,
                    () => !Volatile.Read(ref isLost)
                        && Stopwatch.GetElapsedTime(Volatile.Read(ref renewed)) < duration,
                    CancellationToken.None);
                while (await Task.WhenAny(holding, Task.Delay(duration / 3)) != holding)
                {
                    long begun = Stopwatch.GetTimestamp();
                    try
                    {
                        Volatile.Write(ref isLost, await lease.TryRenewAsync(grant.FencingToken) is null);
                        Volatile.Write(ref renewed, begun);
                    }
                    catch (CoordException)
                    {
                        // The lease still lasts for the rest of its time.
                    }
                }
            }

            // This also frees a grant whose answer was lost.
            if (await lease.GetAsync() is { } last && last.Owner == $"{role}")
            {
                await lease.ReleaseAsync(last.FencingToken);
            }
        },
        CancellationToken.None);
}
