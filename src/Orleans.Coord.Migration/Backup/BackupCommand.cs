using System.CommandLine;
using System.Globalization;
using Orleans.Coord.Migration.Import;
using Orleans.Coord.Runtime.Backup;
using Orleans.Coord.Tree;
using Command = System.CommandLine.Command;

namespace Orleans.Coord.Migration.Backup;

/// <summary><c>coord backup</c>: shows scheduled backups, and restores a new ensemble from them.</summary>
internal static class BackupCommand
{
    private static readonly Option<string> From = new("--from")
    {
        HelpName = "FOLDER|s3://BUCKET/PREFIX",
        Description = "Where the backups are, as in Coord:Backup:To: a folder, or s3://BUCKET/PREFIX",
        Required = true,
        Recursive = true,
    };

    private static readonly Option<string> Endpoint = new("--s3-endpoint")
    {
        HelpName = "URL",
        Description = "The address of an S3-compatible store (default Amazon's)",
        DefaultValueFactory = _ => "",
        Recursive = true,
    };

    private static readonly Option<string?> Line = new("--line")
    {
        HelpName = "NAME",
        Description = "Which history to use, if the backup has several; `backup list` shows them",
    };

    private static readonly Option<string?> ToTime = new("--to-time")
    {
        HelpName = "TIME",
        Description = "Restore the state at this time, with its time zone: 2026-12-18T14:05:00Z",
    };

    private static readonly Option<string?> ToZxid = new("--to-zxid")
    {
        HelpName = "ZXID",
        Description = "The last write to restore, 0x...",
    };

    private static readonly Option<string?> BeforeZxid = new("--before-zxid")
    {
        HelpName = "ZXID",
        Description = "The first write to leave out, 0x...",
    };

    private static readonly Option<bool> Check = new("--check")
    {
        Description = "Only read everything that a restore needs, and compare the digests",
    };

    private static readonly Option<string?> FromNamespace = new("--from-namespace")
    {
        HelpName = "NAME",
        Description = "Whose backup to restore into --namespace, if not its own",
    };

    /// <summary>The command with its subcommands.</summary>
    public static Command Create()
    {
        var list = new Command("list", "Show what can be restored") { NamespaceOption.Option };
        list.SetAction((parsed, cancelled) => GuardAsync(parsed, ListAsync, cancelled));
        var restore = new Command(
            "restore", "Create the data of a new ensemble, or restore a namespace, as it was at any point in time")
        {
            Line, ToTime, ToZxid, BeforeZxid, NewData.Data, NewData.Voters, Check, FromNamespace,
            NamespaceRestore.ForceNewGroup, SharedOptions.Yes, GlobalOptions.Auth,
        };
        IntoNamespace.AddOptions(restore);
        restore.SetAction((parsed, cancelled) => GuardAsync(parsed, RestoreAsync, cancelled));
        return new Command("backup", "Show and restore the scheduled backups of Coord:Backup:To")
        {
            From, Endpoint, list, restore,
        };
    }

    private static async Task<int> GuardAsync(
        ParseResult parsed, Func<ParseResult, BackupPlaces, CancellationToken, Task> action,
        CancellationToken cancelled)
    {
        try
        {
            using var places = new BackupPlaces();
            await action(parsed, places, cancelled);
            return 0;
        }
        catch (Exception e) when (e is StartupException or BackupException or Replication.StorageException
            or IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine("coord: " + e.Message);
            return 1;
        }
    }

    private static BackupSettings PlaceOf(ParseResult parsed) =>
        new() { To = parsed.GetValue(From)!, S3Endpoint = parsed.GetValue(Endpoint)! };

    private static async Task ListAsync(ParseResult parsed, BackupPlaces places, CancellationToken cancelled)
    {
        string? name = parsed.GetValue(NamespaceOption.Option);
        await places.ReadAsync(PlaceOf(parsed), name, cancelled);
        foreach (ArchiveLine line in places.Lines)
        {
            Console.WriteLine(Describe(line));
        }

        if (name is null && await BackupPlaces.NamespacesAsync(PlaceOf(parsed), cancelled) is { Count: > 0 } spaces)
        {
            Console.Error.WriteLine(
                "coord: that is the default tree. --namespace shows the backups of "
                + string.Join(", ", spaces.Select(static one => one.Key)));
        }
    }

