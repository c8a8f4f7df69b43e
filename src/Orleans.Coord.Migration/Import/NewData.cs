using System.CommandLine;
using Orleans.Coord.Tree;

namespace Orleans.Coord.Migration.Import;

/// <summary>The data of a new group, and the options that say where a command writes it.</summary>
/// <param name="Folders">One full path for each member; empty if the command only reads.</param>
/// <param name="Members">The voters of the new group.</param>
internal sealed record NewData(string[] Folders, ReplicaId[] Members)
{
    /// <summary>Where to write.</summary>
    public static readonly Option<string[]> Data = new("--data")
    {
        HelpName = "FOLDER",
        Description = "The new data directory; for an ensemble, one for each member",
    };

    /// <summary>The members that start from it.</summary>
    public static readonly Option<string> Voters = new("--voters")
    {
        HelpName = "ID,ID,...",
        Description = "The ids of the members that will start with this data, 1,2,3 (default 1)",
        DefaultValueFactory = _ => "1",
    };

    /// <summary>Reads the options, and checks that the folders are free.</summary>
    /// <param name="parsed">The command line.</param>
    /// <param name="isCheck">Whether the command only reads.</param>
    /// <exception cref="StartupException">An option is missing or not valid, or a folder is in use.</exception>
    public static NewData Of(ParseResult parsed, bool isCheck)
    {
        string[] folders = isCheck ? [] : [.. (parsed.GetValue(Data) ?? []).Select(TargetFolder.ForSilo)];
        if (folders.Length == 0 && !isCheck)
        {
            throw new StartupException("Pass the new data directory with --data FOLDER, or --check to only read.");
        }

        ReplicaId[] voters = Parse(parsed.GetValue(Voters)!);
        if (folders.Length > voters.Length)
        {
            throw new StartupException(
                $"There are {folders.Length} folders, but the only voters are {string.Join(',', voters)}. Name all "
                + "members with --voters, for instance --voters 1,2,3.");
        }

        return folders.Distinct().Count() == folders.Length
            ? new NewData(folders, voters)
            : throw new StartupException("--data names the same folder twice. Each member needs its own.");
    }

    /// <summary>
    /// A path for work in progress, on the disk of the first folder. A folder that exists may be a mounted disk, beside
    /// which nothing can be written.
    /// </summary>
    public string Beside(string suffix) =>
        Directory.Exists(Folders[0]) ? Path.Combine(Folders[0], suffix) : Folders[0] + suffix;

    /// <summary>Writes a tree into each folder, and reads it back.</summary>
    /// <param name="machine">The tree.</param>
    /// <param name="written">Receives a line for each folder.</param>
    public void Write(CoordStateMachine machine, Action<string> written)
    {
        foreach (string folder in Folders)
        {
            ImportTarget.Write(TargetFolder.ForSilo(folder), Members, machine);
            written($"wrote {folder}, verified");
        }
    }

    private static ReplicaId[] Parse(string list)
    {
        var voters = new List<ReplicaId>();
        foreach (string part in InputList.Split(list).DefaultIfEmpty(list))
        {
            voters.Add(byte.TryParse(part, out byte id) && id > 0
                ? new ReplicaId(id)
                : throw new StartupException($"--voters {list} must be ids from 1 to 255, separated by commas."));
        }

        return [.. voters.Distinct()];
    }
}
