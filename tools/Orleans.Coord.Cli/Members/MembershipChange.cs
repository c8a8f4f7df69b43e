using Orleans.Coord.Tree;

namespace Orleans.Coord.Cli;

/// <summary>Changes the members of an ensemble, and explains refusals.</summary>
internal static class MembershipChange
{
    /// <summary>What lets a single silo get other members.</summary>
    public const string HowToGrow =
        "A silo that lists only itself gets no other members. Restart it with --cluster (or Coord:Members) and a list "
        + "of all future members, with itself first.";

    /// <summary>Makes a change, on condition that the configuration is still the one that was read.</summary>
    /// <param name="context">The command's context.</param>
    /// <param name="before">
    /// The configuration that was read. The condition on it keeps two operators from undoing each other's work.
    /// </param>
    /// <param name="joining">The member to add or change; null for none.</param>
    /// <param name="leaving">The member to remove; null for none.</param>
    /// <exception cref="CliException">The ensemble refuses the change.</exception>
    public static async Task MakeAsync(
        CommandContext context, EnsembleConfig before, EnsembleMember? joining, EnsembleMember? leaving)
    {
        try
        {
            // As in ZooKeeper, only a whole list may name a member without a port for clients.
            await context.AskAsync((client, limit) => joining is { Clients: "" } && before.Find(joining.Replica) != null
                ? client.ReplaceConfigAsync(
                    before.Members.Where(m => m != leaving).Select(m => $"{(m.Id == joining.Id ? joining : m)}"),
                    before.Version, limit)
                : client.ReconfigAsync(
                    joining is null ? null : [joining.ToString()], leaving is null ? null : [leaving.Id],
                    before.Version, limit));
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.ConnectionLoss)
        {
            throw new CliException(
                "The connection was lost before the answer came, so the change may have happened: "
                + "`coord member list` shows it.",
                ExitCode.Unreachable);
        }
        catch (CoordException e)
        {
            // The id of a removed member is refused too. That is not a usage error.
            int exitCode = e.Code == CoordErrorCode.BadArguments ? ExitCode.Failed : Failures.CodeOf(e.Code);
            bool staysAlone = e.Code == CoordErrorCode.ReconfigDisabled && before.Members.Count == 1;
            throw new CliException(staysAlone ? $"{HowToGrow} {Explain(e.Code)}" : Explain(e.Code), exitCode);
        }
    }

    /// <summary>Explains an error code of a membership change, and says what to do.</summary>
    public static string Explain(CoordErrorCode code) => code switch
    {
        CoordErrorCode.ReconfigDisabled =>
            "That server lets only the holder of the ensemble's key change the members: pass --key FILE. To let a "
            + "super user do it, start the silos with Coord:ReconfigEnabled=true.",
        CoordErrorCode.NoAuth =>
            "Only the super user may do that: --key FILE with the ensemble's key, or --auth super:PASSWORD. The silos' "
            + "setting Coord:SuperDigest holds that digest, which `coord member digest super:PASSWORD` prints.",
        CoordErrorCode.Unimplemented => $"This server runs alone. {HowToGrow}",
        CoordErrorCode.NewConfigNoQuorum =>
            "The remaining voters that are up would not be a majority, so the ensemble would stop. Or a namespace "
            + "still needs that silo, which `coord namespace list` shows. Nothing was changed.",
        CoordErrorCode.ReconfigInProgress => "Another change is in progress. Try again in a moment.",
        CoordErrorCode.BadVersion => "Somebody else has just changed the members. Check them with `coord member list`, "
            + "then try again.",
        CoordErrorCode.BadArguments =>
            "The ensemble refuses the change. A removed id cannot be used again, two members cannot have the same "
            + "address, and at least one voter must remain.",
        _ => $"The ensemble answers {code}; nothing was changed.",
    };
}