    private static string Describe(ArchiveLine line)
    {
        if (line.Snapshots.Count == 0)
        {
            return $"{line.Name}  nothing yet: its first snapshot is missing";
        }

        ArchiveFile first = line.Snapshots[0];
        string gaps = string.Concat(line.Gaps().Select(
            static gap => $"\n  zxids 0x{gap.First:x} to 0x{gap.Last:x} are missing"));
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{line.Name}  from {RestorePoint.Text(first.Time)}, zxid 0x{first.Last:x}, to "
            + $"{RestorePoint.Text(line.Tip.Time)}, zxid 0x{line.Tip.Last:x}; {line.Snapshots.Count} snapshots, "
            + $"{line.Pieces.Count} pieces of the log{gaps}");
    }

    private static async Task RestoreAsync(ParseResult parsed, BackupPlaces places, CancellationToken cancelled)
    {
        bool isCheck = parsed.GetValue(Check);
        string? name = IntoNamespace.NameOf(parsed);
        NewData? data = name is null || isCheck || parsed.GetValue(NewData.Data) is [_, ..]
            ? NewData.Of(parsed, isCheck)
            : null;
        var point = RestorePoint.Parse(
            parsed.GetValue(ToZxid), parsed.GetValue(BeforeZxid), parsed.GetValue(ToTime));
        await places.ReadAsync(PlaceOf(parsed), parsed.GetValue(FromNamespace) ?? name, cancelled);
        ArchiveLine line = Choose(places.Lines, parsed.GetValue(Line), point);
        long highest = places.Lines.Max(static one => one.Tip.Last);
        if (data is null)
        {
            await IntoNamespace.RunAsync(parsed, auth: null, async context =>
            {
                using NamespaceRestore restore = await NamespaceRestore.PrepareAsync(context);
                (CoordStateMachine tree, string found) =
                    await ReadAsync(places, line, point, Path.GetTempFileName(), cancelled);
                Console.WriteLine("read " + found);
                restore.Confirm("this state");
                await IntoNamespace.SendAsync(restore, tree, highest);
            }, cancelled);
            return;
        }

        (CoordStateMachine old, string report) = await ReadAsync(
            places, line, point, isCheck ? Path.GetTempFileName() : data.Beside(".restore"), cancelled);
        if (!isCheck)
        {
            long zxid = ImportTarget.ZxidAfter(Math.Max(old.LastApplied, highest));
            CoordStateMachine machine = old.At(zxid, old.LastTime, EnsembleConfig.None, old.FeatureLevel);
            data.Write(machine, static text => Console.Error.WriteLine("coord: " + text));
            report += $"; the new ensemble begins at zxid 0x{zxid:x}, above all that clients have seen";
        }

        Console.WriteLine((isCheck ? "checked " : "restored ") + report);
    }

    private static async Task<(CoordStateMachine State, string Report)> ReadAsync(
        BackupPlaces places, ArchiveLine line, RestorePoint point, string scratch, CancellationToken cancelled)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(scratch)!);
        if (places.Lines.Count > 1)
        {
            Console.Error.WriteLine($"coord: the backup has {places.Lines.Count} lines; reading {line.Name}");
        }

        var reader = new ArchiveReader(
            places.StoreOf(line), line, scratch, static text => Console.Error.WriteLine("coord: " + text));
        CoordStateMachine state = await reader.ReadAsync(point, cancelled);
        return (state, Report(reader, line, state));
    }

    private static string Report(ArchiveReader reader, ArchiveLine line, CoordStateMachine state)
    {
        string next = reader.LeftOut is { } write
            ? $"the next write, 0x{write.Zxid:x} of {RestorePoint.Text(write.Time)}, is not in it"
            : state.LastApplied < line.Tip.Last ? $"later writes, up to 0x{line.Tip.Last:x}, are not in it"
            : "the backup ends there";
        return string.Create(
            CultureInfo.InvariantCulture,
            $"{state.ZnodeCount} znodes as of zxid 0x{state.LastApplied:x}, {RestorePoint.Text(reader.LastTime)}; "
            + $"{next}; digest {state.Digest:x16}, {reader.Compared} compared with the ensemble's; left behind "
            + $"{state.EphemeralCount} ephemeral znodes of {state.Sessions.Count} sessions");
    }

    // Two histories may contain the same moment: an ensemble's own, and that of a restored copy.
    internal static ArchiveLine Choose(IReadOnlyList<ArchiveLine> lines, string? name, RestorePoint point)
    {
        if (name is not null)
        {
            return lines.FirstOrDefault(line => line.Name == name) ?? throw new StartupException(
                $"There is no line {name}; there are {string.Join(", ", lines.Select(static line => line.Name))}.");
        }

        ArchiveLine[] having =
        [
            .. lines.Where(line => line.Snapshots.Count > 0 && Has(line, point)),
        ];
        return lines.Count == 1 ? lines[0]
            : having.Length == 1 ? having[0]
            : point == RestorePoint.Newest && Newest(having) is { } newest ? newest
            : throw new StartupException(
                (having.Length == 0
                    ? "The backup does not contain this state. It has these histories:\n"
                    : "The backup has several histories that contain this state. Choose one with --line:\n")
                + string.Join('\n', lines.Select(Describe)));
    }

    // A recovered or restored group continues above the old zxids. A line that is later only by its time belongs to a
    // group that began empty, and one that is later only by its zxids may be a copy for a test.
    private static ArchiveLine? Newest(ArchiveLine[] lines) => lines.FirstOrDefault(line => lines.All(
        other => other == line || (other.Tip.Last < line.Tip.Last && other.Tip.Time <= line.Tip.Time)));

    private static bool Has(ArchiveLine line, RestorePoint point) =>
        line.Snapshots[0].Last <= point.Zxid && line.Snapshots[0].Time <= point.Time
        && (point.Zxid == long.MaxValue || point.Zxid <= line.Tip.Last)
        && (point.Time == DateTimeOffset.MaxValue || point.Time <= line.Tip.Time);
}
