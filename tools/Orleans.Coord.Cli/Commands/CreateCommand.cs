using System.CommandLine;

namespace Orleans.Coord.Cli;

/// <summary><c>coord create</c>.</summary>
internal sealed class CreateCommand() : CliCommand("create", "Create a znode")
{
    private readonly Argument<string> _path = PathArgument("path", "The new znode");
    private readonly Argument<string?> _data = new("data")
    {
        Description = "The znode's data; - reads standard input",
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly Option<bool> _parents = new("--parents", "-p") { Description = "Create missing parents too" };
    private readonly Option<bool> _sequential = new("--sequential") { Description = "Append a rising number" };
    private readonly Option<bool> _ephemeral = new("--ephemeral", "-e")
    {
        Description = "Make it ephemeral: it lives until Ctrl-C, or until the shell ends",
    };

    private readonly Option<bool> _container = new("--container")
    {
        Description = "Make it a container: the server deletes it after its last child is gone",
    };

    private readonly Option<string?> _ttl = new("--ttl")
    {
        Description = "Time to live: the server deletes it when nobody has written it for this long: 30s, 10m, 2h",
        HelpName = "TIME",
    };

    private readonly Option<string[]> _acl = new("--acl")
    {
        Description = "An access control entry, SCHEME:ID:PERMISSIONS; can be repeated (default world:anyone:cdrwa)",
        HelpName = "ENTRY",
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord create /config/db 'host=db1' -p", "with its parents"),
        ("coord create /jobs/job- --sequential", "prints the name that the server gave"),
        ("coord create /live/me --ephemeral", "until Ctrl-C"),
        ("coord create /cache/x 1 --ttl 10m", "needs the server's extended types"),
        ("coord create /secret --acl digest:ann:HASH=:r --acl auth::cdrwa", "not for everybody"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters =>
        [_path, _data, _parents, _sequential, _ephemeral, _container, _ttl, _acl];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string path = context.Path(_path);
        if (path == "/")
        {
            throw CliException.Usage("The root always exists. Pass a path below it.");
        }

        TimeSpan? ttl = context.Get(_ttl) is { } time ? GlobalOptions.ParseTime(time, "--ttl") : null;
        CreateMode mode = ModeOf(
            context.Get(_ephemeral), context.Get(_sequential), context.Get(_container), ttl is not null);
        byte[] data = await DataInput.ReadAsync(context, context.Get(_data));
        string[] entries = context.Get(_acl) ?? [];
        IReadOnlyList<Acl>? acl = entries.Length > 0 ? AclCommand.Parse(entries) : null;
        CreatedZnode made;
        try
        {
            made = await context.AskAsync(async (client, limit) =>
            {
                if (context.Get(_parents))
                {
                    await client.EnsurePathAsync(Znodes.Parent(path), cancellationToken: limit);
                }

                return await client.CreateAsync(path, data, mode, acl, ttl, limit);
            });
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.NoNode)
        {
            throw new CliException(
                $"{path} has no parent {Znodes.Parent(path)}. Use -p to create missing parents too.");
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.Unimplemented && ttl is not null)
        {
            throw new CliException(
                "This server does not support a time to live. Enable it with --set Coord:ExtendedTypes=true on a silo, "
                + "or with zookeeper.extendedTypesEnabled=true on a ZooKeeper.");
        }

        context.Out.WriteLine(context.Json ? JsonText.Compose(JsonText.Of(made.Path, made.Stat)) : made.Path);
        context.Out.Flush();
        if (context.Get(_ephemeral) && !context.InShell)
        {
            await HoldAsync(context, made.Path);
        }

        return ExitCode.Ok;
    }

    /// <summary>The create mode for these options.</summary>
    /// <exception cref="CliException">They contradict each other.</exception>
    internal static CreateMode ModeOf(bool ephemeral, bool sequential, bool container, bool ttl) =>
        (ephemeral, sequential, container, ttl) switch
        {
            (false, false, false, false) => CreateMode.Persistent,
            (false, true, false, false) => CreateMode.PersistentSequential,
            (true, false, false, false) => CreateMode.Ephemeral,
            (true, true, false, false) => CreateMode.EphemeralSequential,
            (false, false, true, false) => CreateMode.Container,
            (false, false, false, true) => CreateMode.PersistentWithTtl,
            (false, true, false, true) => CreateMode.PersistentSequentialWithTtl,
            _ => throw CliException.Usage(
                "A znode cannot be of all these kinds. You can combine --sequential with --ephemeral or --ttl, and "
                + "--container with none of them."),
        };

    private static async Task HoldAsync(CommandContext context, string path)
    {
        context.Note($"{path} lives until Ctrl-C");
        CoordClient client = await context.Link.OpenAsync(context.Cancellation);
        await client.WaitForStateAsync(SessionState.Expired, context.Cancellation);
        throw new CliException($"The session was lost, and {path} with it.", ExitCode.Unreachable);
    }
}
