using System.CommandLine;
using Orleans.Coord.Migration.Export;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Migration.Import;

/// <summary><c>coord import</c>: makes a new silo's data directory, or a namespace, from a ZooKeeper.</summary>
internal static class ImportCommand
{
    private static readonly Option<string?> From = new("--from")
    {
        HelpName = "HOST:PORT",
        Description = "A live ZooKeeper to read from, HOST:PORT. The import copies all znodes except ephemeral ones, "
            + "with data, lists and stats",
    };

    private static readonly Option<string?> FromData = new("--from-data")
    {
        HelpName = "FOLDER",
        Description = "The data directory of a stopped ZooKeeper (dataDir)",
    };

    private static readonly Option<string?> FromLogs = new("--from-logs")
    {
        HelpName = "FOLDER",
        Description = "The folder with its transaction logs, if they are not in the data directory (dataLogDir)",
    };

    /// <summary>A silo's snapshot as the source, which an export can have too.</summary>
    public static readonly Option<string?> FromSnapshot = new("--from-snapshot")
    {
        HelpName = "FILE",
        Description = "A snapshot that a silo took (GET /commands/snapshot, or a file of its data directory)",
    };

    private static readonly Option<bool> Follow = new("--follow")
    {
        Description = "Follow the changes of the ZooKeeper in --from until Enter or SIGUSR1, then write the data. With "
            + "--from-data, read the last changes from its logs after it has stopped",
    };

    private static readonly Option<bool> Check = new("--check")
    {
        Description = "Only read and report",
    };

    private static readonly Option<string[]> Auth = new("--auth")
    {
        HelpName = "SCHEME:CREDENTIALS",
        Description = "Credentials for --from, SCHEME:CREDENTIALS, such as digest:super:password; can be repeated "
            + "(or COORD_AUTH)",
    };

    private static readonly Option<string[]> ToAuth = new("--to-auth")
    {
        HelpName = "SCHEME:CREDENTIALS",
        Description = "Credentials for the cluster that gets the namespace; can be repeated",
    };

    private static readonly Option<long> LeastZxid = new("--above-zxid")
    {
        HelpName = "ZXID",
        Description = "A lower bound for the new silo's zxid, 0x... or decimal, if clients may have seen a higher zxid "
            + "than the source shows",
        CustomParser = argument => ParseZxid(argument),
    };

    private static readonly Option<bool> IgnoreDigest = new("--ignore-digest")
    {
        Description = "Import the tree even if its digest differs from ZooKeeper's own; the report says so",
    };

    /// <summary>The command.</summary>
    public static System.CommandLine.Command Create()
    {
        var command = new System.CommandLine.Command(
            "import", "Create a new silo's data, or a namespace, from a live ZooKeeper, from its data directory, or "
                + "from a silo's snapshot")
        {
            From, FromData, FromLogs, FromSnapshot, Follow, Check, Auth, NewData.Data, NewData.Voters, LeastZxid,
            IgnoreDigest, ToAuth, SharedOptions.Yes,
        };
        IntoNamespace.AddOptions(command);
        command.SetAction(parsed => Refusals.Guard(() => Run(parsed)));
        return command;
    }

    private static int Run(ParseResult parsed)
    {
        if (IntoNamespace.NameOf(parsed) is null)
        {
            Import(parsed);
        }
        else
        {
            // An action without a token leaves Ctrl-C to end the process, which a long read needs.
            IntoNamespace.RunAsync(parsed, parsed.GetValue(ToAuth) ?? [], ImportAsync, CancellationToken.None)
                .GetAwaiter().GetResult();
        }

        return 0;
    }

    private static void Import(ParseResult parsed)
    {
        bool isCheck = parsed.GetValue(Check);
        var data = NewData.Of(parsed, isCheck);
        using var progress = ProgressLine.OfProcess("reading znodes");
        string? spool = isCheck ? null : data.Beside(".import");
        ImportedTree tree = ReadAndJudge(parsed, spool, progress);
        data.Write(tree.Machine, progress.Say);
        if (spool is not null)
        {
            File.Delete(spool);
        }

        Console.WriteLine(tree.Report(isCheck ? "checked" : "imported"));
    }

