using System.CommandLine;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli;

/// <summary><c>coord rm</c>.</summary>
internal sealed class RemoveCommand() : CliCommand("rm", "Delete a znode, with -r also everything below it")
{
    private const int Batch = 256;

    private readonly Argument<string> _path = PathArgument("path", "The znode");
    private readonly Option<bool> _recursive = new("--recursive", "-r")
    {
        Description = "Delete everything below it too; asks first",
    };
    private readonly Option<bool> _wholeTree = new("--whole-tree") { Description = "Let --yes apply to / too" };
    private readonly Option<int?> _version = new("--version")
    {
        Description = "Delete only if this is still its version",
        HelpName = "N",
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord rm /jobs/job-7", "one znode without children"),
        ("coord rm -r /old", "counts, asks, deletes"),
        ("coord rm -r /old --yes", "for scripts"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_path, _recursive, SharedOptions.Yes, _wholeTree, _version];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string path = context.Path(_path);
        if (context.Get(_recursive) && context.Get(_version) is not null)
        {
            throw CliException.Usage("--version applies to one znode, so you cannot use it with -r.");
        }

        // In a script, "/$NAME" is the root if the variable is not set.
        if (path == "/" && context.Get(_recursive) && context.Get(SharedOptions.Yes) && !context.Get(_wholeTree))
        {
            throw CliException.Usage("This would delete the whole tree. If you want that, add --whole-tree.");
        }

        ClusterData.WarnIfNamed(context, path);
        long deleted = context.Get(_recursive)
            ? await DeleteTreeAsync(context, path)
            : await DeleteAsync(context, path);
        context.Report(
            new JsonObject { ["path"] = path, ["deleted"] = deleted },
            deleted == 1 && !Stays(context, path) ? $"{path} deleted" : $"{Units.Count(deleted, "znode")} deleted");

        return ExitCode.Ok;
    }

    private async Task<long> DeleteAsync(CommandContext context, string path)
    {
        int version = context.Get(_version) ?? CoordClient.AnyVersion;
        CoordResult result = await context.AskAsync((client, limit) => client.TryDeleteAsync(path, version, limit));
        return result.Succeeded
            ? 1
            : throw new CliException(Failures.Explain(result.Code, path), Failures.CodeOf(result.Code));
    }

    private static async Task<long> DeleteTreeAsync(CommandContext context, string path)
    {
        List<TreeNode> doomed;
        try
        {
            doomed = await ClusterData.ListUnsparedAsync(context, path, "counting znodes");
        }
        catch (CoordException e) when (e.Code == CoordErrorCode.BadArguments)
        {
            return await DeleteUnlistedAsync(context, path);
        }

        doomed.RemoveAll(node => Stays(context, node.Path));
        Confirm(context, path, below: doomed.Count(node => node.Path != path));
        using ProgressLine progress = context.Progress("deleting", doomed.Count);
        long deleted = 0;
        bool isGone = false;
        doomed.Reverse();
        foreach (TreeNode[] some in doomed.Chunk(Batch))
        {
            CoordResult[] results = await Task.WhenAll(some.Select(node => context.AskAsync(
                (client, limit) => client.TryDeleteAsync(node.Path, CoordClient.AnyVersion, limit))));
            deleted += results.Count(static result => result.Succeeded);
            ThrowIfRefused(some, results, deleted);
            progress.Show(deleted);
            isGone = some[^1].Path == path && results[^1].Code != CoordErrorCode.NotEmpty;
        }

        if (isGone)
        {
            // If somebody has created the path again, that tree is theirs.
            return deleted;
        }

        // Deletes what others have created below it meanwhile.
        await SweepAsync(context, path);
        return deleted;
    }

    private static async Task SweepAsync(CommandContext context, string path)
    {
        CoordClient client = await context.Link.OpenAsync(context.Cancellation);
        await client.DeleteRecursiveAsync(
            path, below => ClusterData.IsSpared(context.Link, path, below), context.Cancellation);
    }

    // A znode has so many children that no reply can hold their names. The client library deletes them in portions.
    private static async Task<long> DeleteUnlistedAsync(CommandContext context, string path)
    {
        int below = await context.AskAsync((client, limit) => client.CountDescendantsAsync(path, limit));
        Confirm(context, path, below);
        await SweepAsync(context, path);
        return Stays(context, path)
            ? below - await context.AskAsync((client, limit) => client.CountDescendantsAsync(path, limit))
            : below + 1;
    }

    private static void Confirm(CommandContext context, string path, int below)
    {
        string znodes = Units.Count(below, "znode");
        context.ConfirmUnlessYes(path == "/" ? $"Delete the whole tree, {znodes}?"
            : Stays(context, path) ? $"Delete {znodes} below {path}?"
            : below == 0 ? $"Delete {path}?"
            : $"Delete {path} and {znodes} below it?");
    }

    // Nobody can delete the server's own znodes, but clients can create others below them.
    private static bool Stays(CommandContext context, string path) => path == "/"
        || context.Link.Settings.Root + path
            is TreeReader.Reserved or TreeReader.Reserved + "/quota" or TreeReader.Reserved + "/config";

    private static void ThrowIfRefused(TreeNode[] nodes, CoordResult[] results, long deleted)
    {
        int refused = Array.FindIndex(results, static result => !result.Succeeded
            && result.Code is not (CoordErrorCode.NoNode or CoordErrorCode.NotEmpty));
        if (refused >= 0)
        {
            throw new CliException(
                $"Stopped after {Units.Count(deleted, "znode")}: "
                + Failures.Explain(results[refused].Code, nodes[refused].Path),
                Failures.CodeOf(results[refused].Code));
        }
    }
}
