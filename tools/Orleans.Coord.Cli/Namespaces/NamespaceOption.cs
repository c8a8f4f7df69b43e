using System.CommandLine;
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

    /// <summary>The settings with which a command runs; the same object if no namespace changes them.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="settings">Its other options, or the settings of the shell in which it runs.</param>
    /// <param name="cancellation">Ctrl-C.</param>
    /// <exception cref="CliException">There is no such namespace, or the command cannot use one.</exception>
    public static async Task<ConnectionSettings> ApplyAsync(
        ParseResult parsed, ConnectionSettings settings, CancellationToken cancellation)
    {
        string? typed = parsed.GetValue(Option);
        if ((typed ?? settings.Namespace) is not { } name)
        {
            return settings;
        }

        ConnectionSettings cluster = settings.OfCluster();
        string[] command = CommandTable.WordsOf(parsed.CommandResult);
        return command switch
        {
            ["namespace" or "drain", ..] => typed is null ? cluster : throw CliException.Usage(
                $"`coord {string.Join(' ', command)}` is for the whole cluster, or takes a namespace as its argument. "
                + "Remove --namespace."),
            ["member", "add" or "remove" or "replace" or "promote"] => throw CliException.Usage(
                $"The cluster chooses the members of a namespace, and replaces lost ones. `coord namespace move {name} "
                + "FROM TO` moves one to another silo, and `coord drain SILO` moves all that a silo has."),
            // These ask no server.
            ["cert" or "completion", ..] or ["member", "digest"] or ["snapshot", "inspect"] => settings,
            // These ask the catalog and the admin port, so they work while the namespace serves nobody.
            ["snapshot", _] or ["member", "list"] => cluster with { Namespace = name },
            _ => name == settings.Namespace ? settings : await LocateAsync(settings, name, cancellation),
        };
    }

    /// <summary>The same settings, with sessions and words that go to a namespace.</summary>
    /// <exception cref="CliException">There is no such namespace.</exception>
    public static async Task<ConnectionSettings> LocateAsync(
        ConnectionSettings settings, string name, CancellationToken cancellation)
    {
        ConnectionSettings located = settings with { Namespace = name, IsInNamespace = true };
        // The silos come first, because the catalog may be out of reach while the default tree has no quorum.
        await foreach (Task<string?> answer in Task.WhenEach(
            located.Servers.Select(server => FourLetterWords.AskAsync(located, server, "ruok", cancellation))))
        {
            if (answer.IsCompletedSuccessfully)
            {
                return located;
            }

            if (answer.Exception?.InnerException is UnansweredException)
            {
                break;
            }
        }

        await using var link = new Link(settings.OfCluster());
        NamespaceDirectory directory = await link.AskAsync(NamespaceDirectory.ReadAsync, cancellation);
        return directory.Find(name) is not null ? located
            : directory.StripesOf(name).Length > 0 ? throw IsPool(name)
            : throw new CliException(CatalogEditor.Unknown(name).Message);
    }

    /// <summary>The refusal of a pool's name where one tree is needed.</summary>
    public static CliException IsPool(string name) =>
        new($"{name} is a pool. Name one of its stripes, such as {name}.0.");
}
