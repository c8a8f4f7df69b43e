using System.CommandLine;
using System.Diagnostics;

namespace Orleans.Coord.Cli;

/// <summary><c>coord edit</c>.</summary>
internal sealed class EditCommand() : CliCommand("edit", "Edit a znode's data in $VISUAL or $EDITOR")
{
    private static readonly string[] _variables = ["VISUAL", "EDITOR"];

    private readonly Argument<string> _path = PathArgument("path", "The znode");

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord edit /config/db", "in $VISUAL, $EDITOR or vi"),
        ("EDITOR='code --wait' coord edit /config/db", "in another one"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_path];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string path = context.Path(_path);
        ClusterData.WarnIfNamed(context, path);
        ZnodeData node = await context.FindAsync(path, (client, limit) => client.TryGetAsync(path, limit));
        string text = DataText.AsText(node.Data.Span)
            ?? throw new CliException(
                $"{path} contains binary data. Use `coord get --raw` and `coord set PATH -` to copy it to a file and "
                + "back.");
        bool isJson = DataText.AsJson(node.Data) is not null;
        string folder = Directory.CreateTempSubdirectory("coord-edit-").FullName;
        string name = path == "/" ? "root" : Znodes.Name(path);
        string file = Path.Combine(folder, Path.HasExtension(name) ? name : name + (isJson ? ".json" : ".txt"));
        await File.WriteAllTextAsync(file, text, context.Cancellation);
        if (await OpenEditorAsync(file, context.Cancellation) is not 0 and var code)
        {
            throw new CliException($"The editor ended with code {code}. Nothing was changed. Your text is in {file}.");
        }

        // An editor may add a byte order mark, or change the line ends or the encoding. That is not part of the edit.
        byte[] edited = text.AsSpan().ContainsAny('\r', '\uFEFF')
            ? await File.ReadAllBytesAsync(file, context.Cancellation)
            : System.Text.Encoding.UTF8.GetBytes(InputText.ReadAll(file));
        // Editors end the last line. If the data had no line break at the end, it is removed again.
        ReadOnlyMemory<byte> data = !text.EndsWith('\n') && edited is [.., (byte)'\n'] ? edited.AsMemory(..^1) : edited;
        if (data.Span.SequenceEqual(node.Data.Span))
        {
            Directory.Delete(folder, recursive: true);
            context.Note("Nothing was changed.");
            return ExitCode.Ok;
        }

        await WriteAsync(context, path, data, node.Stat, isJson, file);
        Directory.Delete(folder, recursive: true);
        return ExitCode.Ok;
    }

    private static async Task WriteAsync(
        CommandContext context, string path, ReadOnlyMemory<byte> data, Stat read, bool wasJson, string file)
    {
        if (wasJson && DataText.AsJson(data) is null && context.Terminal.InputIsTerminal)
        {
            context.Confirm("The data was valid JSON before, and no longer is. Write it anyway?");
        }

        try
        {
            await new LinkTree(context).ChangeAsync(
                new(ZnodeAction.Set, path, read.Version) { Czxid = read.Czxid, Data = data.ToArray() });
        }
        catch (Exception e) when (Failures.Explain(e) is var (message, code))
        {
            string outcome = code == ExitCode.Unreachable ? "" : " Nothing was written.";
            throw new CliException($"{message}{outcome} Your text is in {file}.", code);
        }

        if (!context.Quiet)
        {
            context.Out.WriteLine($"{path}: version {read.Version + 1}, {Units.Size(data.Length)}");
        }
    }

    private static async Task<int> OpenEditorAsync(string file, CancellationToken cancellation)
    {
        string editor = _variables.Select(Environment.GetEnvironmentVariable)
            .FirstOrDefault(static value => !string.IsNullOrWhiteSpace(value))
            ?? (OperatingSystem.IsWindows() ? "notepad" : "vi");
        // Runs it through a shell, because the variable may contain options.
        ProcessStartInfo start = OperatingSystem.IsWindows()
            ? new("cmd.exe", ["/c", $"{editor} \"{file}\""])
            : new("/bin/sh", ["-c", editor + " \"$1\"", "sh", file]);
        using Process process = Process.Start(start)
            ?? throw new CliException($"The editor '{editor}' could not be started. Set EDITOR to another editor.");
        await process.WaitForExitAsync(cancellation);
        return process.ExitCode;
    }
}
