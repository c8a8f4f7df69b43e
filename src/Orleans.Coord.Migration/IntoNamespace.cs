using System.CommandLine;
using Orleans.Coord.Tree;
using Command = System.CommandLine.Command;

namespace Orleans.Coord.Migration;

/// <summary>Lets a command that makes a silo's data bring them into a namespace of a running cluster instead.</summary>
internal static class IntoNamespace
{
    /// <summary>Adds the options that name the cluster and describe the namespace, but those for logins.</summary>
    public static void AddOptions(Command command)
    {
        Option[] options =
        [
            NamespaceOption.Option, GlobalOptions.Servers, GlobalOptions.Key, GlobalOptions.Tls, GlobalOptions.Ca,
            GlobalOptions.Certificate, GlobalOptions.Timeout, .. NamespaceRestore.Options,
        ];
        Array.ForEach(options, command.Options.Add);
    }

    /// <summary>The namespace that the command line names; null for none.</summary>
    /// <exception cref="StartupException">It names a cluster, but no namespace.</exception>
    public static string? NameOf(ParseResult parsed) => parsed.GetValue(NamespaceOption.Option)
        ?? (NamespaceRestore.Options.Append(GlobalOptions.Servers).FirstOrDefault(
            option => parsed.GetResult(option) is { Implicit: false }) is { } stray
            ? throw new StartupException($"{stray.Name} is for a namespace. Add --namespace NAME, or remove it.")
            : null);

    /// <summary>Runs some work with a session of the cluster's default tree.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="auth">Credentials for the cluster; null for those of --auth or COORD_AUTH.</param>
    /// <param name="work">The work.</param>
    /// <param name="cancelled">Ctrl-C.</param>
    /// <exception cref="StartupException">It has failed.</exception>
    public static async Task RunAsync(
        ParseResult parsed, string[]? auth, Func<CommandContext, Task> work, CancellationToken cancelled)
    {
        try
        {
            var settings = ConnectionSettings.From(parsed, name =>
                auth is not null && name == "COORD_AUTH" ? null : Environment.GetEnvironmentVariable(name));
            await using var link = new Link(settings with
            {
                Namespace = NameOf(parsed),
                Auth = [.. settings.Auth, .. (auth ?? []).Select(ConnectionSettings.ParseAuth)],
            });
            await work(new CommandContext(parsed, link, Terminal.OfProcess(), "/", inShell: false, cancelled));
        }
        catch (Exception e) when (Failures.Explain(e) is { } explained)
        {
            throw new StartupException(explained.Message, e);
        }
    }

    /// <summary>Sends a tree, by way of a snapshot in a temporary folder that only this user can read.</summary>
    /// <param name="restore">Where it goes.</param>
    /// <param name="machine">The tree.</param>
    /// <param name="aboveZxid">The highest zxid that clients may have seen.</param>
    /// <param name="isDear">Whether to keep the snapshot after a failure, because making it again may not work.</param>
    public static async Task SendAsync(
        NamespaceRestore restore, CoordStateMachine machine, long aboveZxid, bool isDear = false)
    {
        DirectoryInfo folder = Directory.CreateTempSubdirectory("coord-restore-");
        bool isKept = false;
        try
        {
            ImportTarget.Write(folder.FullName, [new ReplicaId(1)], machine);
            string file = folder.GetFiles("snapshot-*").Single().FullName;
            isKept = isDear;
            try
            {
                await restore.RunAsync(file, aboveZxid);
                isKept = false;
            }
            finally
            {
                if (isKept)
                {
                    await Console.Error.WriteLineAsync(
                        $"coord: the tree is kept in {file}, for `coord snapshot restore FILE --namespace NAME`");
                }
            }
        }
        catch (Replication.StorageException e)
        {
            throw new StartupException($"{e.Message} TMPDIR can name another place for the temporary copy.", e);
        }
        finally
        {
            if (!isKept)
            {
                folder.Delete(recursive: true);
            }
        }
    }
}
