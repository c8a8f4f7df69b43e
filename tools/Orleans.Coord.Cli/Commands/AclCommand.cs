using System.CommandLine;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli;

/// <summary><c>coord acl</c>.</summary>
internal sealed class AclCommand() : CliCommand("acl", "Show and set access control lists")
{
    /// <inheritdoc/>
    public override IReadOnlyList<CliCommand> Parts { get; } = [new AclGetCommand(), new AclSetCommand()];

    /// <summary>Reads the entries of a command line.</summary>
    /// <exception cref="CliException">One cannot be read.</exception>
    public static IReadOnlyList<Acl> Parse(string[] entries)
    {
        try
        {
            return AclText.ParseAll(entries);
        }
        catch (FormatException e)
        {
            throw CliException.Usage(e.Message);
        }
    }
}

/// <summary><c>coord acl get</c>.</summary>
internal sealed class AclGetCommand() : CliCommand("get", "Show an access control list, one entry per line")
{
    private readonly Argument<string> _path = PathArgument("path", "The znode");

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples => [("coord acl get /config", "its entries")];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_path];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string path = context.Path(_path);
        ZnodeAcl acl = await context.AskAsync((client, limit) => client.GetAclAsync(path, limit));
        if (context.Json)
        {
            context.WriteJson(new JsonObject
            {
                ["path"] = path,
                ["aclVersion"] = acl.Stat.Aversion,
                ["acl"] = acl.Entries.Select(AclText.Format).ToJson(),
            });
            return ExitCode.Ok;
        }

        foreach (Acl entry in acl.Entries)
        {
            context.Out.WriteLine(AclText.Show(entry));
        }

        return ExitCode.Ok;
    }
}

/// <summary><c>coord acl set</c>.</summary>
internal sealed class AclSetCommand() : CliCommand("set", "Replace the whole list")
{
    private readonly Argument<string> _path = PathArgument("path", "The znode");
    private readonly Argument<string[]> _entries = new("entries")
    {
        Description = "SCHEME:ID:PERMISSIONS; the permissions are c(reate), d(elete), r(ead), w(rite), a(dmin)",
        Arity = ArgumentArity.OneOrMore,
    };

    private readonly Option<bool> _recursive = new("--recursive", "-r") { Description = "Include everything below it" };
    private readonly Option<int?> _version = new("--version")
    {
        Description = "Set the list only if it still has this version",
        HelpName = "N",
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord acl set /config world:anyone:r auth::cdrwa --auth digest:ann:secret",
            "all can read, ann can do everything"),
        ("coord acl set -r /config world:anyone:cdrwa", "everybody can do everything, in the whole subtree"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_path, _entries, _recursive, _version];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string path = context.Path(_path);
        IReadOnlyList<Acl> acl = AclCommand.Parse(context.Get(_entries) ?? []);
        ClusterData.WarnIfNamed(context, path);
        List<string> paths = context.Get(_recursive)
            ? (await ClusterData.ListUnsparedAsync(context, path, "reading znodes")).ConvertAll(static one => one.Path)
            : [path];
        int version = context.Get(_version) ?? CoordClient.AnyVersion;
        using ProgressLine progress = context.Progress("setting lists", paths.Count);
        int done = 0;
        // Children first, so that a parent's new list cannot shut the caller out half-way.
        foreach (string each in Enumerable.Reverse(paths))
        {
            await context.AskAsync((client, limit) =>
                client.SetAclAsync(each, acl, each == path ? version : CoordClient.AnyVersion, limit));
            progress.Show(++done);
        }

        context.Report(
            new JsonObject { ["path"] = path, ["set"] = done },
            done == 1 ? $"{path}: set" : $"{Units.Count(done, "list")} set");

        return ExitCode.Ok;
    }
}
