using System.CommandLine;
using System.Text.Json.Nodes;

namespace Orleans.Coord.Cli;

/// <summary><c>coord doctor</c>.</summary>
internal sealed class DoctorCommand()
    : CliCommand("doctor", "Check servers, quorum, clocks, versions and certificates, and say what to do")
{
    private readonly Option<bool> _readOnly = new("--read-only")
    {
        Description = "Create nothing. By default the command creates one ephemeral znode, and deletes it",
    };

    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
    [
        ("coord doctor --servers a:2181,b:2181,c:2181", "each finding says what to do"),
        ("coord doctor --read-only", "creates nothing"),
    ];

    /// <inheritdoc/>
    public override IReadOnlyList<Symbol> Parameters => [_readOnly];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        var examination = new Examination(context.Link.Settings, !context.Get(_readOnly), context.Cancellation);
        List<Finding> findings = await examination.RunAsync();
        if (context.Json)
        {
            context.WriteJson(new JsonObject { ["findings"] = findings.ToJson(StatusScreen.ToJson) });
        }
        else
        {
            foreach (Finding finding in findings.Where(f => !context.Quiet || f.Severity != Severity.Good))
            {
                finding.Write(context.Out, context.Paint);
            }
        }

        return examination.Reached == 0 ? ExitCode.Unreachable
            : findings.Exists(static finding => finding.Severity == Severity.Bad) ? ExitCode.Failed
            : ExitCode.Ok;
    }
}
