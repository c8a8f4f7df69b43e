using System.CommandLine;
using System.Globalization;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Cli;

/// <summary><c>coord namespace</c>.</summary>
internal sealed class NamespaceCommand()
    : CliCommand("namespace", "Make and move namespaces: further trees, each with a consensus group of its own")
{
    /// <inheritdoc/>
    public override IReadOnlyList<CliCommand> Parts { get; } =
    [
        new NamespaceCreateCommand(), new NamespaceListCommand(), new NamespaceShowCommand(),
        new NamespaceMoveCommand(), new NamespaceRebalanceCommand(), new NamespaceRateCommand(),
        new NamespacePortCommand(), new NamespaceDeleteCommand(),
    ];

    /// <summary>The argument with a namespace's name.</summary>
    internal static Argument<string> NameArgument() => new("name") { Description = "The namespace, or the pool" };

    /// <summary>The namespace of a name, or the stripes of a pool.</summary>
    /// <exception cref="CliException">There is none.</exception>
    internal static Space[] Find(Catalog catalog, string name) => catalog.Named(name) is { Length: > 0 } spaces
        ? spaces
        : throw new CliException(CatalogEditor.Unknown(name).Message);

    /// <summary>The first move that has not ended, in words; null if there is none.</summary>
    internal static string? PendingMove(IEnumerable<Space> spaces, GridStatus status) => (
        from space in spaces
        from member in space.Members
        where member.Role != MemberRole.Voter
        select status.Find(space, member) is { State: MemberCondition.Failed } failed
            && member.Role == MemberRole.Joining
            ? throw new CliException(
                $"The new member of {space.Name} on silo {member.Silo} has failed: {failed.Fault} The old one stays. "
                + "`coord namespace move` can choose another silo.")
            : $"a member of {space.Name} is still {(member.Role == MemberRole.Joining ? "joining on" : "leaving")} "
                + $"silo {member.Silo}").FirstOrDefault();
}

/// <summary><c>coord namespace create</c>.</summary>
internal sealed class NamespaceCreateCommand() : CliCommand("create", "Make a namespace, and wait until it serves")
{
    private readonly Argument<string> _name = new("name") { Description = "Of the characters a-z, 0-9, - and _" };
    private readonly Option<int?> _members = new("--members")
    {
        Description = "How many silos have its data: 1, 3, 5 or 7 (default 3)", HelpName = "N",
    };

    private readonly Option<int?> _port = GridLink.PortOption(
        "Where ZooKeeper clients connect, on every silo, or none (default a new one from 2200 on)");

    private readonly Option<bool> _yes = new("--yes", "-y")
    {
        Description = "Do not ask if --port is that of a deleted namespace",
    };

    private readonly Option<string?> _memory = new("--memory")
    {
        Description = "The memory of each member, such as 512M or 2G (default 384M, least 4M)", HelpName = "SIZE",
    };

    private readonly Option<int?> _rate = new("--rate")
    {
        Description = "The most requests that each member serves in a second (default no limit)", HelpName = "N",
    };

