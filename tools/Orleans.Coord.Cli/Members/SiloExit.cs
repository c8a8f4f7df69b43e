using System.CommandLine;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Cli;

/// <summary>Takes care of a silo's namespaces before it leaves the default tree's group, which ends them too.</summary>
internal static class SiloExit
{
    /// <summary>The option that gives up the members of a silo that is lost.</summary>
    public static readonly Option<bool> Force = new("--force")
    {
        Description = "Remove a silo that is down, even if a namespace has no majority without it",
    };

    /// <summary>Drains a silo if a namespace needs it.</summary>
    /// <param name="context">The command. It may have <see cref="Force"/> and <see cref="GridLink.Wait"/>.</param>
    /// <param name="silo">The silo that is to leave.</param>
    /// <exception cref="CliException">Its members cannot move. The message names their namespaces.</exception>
    public static async Task PrepareAsync(CommandContext context, int silo)
    {
        // The catalog cannot be read below a root. The leader refuses a harmful removal all the same.
        if (context.Link.Settings.Root.Length > 0)
        {
            return;
        }

        (Catalog catalog, GridStatus status) = await GridLink.ReadJudgedAsync(context);
        if (status.IsOld && On(catalog, silo).Length > 0)
        {
            // Nobody would move its members now. The leader still refuses what its last reports speak against.
            if (!context.Get(Force))
            {
                throw new CliException(
                    $"Silo {silo} has members of {Names(On(catalog, silo))}, whose state is unknown, so nothing was "
                    + "changed. `coord status` shows why. If that silo is lost for good, add --force.");
            }

            return;
        }

        Space[] needing = SiloRemoval.Needing(catalog, status, silo);
        if (needing.Length == 0)
        {
            if (On(catalog, silo) is [_, ..] left)
            {
                context.Note($"silo {silo} no longer runs its members of {Names(left)}. Silos with room rebuild them");
            }

            return;
        }

        if (context.Get(Force) && status.Find(silo) is null)
        {
            await GridLink.SubmitAsync(context, new GridRequest(GridAction.Drain, Silo: silo, IsConfirmed: true));
            context.Note($"the members of {Names(needing)} on silo {silo} are given up");
            return;
        }

        if (needing.Where(space => status.LeaderOf(space) is null).ToArray() is [_, ..] down)
        {
            throw new CliException(
                $"Silo {silo} has members of namespaces without a leader: {Names(down)}. They may need its data, so "
                + "nothing was changed. Bring back a majority of their members; `coord namespace show NAME` lists "
                + "them. If that is impossible, restore or delete them, or stop this silo and add --force.");
        }

        await DrainAsync(context, silo, needing, GridLink.WaitOf(context));
    }

    /// <summary>Waits until a silo has no members of namespaces.</summary>
    public static Task<(Catalog Catalog, GridStatus Status)> AwaitDrainedAsync(
        CommandContext context, int silo, TimeSpan wait) => GridLink.AwaitAsync(context, wait, (now, reports) =>
            On(now, silo) is [_, ..] left
                ? NamespaceCommand.PendingMove(left, reports) ?? $"silo {silo} still has a member of {left[0].Name}"
                : null);

    private static Space[] On(Catalog catalog, int silo) =>
        [.. catalog.Namespaces.Where(space => space.Members.Any(member => member.Silo == silo))];

    private static string Names(Space[] spaces) => string.Join(", ", spaces.Select(static space => space.Name));

    private static async Task DrainAsync(CommandContext context, int silo, Space[] needing, TimeSpan wait)
    {
        try
        {
            await GridLink.SubmitAsync(context, new GridRequest(GridAction.Drain, Silo: silo));
            context.Note(
                $"silo {silo} is drained first: its members of {Names(needing)} move to other silos. If it is to stay "
                + $"after all, run `coord drain {silo} --undo`");
            await AwaitDrainedAsync(context, silo, wait);
        }
        catch (CliException e)
        {
            throw new CliException(
                $"Silo {silo} is not removed, because it has members of these namespaces: {Names(needing)}. "
                + $"{e.Message} Keep that silo and its data. If no silo has room, add one, or delete the namespaces.",
                e.Code);
        }
    }
}
