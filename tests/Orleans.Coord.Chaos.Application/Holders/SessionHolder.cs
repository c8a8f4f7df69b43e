using System.Diagnostics;
using Orleans.Coord;
using Orleans.Coord.Client;
using Orleans.Coord.Recipes;

namespace ChaosApplication;

/// <summary>What a holder's session does meanwhile. Each learns in another way that its silo has lost touch.</summary>
public enum Habit
{
    /// <summary>It only pings.</summary>
    Idle,

    /// <summary>It reads, which its silo answers by itself. So it may send no ping.</summary>
    Reading,

    /// <summary>It writes, and whatever it sends later waits behind that.</summary>
    Writing,
}

/// <summary>Holds what lasts as long as a session: a lock, a leadership, or the only place of a semaphore.</summary>
public static class SessionHolder
{
    private const string Written = "/promises/written";

    public static IReadOnlyList<string> Recipes { get; } = ["lock", "election", "semaphore"];

    public static string NameOf(string where, string recipe, Habit habit, string silo) =>
        $"{where}-{recipe}-{habit}@{silo}";

    public static Task RunAsync(
        CoordDataSource source, Role role, string recipe, Habit habit, CancellationToken stopping) =>
        role.RepeatAsync(
            async () =>
            {
                await using CoordHandle hold = await (recipe switch
                {
                    "lock" => source.CreateLock(role.Path).AcquireAsync(stopping),
                    "election" => source.CreateElection(role.Path, $"{role}").CampaignAsync(stopping),
                    _ => source.CreateSemaphore(role.Path, places: 1).AcquireAsync(stopping),
                });
                if (habit != Habit.Idle && !role.IsRival)
                {
                    _ = WorkAsync(source.Current, hold, habit, stopping);
                }

                if (!await role.HoldAsync(hold.FencingToken, () => hold.IsHeld, stopping)
                    && !stopping.IsCancellationRequested && !role.IsRival)
                {
                    Facts.Print("lock-lost", Stopwatch.GetTimestamp(), role.Name, token: hold.FencingToken);
                }
            },
            stopping);

    /// <summary>Holds a lock on a thread of its own, which looks only at a linked token.</summary>
    public static Task RunOnThreadAsync(CoordDataSource source, Role role, CancellationToken stopping) =>
        role.RepeatAsync(
            async () =>
            {
                await using CoordHandle hold = await source.CreateLock(role.Path).AcquireAsync(stopping);
                using var linked = CancellationTokenSource.CreateLinkedTokenSource(hold.HandleLostToken, stopping);
                await role.HoldOnThreadAsync(hold.FencingToken, linked.Token);
            },
            stopping);

    private static async Task WorkAsync(CoordClient client, CoordHandle hold, Habit habit, CancellationToken stopping)
    {
        for (; hold.IsHeld; await Task.Delay(habit == Habit.Reading ? 500 : 1000, stopping))
        {
            try
            {
                if (habit == Habit.Reading)
                {
                    await client.GetAsync(hold.Path, stopping);
                }
                else if (!(await hold.CreateGuardedTransaction().Set(Written, default).TryCommitAsync(stopping))
                    .Committed)
                {
                    await client.EnsurePathAsync(Written, stopping);
                }
            }
            catch (CoordException)
            {
                // Only the handle says whether it is still held.
            }
        }
    }
}
