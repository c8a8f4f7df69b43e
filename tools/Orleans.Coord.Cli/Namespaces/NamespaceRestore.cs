using System.CommandLine;
using System.Globalization;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Cli;

/// <summary>
/// Brings a snapshot into a namespace of a running cluster. One that serves takes it through its log, as the default
/// tree does. For a new one, or one that has lost its majority, a silo makes it the data of a founder, and then one
/// change of the catalog starts the namespace. Either way, nothing changes before the last step.
/// </summary>
internal sealed class NamespaceRestore : IDisposable
{
    /// <summary>Confirms that the namespace's majority is lost for good.</summary>
    public static readonly Option<bool> ForceNewGroup = new("--force-new-group")
    {
        Description = "Replace a namespace whose majority is lost for good",
    };

    private static readonly Option<int?> _members = new("--members")
    {
        Description = "For a new namespace, how many silos have its data (default 3)", HelpName = "N",
    };

    private static readonly Option<int?> _port =
        GridLink.PortOption("For a new namespace, where ZooKeeper clients connect, or none (default a free one)");

    private static readonly Option<string?> _memory = new("--memory")
    {
        Description = "For a new namespace, the memory of each member (default 384M)", HelpName = "SIZE",
    };

    private readonly CommandContext _context;
    private readonly AdminLink _admin;
    private readonly string _name;
    private readonly TimeSpan _patience;

    // Null if the tree goes through the namespace's log.
    private GridRequest? _request;

    private NamespaceRestore(CommandContext context)
    {
        (_context, _name) = (context, context.Link.Settings.Namespace!);
        _patience = GridLink.WaitOf(context);
        _admin = AdminLink.Open(context);
    }

    /// <summary>The options of a command that can make a namespace.</summary>
    public static IReadOnlyList<Option> Options { get; } =
        [AdminLink.Address, AdminLink.TokenFile, _members, _port, _memory, GridLink.Wait];

    /// <summary>The id of the namespace that has the name now; null if there is none.</summary>
    public long? OldId => Old?.Id;

    private Space? Old { get; set; }

    /// <summary>The name of an option on the command line that only a new group can use; null if it has none.</summary>
    public static string? OptionOfNewGroup(ParseResult parsed) => Array.Find<Option>(
        [_members, _port, _memory, ForceNewGroup], option => parsed.GetResult(option) is { Implicit: false })?.Name;

    /// <summary>Checks all that can be checked without the snapshot, and changes nothing.</summary>
    /// <param name="context">A command with a session of the default tree. Its settings name the namespace.</param>
    /// <param name="kind">What the tree is.</param>
    /// <exception cref="CliException">The restore would fail.</exception>
    public static async Task<NamespaceRestore> PrepareAsync(
        CommandContext context, RestoreKind kind = RestoreKind.Snapshot)
    {
        var restore = new NamespaceRestore(context);
        try
        {
            await restore.CheckAsync(kind);
            return restore;
        }
        catch
        {
            restore.Dispose();
            throw;
        }
    }

    /// <summary>Asks the operator, unless the command line has the answer.</summary>
    /// <param name="source">What is restored, in a few words.</param>
    public void Confirm(string source) => _context.ConfirmUnlessYes(
        Old is null ? $"There is no namespace {_name}. Make it from {source}?"
        : $"Replace the whole tree of namespace {_name} with {source}? Everything written since then is lost.");

