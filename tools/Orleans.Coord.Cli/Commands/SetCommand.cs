using System.CommandLine;

namespace Orleans.Coord.Cli;

/// <summary><c>coord set</c>.</summary>
internal sealed class SetCommand() : CliCommand("set", "Write a znode's data")
{
    private readonly Argument<string> _path = PathArgument("path", "The znode");
    private readonly Argument<string> _data = new("data")
    {
        Description = "The znode's new data; - reads standard input",
    };
    private readonly Option<int?> _version = new("--version")
    {
        Description = "Write only if this is still its version",
        HelpName = "N",
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord set /config/db 'host=db1'", "the data"),
        ("coord set /config/db - < db.json", "from a file"),
        ("coord set /config/db new --version 4", "only if nobody has written since version 4"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_path, _data, _version];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        string path = context.Path(_path);
        ClusterData.WarnIfNamed(context, path);
        byte[] data = await DataInput.ReadAsync(context, context.Get(_data));
        int version = context.Get(_version) ?? CoordClient.AnyVersion;
        CoordResult<Stat> written =
            await context.AskAsync((client, limit) => client.TrySetAsync(path, data, version, limit));
        if (!written.Succeeded)
        {
            string advice = written.Code == CoordErrorCode.NoNode ? $" `coord create -p {path}` creates it." : "";
            throw new CliException(
                Failures.Explain(written.Code, path) + advice, Failures.CodeOf(written.Code));
        }

        context.Report(
            JsonText.Of(path, written.Value), $"{path}: version {written.Value.Version}, {Units.Size(data.Length)}");

        return ExitCode.Ok;
    }
}
