using System.CommandLine;
using System.Text;
using Orleans.Coord.Jute;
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
    };

    /// <summary>The command.</summary>
    public static System.CommandLine.Command Create()
    {
        var command = new System.CommandLine.Command(
            "export", "Write a snapshot for ZooKeeper, or copy znodes to a running ZooKeeper")
        {
            FromData, ImportCommand.FromSnapshot, ToData, From, To, Subtree, Overwrite, Auth, NamespaceOption.Option,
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
        return (parsed.GetValue(FromData), parsed.GetValue(ImportCommand.FromSnapshot), parsed.GetValue(From)) switch
        {
            ({ } folder, null, null) when toData is not null && to is null =>
                Write(SavedState.OfDirectory(name is null ? folder : MemberFolder.Find(folder, name)), toData),
            (null, not null, null) when name is not null => throw new StartupException(
                $"A snapshot has one tree. Save it with `coord snapshot save --namespace {name}`, and remove "
                + "--namespace here."),
            (null, { } file, null) when toData is not null && to is null =>
                Write(SavedState.OfSnapshot(file), toData),
            (null, null, { } source) when toData is null && to is not null =>
                CopyAsync(source, name, to, parsed).GetAwaiter().GetResult(),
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

    private static ConnectionSettings SettingsOf(string server, string[] auth) => new()
    {
        Servers = ServerAddress.ParseList(server).Servers,
        Auth = [.. auth.Select(ConnectionSettings.ParseAuth)],
        AllowsPlainText = true,
    };

    private static async Task<string> CopyAsync(string source, string? name, string to, ParseResult parsed)
    {
        string top = parsed.GetValue(Subtree)!;
        if (!ZnodePath.IsValid(Encoding.UTF8.GetBytes(top)))
        {
            throw new StartupException($"--subtree {top} must be a path, such as /app.");
        }

        string[] auth = LiveZooKeeper.Credentials(parsed, Auth, source, to);
        if (name is not null)
        {
            await NamespaceOption.LocateAsync(SettingsOf(source, auth), name, default);
            source += LiveZooKeeper.NamespaceMark + name;
        }

        using var progress = ProgressLine.OfProcess("reading znodes");
        var live = new LiveImport(source, auth, null, 0, progress) { Top = top };
        TreeImport tree = live.ReadTree();
        if (!tree.Contains(Encoding.UTF8.GetBytes(top)))
        {
            throw new StartupException($"There is no znode {top} at {source}.");
        }

        progress.Dispose();
        await using var target = new Link(SettingsOf(to, auth));
        return $"copied {top} from {source} to {to}: "
            + $"{await WriteAsync(tree, top, target, parsed.GetValue(Overwrite))}; "
            + $"{tree.EphemeralCount} ephemeral znodes left behind";
    }

    // Znodes that exist with the same data are no conflict, so the command can be repeated.
    private static async Task<string> WriteAsync(TreeImport tree, string top, Link target, bool overwrites)
    {
        List<DumpedZnode> znodes = [];
        tree.Visit((in VisitedZnode znode) =>
        {
            string path = Encoding.UTF8.GetString(znode.Path);
            if (path != "/" && !LiveZooKeeper.IsWithin(path, "/zookeeper") && znode.Owner.Session == 0)
            {
                var acl = new JuteReader(znode.Acl);
                znodes.Add(new(path, "persistent", znode.Data, acl.ReadAcl(), TimeToLive: null));
            }
        });
        var writer = new TreeWriter(target, "/", Existing.Skip, default);
        using var progress = ProgressLine.OfProcess("copying");
        await writer.WriteAsync(znodes, hidden: null, progress);

        List<DumpedZnode> others = [];
        foreach (DumpedZnode znode in znodes.Where(one => writer.Skipped > 0 && LiveZooKeeper.IsWithin(one.Below, top)))
        {
            Client.ZnodeData present =
                await target.AskAsync((client, limit) => client.GetAsync(znode.Below, limit), default);
            others.AddRange(present.Data.Span.SequenceEqual(znode.Data.Span) ? [] : [znode]);
        }

        if (others.Count > 0 && !overwrites)
        {
            throw new StartupException(
                $"{others.Count} znodes exist already with other data, for instance "
                + $"{string.Join(", ", others.Take(5).Select(one => one.Below))}; {writer.Created} others were "
                + "created. Delete the existing ones, or replace their data with --overwrite.");
        }

        await Task.WhenAll(others.Select(znode => target.AskAsync(
            (client, limit) => client.SetAsync(znode.Below, znode.Data, cancellationToken: limit), default)));
        return $"{writer.Created} znodes created, {writer.Skipped} were there, the data of {others.Count} replaced";
    }
}
