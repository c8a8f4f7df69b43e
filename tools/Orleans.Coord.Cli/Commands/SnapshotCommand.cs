using System.CommandLine;
using System.Text.Json.Nodes;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Cli;

/// <summary><c>coord snapshot</c>.</summary>
internal sealed class SnapshotCommand()
    : CliCommand("snapshot", "Save a silo's state to a file, inspect it, and restore it")
{
    /// <inheritdoc/>
    public override IReadOnlyList<CliCommand> Parts { get; } =
        [new SnapshotSaveCommand(), new SnapshotRestoreCommand(), new SnapshotInspectCommand()];
}

/// <summary><c>coord snapshot save</c>.</summary>
internal sealed class SnapshotSaveCommand()
    : CliCommand("save", "Save the whole state at one zxid, while the ensemble serves")
{
    private readonly Argument<string> _file = new("file")
    {
        Description = "The new file",
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
        [("coord snapshot save monday.snap --admin a:8080 --token-file data/admin-token", "from member a")];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_file, AdminLink.Address, AdminLink.TokenFile];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string file = context.Get(_file)!;
        if (File.Exists(file))
        {
            throw new CliException($"{file} already exists. Choose another name, or delete it.", ExitCode.Conflict);
        }

        using AdminLink admin = AdminLink.Open(context);
        using HttpResponseMessage answer = await admin.SendAsync(
            HttpMethod.Post, "/commands/snapshot?streaming=true", null, context.Cancellation);
        string partial = file + ".part";
        long wanted = answer.Content.Headers.ContentLength ?? -1;
        long written;
        try
        {
            await using (FileStream output = PrivateFile.Create(partial))
            {
                await answer.Content.CopyToAsync(output, context.Cancellation);
                DurableFile.Sync(output);
                written = output.Length;
            }

            if (written != wanted)
            {
                throw new CliException($"Received only {written} of {wanted} bytes of the snapshot. Try again.");
            }

            File.Move(partial, file);
            DurableFile.SyncName(file);
        }
        finally
        {
            File.Delete(partial);
        }

        string zxid = answer.Headers.TryGetValues("last_zxid", out IEnumerable<string>? values) ? values.First() : "?";
        if (context.Json)
        {
            context.WriteJson(new JsonObject { ["file"] = file, ["zxid"] = zxid, ["bytes"] = written });
        }
        else
        {
            context.Note($"{file}: {Units.Size(written)}, the state at zxid {zxid}");
        }

        return ExitCode.Ok;
    }
}

/// <summary><c>coord snapshot restore</c>.</summary>
internal sealed class SnapshotRestoreCommand() : CliCommand("restore", "Restore a saved state on all members")
{
    private readonly Argument<string> _file = new("file") { Description = "The snapshot file" };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord snapshot restore monday.snap --admin a:8080 --token-file data/admin-token", "to the leader"),
        ("coord snapshot restore monday.snap --namespace copy --admin a:8080", "makes the namespace, if there is none"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters =>
        [_file, SharedOptions.Yes, .. NamespaceRestore.Options, NamespaceRestore.ForceNewGroup];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string file = context.Get(_file)!;
        if (!File.Exists(file))
        {
            throw CliException.Usage($"There is no file {file}.");
        }

        if (context.Link.Settings.Namespace is not null)
        {
            using NamespaceRestore restore = await NamespaceRestore.PrepareAsync(context);
            restore.Confirm(file);
            await restore.RunAsync(file);
            return ExitCode.Ok;
        }

        if (NamespaceRestore.OptionOfNewGroup(context.Parsed) is { } stray)
        {
            throw CliException.Usage($"{stray} is for a namespace. Add --namespace NAME, or remove it.");
        }

        using AdminLink admin = AdminLink.Open(context);
        context.ConfirmUnlessYes($"Replace the whole tree with {file}? Everything written since then is lost.");
        (await admin.UploadAsync("/commands/restore", file, context.Cancellation)).Dispose();
        context.Note($"{file} is restored on all members");
        return ExitCode.Ok;
    }
}