    private readonly Option<int?> _stripes = new("--stripes")
    {
        Description = "Make a pool of so many namespaces, to spread locks; the number can never change", HelpName = "N",
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord namespace create kafka --port 2281 --memory 2G", "clients connect to port 2281 of any silo"),
        ("coord namespace create acme --port none", "for .NET, grains and `coord`, which name it on the usual port"),
        ("coord namespace create locks --stripes 4", "a pool: locks.0 to locks.3"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters =>
        [_name, _members, _port, _memory, _rate, _stripes, GridLink.Wait, _yes];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        (string name, TimeSpan wait) = (context.Get(_name)!, GridLink.WaitOf(context));
        var request = new GridRequest(
            GridAction.Create, name, context.Get(_members) ?? 3, context.Get(_port),
            context.Get(_memory) is { } size ? ParseSize(size) : GridRequest.DefaultMemoryBytes,
            context.Get(_stripes), Rate: context.Get(_rate) ?? 0);
        return await SubmitAsync(context, request, wait, context.Get(_yes));
    }

    /// <summary>Submits a request that may choose a port, and waits until clients can connect.</summary>
    internal static async Task<int> SubmitAsync(CommandContext context, GridRequest request, TimeSpan wait, bool isYes)
    {
        string name = request.Name;
        await GridLink.SubmitAsync(context, await GridLink.ConfirmPortAsync(context, request, isYes));
        (Catalog catalog, GridStatus status) = await GridLink.AwaitAsync(context, wait, (now, reports) =>
            NamespaceCommand.Find(now, name).Select(one => Pending(one, reports)).OfType<string>().FirstOrDefault());
        new GridText(context, catalog, status).WriteDetails(catalog.Named(name));
        return ExitCode.Ok;
    }

    /// <summary>Reads bytes, or a number with K, M, G or T. Each is 1024 of the one before.</summary>
    internal static long ParseSize(string text)
    {
        string bare = text.Trim().ToUpperInvariant().TrimEnd('B').TrimEnd('I');
        int power = bare.Length == 0 ? 0 : "KMGT".IndexOf(bare[^1], StringComparison.Ordinal) + 1;
        return double.TryParse(
            power == 0 ? bare : bare[..^1].TrimEnd(), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture,
            out double number) && Math.ScaleB(number, 10 * power) is <= 1L << 44 and var bytes
            ? (long)bytes
            : throw CliException.Usage($"--memory {text} is not a valid size. Write for instance 512M or 2G.");
    }

    /// <summary>Why a new namespace is not ready for its clients; null if it is.</summary>
    internal static string? Pending(Space space, GridStatus status) =>
        status.StateOf(space) != NamespaceState.Healthy ? $"not all members of {space.Name} serve yet"
        : space.Port == Space.NoPort ? null
        : Array.Find(status.Silos, silo => silo.OpensPorts && !silo.OpenPorts.Contains(space.Port))
            is { } closed
            ? $"silo {closed.Id} does not listen for {space.Name} yet"
        : null;
}

/// <summary><c>coord namespace list</c>.</summary>
internal sealed class NamespaceListCommand() : CliCommand("list", "Show all namespaces, and what each silo carries")
{
    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
        [("coord namespace list", "+4 is a member that joins on silo 4, -2 one that leaves silo 2")];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        (Catalog catalog, GridStatus status) = await GridLink.ReadJudgedAsync(context);
        new GridText(context, catalog, status).WriteOverview();
        return ExitCode.Ok;
    }
}

/// <summary><c>coord namespace show</c>.</summary>
internal sealed class NamespaceShowCommand() : CliCommand("show", "Show the ports and the members of a namespace")
{
    private readonly Argument<string> _name = NamespaceCommand.NameArgument();

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
        [("coord namespace show kafka", "also why a member does not run")];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_name];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        (Catalog catalog, GridStatus status) = await GridLink.ReadJudgedAsync(context);
        new GridText(context, catalog, status).WriteDetails(NamespaceCommand.Find(catalog, context.Get(_name)!));
        return ExitCode.Ok;
    }
}

/// <summary><c>coord namespace move</c>.</summary>
internal sealed class NamespaceMoveCommand()
    : CliCommand("move", "Move one member to another silo; clients keep their sessions")
{
    private readonly Argument<string> _name = new("name") { Description = "The namespace" };
    private readonly Argument<int> _from = new("from") { Description = "The silo that has the member" };
    private readonly Argument<int?> _to = new("to")
    {
        Description = "The silo that gets it (default the best one)", Arity = ArgumentArity.ZeroOrOne,
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
        [("coord namespace move kafka 2 5", "from silo 2 to silo 5")];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_name, _from, _to, GridLink.Wait];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        (string name, int from) = (context.Get(_name)!, context.Get(_from));
        TimeSpan wait = GridLink.WaitOf(context);
        await GridLink.SubmitAsync(context, new GridRequest(GridAction.Move, name, Silo: from, To: context.Get(_to)));
        (Catalog catalog, GridStatus status) = await GridLink.AwaitAsync(
            context, wait, (now, reports) => NamespaceCommand.PendingMove(NamespaceCommand.Find(now, name), reports));
        Space[] moved = catalog.Named(name);
        new GridText(context, catalog, status).WriteDetails(moved);
        return moved[0].Members.Any(member => member.Silo == from) && context.Get(_to) != from
            ? throw new CliException($"{name} still has a member on silo {from}, because the other silo was lost.")
            : ExitCode.Ok;
    }
}

/// <summary><c>coord namespace rebalance</c>.</summary>
internal sealed class NamespaceRebalanceCommand()
    : CliCommand("rebalance", "Move members, one at a time, until all silos have about as many")
{
    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
        [("coord namespace rebalance", "after you have added silos")];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [GridLink.Wait];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        TimeSpan wait = GridLink.WaitOf(context);
        await GridLink.SubmitAsync(context, new GridRequest(GridAction.Rebalance));
        (Catalog catalog, GridStatus status) = await GridLink.AwaitAsync(context, wait, static (now, reports) =>
            now.IsRebalancing ? NamespaceCommand.PendingMove(now.Namespaces, reports) ?? "more may move" : null);
        new GridText(context, catalog, status).WriteOverview();
        return ExitCode.Ok;
    }
}

