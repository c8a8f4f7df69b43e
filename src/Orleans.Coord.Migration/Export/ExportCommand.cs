using System.CommandLine;
using Orleans.Coord.Cli;
using Orleans.Coord.Migration.Import;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Migration.Export;

/// <summary><c>coord export</c>: takes the data back to a ZooKeeper.</summary>
internal static class ExportCommand
{
    private static readonly Option<string?> FromData = new("--from-data")
    {
        HelpName = "FOLDER",
        Description = "The data directory of a stopped silo",
    };

    private static readonly Option<string?> FromSnapshot = new("--from-snapshot")
    {
        HelpName = "FILE",
        Description = "A snapshot that a silo took (GET /commands/snapshot, or a file of its data directory)",
    };

    private static readonly Option<string?> ToData = new("--to-data")
    {
        HelpName = "FOLDER",
        Description = "The data directory (dataDir) of a new ZooKeeper, for the snapshot",
    };

    private static readonly Option<string?> From = new("--from")
    {
        HelpName = "HOST:PORT",
        Description = "A running silo or ZooKeeper to copy znodes from, HOST:PORT",
    };

    private static readonly Option<string?> To = new("--to")
    {
        HelpName = "HOST:PORT",
        Description = "A running ZooKeeper to copy them to, HOST:PORT",
    };

    private static readonly Option<string> Subtree = new("--subtree")
    {
        HelpName = "PATH",
        Description = "The root of the subtree to copy",
        DefaultValueFactory = _ => "/",
    };

    private static readonly Option<bool> Overwrite = new("--overwrite")
    {
        Description = "Replace the data of existing znodes",
    };

    private static readonly Option<string[]> Auth = new("--auth")
    {
        HelpName = "SCHEME:CREDENTIALS",
        Description = "Credentials for --from and --to, SCHEME:CREDENTIALS; can be repeated (or COORD_AUTH)",
        AllowMultipleArgumentsPerToken = false,
    };

    /// <summary>The command.</summary>
    public static System.CommandLine.Command Create()
    {
        var command = new System.CommandLine.Command(
            "export", "Write a snapshot for ZooKeeper, or copy znodes to a running ZooKeeper")
        {
            FromData, FromSnapshot, ToData, From, To, Subtree, Overwrite, Auth, NamespaceOption.Option,
            GlobalOptions.Tls,
        };
        command.SetAction(parsed => Refusals.Guard(() => Run(parsed)));
        return command;
    }

    private static int Run(ParseResult parsed)
    {
        Console.WriteLine(Export(parsed));
        return 0;
    }

    private static string Export(ParseResult parsed)
    {
        string? toData = parsed.GetValue(ToData);
        string? to = parsed.GetValue(To);
        string? name = parsed.GetValue(NamespaceOption.Option);
        return (parsed.GetValue(FromData), parsed.GetValue(FromSnapshot), parsed.GetValue(From)) switch
        {
            ({ } folder, null, null) when toData is not null && to is null =>
                Write(SavedState.OfDirectory(name is null ? folder : MemberFolder.Find(folder, name)), toData),
            (null, not null, null) when name is not null => throw new StartupException(
                $"A snapshot has one tree. Save it with `coord snapshot save --namespace {name}`, and remove "
                + "--namespace here."),
            (null, { } file, null) when toData is not null && to is null =>
                Write(SavedState.OfSnapshot(file), toData),
            (null, null, { } source) when toData is null && to is not null =>
                Copy(name is null ? source : Locate(source, name, parsed), to, parsed),
            _ => throw new StartupException(
                "Pass --from-data FOLDER or --from-snapshot FILE with --to-data FOLDER, or --from HOST:PORT with --to "
                + "HOST:PORT."),
        };
    }

    private static string Write(CoordStateMachine saved, string data)
    {
        int ephemerals = saved.EphemeralCount;
        CoordStateMachine machine = saved.At(
            saved.LastApplied + 1, saved.LastTime, EnsembleConfig.None, saved.FeatureLevel);
        string file = ZooKeeperSnapshotFile.Write(data, machine);
        long outlived = 0;
        machine.Visit((in VisitedZnode znode) => outlived += znode.Owner.TtlMs > 0 ? 1 : 0);
        if (outlived > 0)
        {
            Console.Error.WriteLine(
                $"coord: {outlived} znodes have a time to live; start ZooKeeper with "
                + "-Dzookeeper.extendedTypesEnabled=true, or it treats them as ephemeral znodes and deletes them");
        }

        return $"exported {machine.ZnodeCount} znodes at zxid 0x{machine.LastApplied:x} to {file}: "
            + $"{machine.ApproximateDataSize} bytes of paths and data, {machine.AclCount} access control lists; left "
            + $"behind {ephemerals} ephemeral znodes; ZooKeeper's digest {ZooKeeperDigest.Of(machine.Visit):x}";
    }

    private static string Locate(string silo, string name, ParseResult parsed)
    {
        try
        {
            var settings = new ConnectionSettings
            {
                Servers = ServerAddress.ParseList(silo).Servers,
                Auth = [.. LiveZooKeeper.Credentials(parsed, Auth, silo).Select(ConnectionSettings.ParseAuth)],
                AllowsPlainText = true,
            };
            NamespaceOption.LocateAsync(settings, name, default).GetAwaiter().GetResult();
            return silo + LiveZooKeeper.NamespaceMark + name;
        }
        catch (Exception e) when (Failures.Explain(e) is { } explained)
        {
            throw new StartupException(explained.Message, e);
        }
    }

    private static string Copy(string source, string to, ParseResult parsed)
    {
        string top = parsed.GetValue(Subtree)!;
        if (!ZnodePath.IsValid(System.Text.Encoding.UTF8.GetBytes(top)))
        {
            throw new StartupException($"--subtree {top} must be a path, such as /app.");
        }

        string[] auth = LiveZooKeeper.Credentials(parsed, Auth, source, to);
        using var progress = new ProgressBar(Console.Error);
        var live = new LiveImport(source, auth, null, 0, progress) { Top = top };
        TreeImport tree = live.ReadTree();
        if (!tree.Contains(System.Text.Encoding.UTF8.GetBytes(top)))
        {
            throw new StartupException($"There is no znode {top} at {source}.");
        }

        using ZooKeeperConnection target = LiveZooKeeper.Connect(to, auth);
        var copy = new SubtreeCopy(target, top, parsed.GetValue(Overwrite));
        copy.Run(tree);
        return $"copied {top} from {source} to {to}: {copy.Created} znodes created, {copy.Present} were there, the "
            + $"data of {copy.Overwritten} replaced; {tree.EphemeralCount} ephemeral znodes left behind";
    }
}