    private static async Task ImportAsync(CommandContext context)
    {
        if (context.Get(NewData.Data) is [_, ..])
        {
            throw new StartupException("Pass either --data FOLDER or --namespace NAME.");
        }

        using NamespaceRestore restore = await NamespaceRestore.PrepareAsync(context, RestoreKind.Import);
        using var progress = ProgressLine.OfProcess("reading znodes");
        ImportedTree tree = ReadAndJudge(context.Parsed, spool: null, progress);
        bool isCheck = context.Get(Check);
        if (!isCheck)
        {
            // After --follow, the source may be stopped already.
            await IntoNamespace.SendAsync(restore, tree.Machine, aboveZxid: 0, isDear: context.Get(Follow));
        }

        Console.WriteLine(tree.Report(isCheck ? "checked" : "imported"));
    }

    private static ImportedTree ReadAndJudge(ParseResult parsed, string? spool, ProgressLine progress)
    {
        ImportedTree tree = Read(parsed, spool, progress);
        progress.Dispose();
        return ForeignTree.FaultOf(tree.Machine) is { } fault ? throw new StartupException(fault) : tree;
    }

    private static ImportedTree Read(ParseResult parsed, string? spool, ProgressLine progress)
    {
        long leastZxid = parsed.GetValue(LeastZxid);
        string? folder = parsed.GetValue(FromData);
        string? logs = parsed.GetValue(FromLogs);
        bool ignoresDigest = parsed.GetValue(IgnoreDigest);
        bool follows = parsed.GetValue(Follow);
        switch (parsed.GetValue(From), folder, parsed.GetValue(FromSnapshot))
        {
            case ({ } source, _, null) when follows || (folder is null && logs is null):
                var live = new LiveImport(
                    source, LiveZooKeeper.Credentials(parsed, Auth, source), spool, leastZxid, progress)
                {
                    Data = folder,
                    Logs = logs,
                    IgnoresDigest = ignoresDigest,
                };
                using (var signal = new FinishSignal())
                {
                    return follows ? live.Follow(signal) : live.Read();
                }

            case (null, not null, null) when !follows:
                return ZooKeeperFiles.Read(folder, logs, leastZxid, ignoresDigest, progress);
            case (null, null, { } file) when !follows:
                return ReadSnapshot(file, leastZxid);
            default:
                throw new StartupException(
                    "Pass one of --from HOST:PORT, --from-data FOLDER and --from-snapshot FILE. With --follow, pass "
                    + "--from, and optionally --from-data.");
        }
    }

    // The source's members and sessions stay behind: whatever starts from it is another group.
    private static ImportedTree ReadSnapshot(string file, long leastZxid)
    {
        CoordStateMachine saved = SavedState.OfSnapshot(file);
        int ephemerals = saved.EphemeralCount;
        int sessions = saved.Sessions.Count;
        long zxid = Math.Max(leastZxid, ImportTarget.ZxidAfter(saved.LastApplied));
        return new ImportedTree(
            saved.At(zxid, saved.LastTime, EnsembleConfig.None, saved.FeatureLevel), ephemerals, sessions);
    }

    private static long ParseZxid(System.CommandLine.Parsing.ArgumentResult argument)
    {
        string text = argument.Tokens.Count == 1 ? argument.Tokens[0].Value : "";
        bool isHex = text.StartsWith("0x", StringComparison.OrdinalIgnoreCase);
        bool isOne = isHex
            ? long.TryParse(text.AsSpan(2), System.Globalization.NumberStyles.AllowHexSpecifier, null, out long zxid)
            : long.TryParse(text, out zxid);
        if (!isOne || zxid < 0)
        {
            argument.AddError($"--above-zxid {text} must be a zxid, such as 0x100000abc.");
        }

        return zxid;
    }
}