/// <summary><c>coord namespace rate</c>.</summary>
internal sealed class NamespaceRateCommand()
    : CliCommand("rate", "Limit a namespace's requests in a second; further ones wait")
{
    private readonly Argument<string> _name = NamespaceCommand.NameArgument();
    private readonly Argument<int> _rate = new("requests") { Description = "For each member; 0 means no limit" };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
        [("coord namespace rate kafka 5000", "so that it cannot slow the other namespaces down")];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_name, _rate];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string name = context.Get(_name)!;
        await GridLink.SubmitAsync(context, new GridRequest(GridAction.Rate, name, Rate: context.Get(_rate)));
        (Catalog catalog, GridStatus status) = await GridLink.ReadJudgedAsync(context);
        new GridText(context, catalog, status).WriteDetails(NamespaceCommand.Find(catalog, name));
        return ExitCode.Ok;
    }
}

/// <summary><c>coord namespace port</c>.</summary>
internal sealed class NamespacePortCommand()
    : CliCommand("port", "Give a namespace that has none a port, for ZooKeeper clients; it never changes")
{
    private readonly Argument<string> _name = NamespaceCommand.NameArgument();
    private readonly Option<bool> _yes = new("--yes", "-y") { Description = "Do not ask about a port that was used" };
    private readonly Argument<int?> _port = new("port")
    {
        Description = "On every silo (default a new one from 2200 on)", Arity = ArgumentArity.ZeroOrOne,
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
        [("coord namespace port acme 2281", "its sessions go on")];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_name, _port, GridLink.Wait, _yes];

    /// <inheritdoc/>
    public override Task<int> RunAsync(CommandContext context) => NamespaceCreateCommand.SubmitAsync(
        context, new GridRequest(GridAction.Port, context.Get(_name)!, Port: context.Get(_port)),
        GridLink.WaitOf(context), context.Get(_yes));
}

/// <summary><c>coord namespace delete</c>.</summary>
internal sealed class NamespaceDeleteCommand()
    : CliCommand("delete", "Delete a namespace or a pool, with all its znodes; asks first")
{
    private readonly Argument<string> _name = NamespaceCommand.NameArgument();

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
        [("coord namespace delete kafka", "every silo deletes its data")];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_name, SharedOptions.Yes];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string name = context.Get(_name)!;
        Space[] spaces = NamespaceCommand.Find((await GridLink.ReadAsync(context)).Catalog, name);
        context.ConfirmUnlessYes($"Delete {name} with all its znodes and sessions? This cannot be undone.");
        await GridLink.SubmitAsync(context, new GridRequest(GridAction.Delete, name));
        // The next command may want the same port.
        await GridLink.AwaitAsync(context, GridLink.WaitOf(context), (catalog, status) => Array.Find(
            status.Silos, silo => spaces.Any(space => silo.OpenPorts.Contains(space.Port)
                && catalog.Namespaces.All(other => other.Port != space.Port))) is { } late
            ? $"silo {late.Id} still listens for {name}"
            : null);
        context.Note($"{name} is deleted");
        return ExitCode.Ok;
    }
}

/// <summary><c>coord drain</c>.</summary>
internal sealed class DrainCommand()
    : CliCommand("drain", "Move all members of namespaces off a silo, and keep new ones away")
{
    private readonly Argument<int> _silo = new("silo") { Description = "The silo's id" };
    private readonly Option<bool> _undo = new("--undo") { Description = "Let the silo have members again" };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
        [("coord drain 4", "before long maintenance; `coord member remove` drains by itself")];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_silo, _undo, GridLink.Wait];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        (int silo, bool undo) = (context.Get(_silo), context.Get(_undo));
        TimeSpan wait = GridLink.WaitOf(context);
        await GridLink.SubmitAsync(context, new GridRequest(undo ? GridAction.Undrain : GridAction.Drain, Silo: silo));
        (Catalog catalog, GridStatus status) =
            undo ? await GridLink.ReadJudgedAsync(context) : await SiloExit.AwaitDrainedAsync(context, silo, wait);
        new GridText(context, catalog, status).WriteOverview();
        return ExitCode.Ok;
    }
}