    /// <summary>Restores a snapshot's file, and waits until the namespace serves it.</summary>
    /// <param name="file">The file.</param>
    /// <param name="aboveZxid">The highest zxid that clients are known to have seen, if the file does not tell.</param>
    /// <exception cref="CliException">It has failed. The message says whether anything has changed.</exception>
    public async Task RunAsync(string file, long aboveZxid = 0)
    {
        if (_request is not { Seed: { } trial } request)
        {
            (await _admin.UploadAsync("/commands/restore", file, _context.Cancellation)).Dispose();
            _context.Note($"all members of {_name} have the restored tree, and all its sessions have ended");
            return;
        }

        // A deleted namespace may have had the name.
        long above = Math.Max(aboveZxid, Old?.FirstZxid ?? (await GridLink.ReadAsync(_context)).Catalog.HighestZxid);
        using HttpResponseMessage answer = await _admin.UploadAsync(
            string.Create(CultureInfo.InvariantCulture, $"/seed?above_zxid={above}&memory_bytes={request.MemoryBytes}"),
            file, _context.Cancellation);
        Seed seed = GridZnodes.Read<Seed>(await answer.Content.ReadAsByteArrayAsync(_context.Cancellation));
        await GridLink.SubmitAsync(_context, request with { Seed = seed with { Replaces = trial.Replaces } });
        (Catalog catalog, GridStatus status) = await GridLink.AwaitAsync(_context, _patience, (now, reports) =>
            NamespaceCommand.Find(now, _name) is var spaces && NamespaceCommand.PendingMove(spaces, reports) is { } move
                ? move
                : NamespaceCreateCommand.Pending(spaces[0], reports));
        new GridText(_context, catalog, status).WriteDetails(catalog.Named(_name));
        _context.Note(
            $"{_name} begins at zxid {Units.Hex(seed.Zxid)}, above all that clients have seen" + (Old is null ? ""
            : $". The silos keep the old data in namespaces/{_name}-{Old.Id:x}-*; delete those when all works"));
    }

    /// <inheritdoc/>
    public void Dispose() => _admin.Dispose();

    private async Task CheckAsync(RestoreKind kind)
    {
        (Catalog catalog, GridStatus status) = await GridLink.ReadAsync(_context);
        Old = catalog.Find(_name);
        if (Old is null && catalog.Named(_name).Length > 0)
        {
            throw NamespaceOption.IsPool(_name);
        }

        if (Old is not null && kind == RestoreKind.Import)
        {
            throw new CliException(
                $"The namespace {_name} exists. An import makes the namespace itself, so that its zxids continue "
                + $"those of the source. Choose another name, or run `coord namespace delete {_name}` first.",
                ExitCode.Conflict);
        }

        if (Old is null && kind == RestoreKind.Recovery)
        {
            throw new CliException(CatalogEditor.Unknown(_name).Message);
        }

        if (Old is not null && kind != RestoreKind.Recovery && !_context.Get(ForceNewGroup))
        {
            RequireLeader(Old, status, await _admin.ReadSiloAsync(_context.Cancellation));
            return;
        }

        _request = new GridRequest(
            GridAction.Restore, _name, _context.Get(_members) ?? Old?.Size ?? 3, _context.Get(_port) ?? Old?.Port,
            _context.Get(_memory) is { } size ? NamespaceCreateCommand.ParseSize(size)
                : Old?.MemoryBytes ?? GridRequest.DefaultMemoryBytes,
            Seed: new Seed(await _admin.ReadSiloAsync(_context.Cancellation), Replaces: Old?.Id));
        _request = await GridLink.ConfirmPortAsync(_context, _request, _context.Get(SharedOptions.Yes));
        await GridLink.SubmitAsync(_context, _request);
    }

    private void RequireLeader(Space space, GridStatus status, int silo)
    {
        if (OptionOfNewGroup(_context.Parsed) is { } stray)
        {
            throw CliException.Usage($"{stray} is for a new namespace, but {_name} exists.");
        }

        int leader = status.LeaderOf(space)?.Silo ?? throw new CliException(
            $"{_name} has no leader. If you can bring back a majority of its members, do that, and nothing is lost. "
            + $"`coord namespace show {_name}` lists them. If they are lost for good, add --force-new-group.");
        if (leader != silo)
        {
            throw new CliException(
                $"Only the leader of {_name} can restore it. That is on silo {leader}, but --admin names silo {silo}.");
        }
    }
}

/// <summary>Where the tree of a <see cref="NamespaceRestore"/> comes from.</summary>
internal enum RestoreKind
{
    /// <summary>A snapshot or a backup. It goes into a namespace that exists, or makes one.</summary>
    Snapshot,

    /// <summary>Another system, whose zxids the namespace must continue. So the namespace must be new.</summary>
    Import,

    /// <summary>A surviving member of the namespace, which has lost its majority.</summary>
    Recovery,
}
