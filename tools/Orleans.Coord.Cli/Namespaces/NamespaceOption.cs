using System.CommandLine;
using System.CommandLine.Parsing;
using System.Net;
using Orleans.Coord.Replication.Grid;

namespace Orleans.Coord.Cli;

/// <summary><c>--namespace</c>: makes a command use a namespace in place of the default tree.</summary>
internal static class NamespaceOption
{
    /// <summary>The option.</summary>
    public static readonly Option<string?> Option = new("--namespace")
    {
        Description = "Use this namespace of the servers, and not their default tree",
        HelpName = "NAME",
        Recursive = true,
    };

    // These use the admin port or the root group, and so would act on the default tree in silence.
    private static readonly string[] _ofCluster = ["snapshot", "support", "dashboard", "member", "namespace", "drain"];

    /// <summary>The same settings, with the namespace's port on each server if the command line names one.</summary>
    /// <exception cref="CliException">There is no such namespace, or the command cannot use one.</exception>
    public static async Task<ConnectionSettings> ApplyAsync(
        ParseResult parsed, ConnectionSettings settings, CancellationToken cancellation)
    {
        if (parsed.GetValue(Option) is not { } name)
        {
            return settings;
        }

        string command = parsed.RootCommandResult.Children.OfType<CommandResult>().First().Command.Name;
        if (_ofCluster.Contains(command) || parsed.Tokens.Any(static token => token.Value == "--admin"))
        {
            throw CliException.Usage($"This use of `coord {command}` is for the default tree. Remove --namespace.");
        }

        await using var link = new Link(settings with { Root = "" });
        NamespaceDirectory directory = await link.AskAsync(NamespaceDirectory.ReadAsync, cancellation);
        try
        {
            directory.Require(name);
        }
        catch (CoordException)
        {
            throw new CliException(directory.StripesOf(name) is [var first, ..]
                ? $"{name} is a pool. Name one of its stripes, such as {first}."
                : CatalogEditor.Unknown(name).Message);
        }

        return settings with
        {
            Servers =
            [
                .. from server in settings.Servers
                   select server with { Port = directory.Locate(name, new DnsEndPoint(server.Host, server.Port)).Port },
            ],
        };
    }
}
