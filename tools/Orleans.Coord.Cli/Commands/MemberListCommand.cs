using System.Globalization;
using System.Text.Json.Nodes;
using Orleans.Coord.Replication.Grid;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Cli;

/// <summary><c>coord member list</c>.</summary>
internal sealed class MemberListCommand() : CliCommand("list", "Show the configured members and their state")
{
    /// <inheritdoc/>
    public override IReadOnlyList<(string Line, string Meaning)> Examples =>
        [("coord member list --servers a:2181,b:2181,c:2181", "works without a quorum")];

    /// <inheritdoc/>
    public override async Task<int> RunAsync(CommandContext context)
    {
        if (context.Link.Settings.Namespace is { } name)
        {
            // Its members have no addresses of their own to ask. Their silos report on them.
            (Catalog catalog, GridStatus status) = await GridLink.ReadAsync(context);
            new GridText(context, catalog, status).WriteDetails(NamespaceCommand.Find(catalog, name));
            return ExitCode.Ok;
        }

        EnsembleConfig config;
        try
        {
            config = await Ensemble.ReadAsync(context);
        }
        catch (CliException e) when (e.Code == ExitCode.Unreachable)
        {
            await WriteWithoutQuorumAsync(context);
            throw new CliException(
                "The newest member list cannot be read. Most likely there is no quorum. Start the members that are "
                + "down. The ensemble then recovers by itself.",
                ExitCode.Unreachable);
        }

        MemberState[] members = await Ensemble.AskAsync(context, config);
        if (context.Json)
        {
            context.WriteJson(
                new JsonObject { ["version"] = Units.Hex(config.Version), ["members"] = members.ToJson(ToJson) });
            return ExitCode.Ok;
        }

        var table = new TextTable("ID", "KIND", "STATE", "ZXID", "PEERS", "CLIENTS");
        foreach (MemberState one in members)
        {
            table.Add(
                one.Member.Id.ToString(CultureInfo.InvariantCulture), one.Kind,
                new(one.State, one.Serves ? context.Paint.Good : context.Paint.Bad), Zxid(one.Zxid), Peers(one),
                one.Member.Clients.Length == 0 ? "-" : one.Member.Clients);
        }

        table.Write(context.Out, context.Paint, !context.Quiet);
        context.Note($"configuration version {Units.Hex(config.Version)}");
        return ExitCode.Ok;
    }

    // Without a quorum, the state that each server reports about itself still helps.
    private static async Task WriteWithoutQuorumAsync(CommandContext context)
    {
        ConnectionSettings settings = context.Link.Settings;
        ServerStatus[] servers = await Task.WhenAll(settings.Servers.Select(
            server => ServerStatus.ReadAsync(settings, server, context.Cancellation)));
        if (context.Json)
        {
            return;
        }

        var table = new TextTable("SERVER", "STATE", "ZXID");
        foreach (ServerStatus one in servers)
        {
            string state = one.Problem is not null ? "unreachable"
                : one.LacksQuorum ? "runs, no quorum"
                : one.Role ?? "unknown";
            table.Add(one.Server.ToString(), new(state, context.Paint.Bad), Zxid(one.Zxid));
        }

        table.Write(context.Out, context.Paint, !context.Quiet);
    }

    private static JsonObject ToJson(MemberState one) => new()
    {
        ["id"] = one.Member.Id,
        ["kind"] = one.Kind,
        ["state"] = one.State,
        ["zxid"] = one.Zxid is { } zxid ? Units.Hex(zxid) : null,
        ["peers"] = Peers(one),
        ["clients"] = one.Member.Clients,
    };

    private static string Zxid(long? zxid) => zxid is { } known ? Units.Hex(known) : "-";

    private static string Peers(MemberState one) => new ServerAddress(one.Member.Host, one.Member.PeerPort).ToString();
}
