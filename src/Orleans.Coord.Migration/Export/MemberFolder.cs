using System.Globalization;
using Orleans.Coord.Runtime.Grid;

namespace Orleans.Coord.Migration.Export;

/// <summary>Finds the data of a namespace's member in its silo's data directory.</summary>
internal static class MemberFolder
{
    /// <summary>The member's data directory.</summary>
    /// <param name="data">The silo's data directory, or that of the member itself.</param>
    /// <param name="name">The namespace.</param>
    /// <param name="id">Its id; null for any namespace that has had the name.</param>
    /// <exception cref="StartupException">There is none, or more than one.</exception>
    public static string Find(string data, string name, long? id = null)
    {
        data = Path.TrimEndingDirectorySeparator(Path.GetFullPath(data));
        string parent = Path.Combine(data, "namespaces");
        string[] found =
        [
            .. from folder in Directory.Exists(parent) ? Directory.GetDirectories(parent) : [data]
               where MemberFolders.OwnerOf(folder) is var (space, member) && space == (id ?? space)
                   && Path.GetFileName(folder)
                   == string.Create(CultureInfo.InvariantCulture, $"{name}-{space:x}-{member}")
               orderby folder
               select folder,
        ];
        return found switch
        {
            [var one] => one,
            [] => throw new StartupException(
                $"{data} has no member of namespace {name}. `coord namespace show {name}` lists the silos that "
                + "have one."),
            _ => throw new StartupException(
                $"{data} has several members of namespace {name}. Name one of them: {string.Join(", ", found)}."),
        };
    }
}
