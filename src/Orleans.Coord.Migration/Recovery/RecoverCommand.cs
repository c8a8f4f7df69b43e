using System.CommandLine;
using System.Globalization;
using Orleans.Coord.Migration.Export;

namespace Orleans.Coord.Migration.Recovery;

/// <summary>
/// <c>coord recover</c>: a new group from one survivor, once a majority is lost, or the same group from old copies.
/// </summary>
internal static class RecoverCommand
{
    // Nothing was done, because the operator has not confirmed it.
    private const int NotConfirmed = 2;

    private static readonly Option<bool> ForceNewGroup = new("--force-new-group")
    {
        Description = "Start a new group with only the data of this member. Writes that only the others had are lost",
    };

    private static readonly Option<bool> AcceptRollback = new("--accept-rollback")
    {
        Description = "All members were put back to disk snapshots: let them go on with the newest. Run it on each, "
            + "while all are stopped. It changes --data, and includes the namespaces",
    };

    private static readonly Option<bool> KeepThisCopy = new("--keep-this-copy")
    {
        Description = "With --accept-rollback, on one member only: go on with its data, whatever the others have",
    };

    private static readonly Option<string> Data = new("--data")
    {
        HelpName = "FOLDER",
        Description = "The data directory of the survivor, whose silo must be stopped. With --namespace, that of "
            + "a silo with a surviving member, which may run. --force-new-group does not change it",
        Required = true,
    };

    private static readonly Option<string> To = new("--to")
    {
        HelpName = "FOLDER",
        Description = "A new directory for the new group's first member; not with --namespace",
    };

    private static readonly Option<bool> AcceptTailLoss = new("--accept-tail-loss")
    {
        Description = "Continue even if the last batch of the log is damaged; this batch may have been acknowledged",
    };

    private static readonly Option<bool> Yes = new("--yes")
    {
        Description = "Make the changes; without this option the command only shows what it would do",
    };

    /// <summary>The command.</summary>
    public static Command Create()
    {
        var command = new Command("recover", "Bring a group back after a majority is lost for good, or was rolled back")
        {
            ForceNewGroup, AcceptRollback, KeepThisCopy, Data, To, AcceptTailLoss, Yes, GlobalOptions.Auth,
        };
        IntoNamespace.AddOptions(command);
        command.SetAction(parsed => Refusals.Guard(() => Recover(parsed)));
        return command;
    }

    private static int Recover(ParseResult parsed)
    {
        if (parsed.GetValue(AcceptRollback))
        {
            return RollBack(parsed);
        }

        if (parsed.GetValue(KeepThisCopy))
        {
            throw new StartupException("--keep-this-copy belongs to --accept-rollback.");
        }

        if (!parsed.GetValue(ForceNewGroup))
        {
            throw new StartupException(
                "Add --force-new-group to confirm: the new group has only the data of this survivor. If you can bring "
                + "back a majority of the voters with their data, start those instead, and nothing is lost. If all "
                + "members were put back to disk snapshots, use --accept-rollback.");
        }

        if ((IntoNamespace.NameOf(parsed) is null) == (parsed.GetValue(To) is null))
        {
            throw new StartupException("Pass either --to FOLDER for the new group's data, or --namespace NAME.");
        }

        if (parsed.GetValue(To) is not { } to)
        {
            IntoNamespace.RunAsync(parsed, auth: null, RecoverAsync, CancellationToken.None).GetAwaiter().GetResult();
            return parsed.GetValue(Yes) ? 0 : NotConfirmed;
        }

        string target = Path.GetFullPath(to);
        Survivor survivor = Survivor.Read(parsed.GetValue(Data)!, target, parsed.GetValue(AcceptTailLoss));
        Console.WriteLine(survivor.Description);
        foreach (string note in survivor.Notes)
        {
            Console.WriteLine($"For the new group only: {note}");
        }

        if (survivor.RefusedBy is [ReplicaId newer, ..])
        {
            Console.WriteLine($"This directory is an old copy. Member {newer} has newer data: use those if you can.");
        }

        if (!parsed.GetValue(Yes))
        {
            Console.Error.WriteLine("coord: nothing was written. Add --yes to do it.");
            return NotConfirmed;
        }

        survivor.Write(target);
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"recovered: member {survivor.Id} of a new group at zxid 0x{survivor.Zxid:x} in {target}, verified. Start "
            + $"it with --data {target} and a list of all future members, in which the others have new ids: --cluster "
            + $"{survivor.Id}=HOST,ID=HOST,ID=HOST. Then start the others with that list and empty directories."));
        return 0;
    }

    private static int RollBack(ParseResult parsed)
    {
        if (parsed.GetValue(ForceNewGroup) || parsed.GetValue(To) is not null
            || parsed.GetValue(NamespaceOption.Option) is not null)
        {
            throw new StartupException(
                "--accept-rollback keeps the group and all its namespaces in --data. Leave out --force-new-group, --to "
                + "and --namespace.");
        }

        var copy = RolledBackCopy.Read(
            parsed.GetValue(Data)!, parsed.GetValue(AcceptTailLoss), parsed.GetValue(KeepThisCopy));
        Console.WriteLine(copy.Describe());
        if (!parsed.GetValue(Yes))
        {
            Console.Error.WriteLine("coord: nothing was changed. Add --yes to do it.");
            return NotConfirmed;
        }

        copy.Accept();
        Console.WriteLine("accepted: do the same on each other member, and then start them all.");
        return 0;
    }

    private static async Task RecoverAsync(CommandContext context)
    {
        string name = context.Link.Settings.Namespace!;
        // This refuses unless the majority is gone. So the survivor appends nothing while its log is read.
        using NamespaceRestore restore = await NamespaceRestore.PrepareAsync(context, RestoreKind.Recovery);
        string folder = MemberFolder.Find(context.Get(Data)!, name, restore.OldId);
        SavedState saved = SavedState.OfMember(folder, context.Get(AcceptTailLoss), isIdle: true);
        Console.WriteLine(string.Create(
            CultureInfo.InvariantCulture,
            $"""
            This starts a new group for namespace {name}, with the data in {folder}.
              It has {saved.Machine.ZnodeCount} znodes, up to zxid 0x{saved.Last.Value:x}. Later writes are lost.
              Its last entry has term {saved.LastTerm.Value}. Use the survivor with the highest term, then zxid.
              Its last {saved.Undecided} entries may or may not have been acknowledged. They are kept.
              All sessions expire, and their {saved.Machine.EphemeralCount} ephemeral znodes are deleted.
            """));
        foreach (string note in saved.Notes)
        {
            Console.WriteLine($"For the new group only: {note}");
        }

        await (context.Get(Yes)
            ? IntoNamespace.SendAsync(restore, saved.Machine, aboveZxid: 0)
            : Console.Error.WriteLineAsync("coord: nothing was changed. Add --yes to do it."));
    }
}
