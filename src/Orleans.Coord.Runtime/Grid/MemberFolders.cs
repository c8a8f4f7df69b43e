using System.Globalization;

namespace Orleans.Coord.Runtime.Grid;

/// <summary>The data directories of a silo's members of namespaces.</summary>
internal static class MemberFolders
{
    /// <summary>The folder that has the data directories of a silo's members.</summary>
    public static string ParentFolder(CoordSettings silo) =>
        Path.Combine(Path.GetFullPath(silo.DataDirectory), "namespaces");

    /// <summary>Whose data directory a folder is; null if its name is not one of ours.</summary>
    public static (long Space, int Member)? OwnerOf(string folder) =>
        Path.GetFileName(folder).Split('-') is [_, .., var space, var member]
        && long.TryParse(space, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out long spaceId)
        && int.TryParse(member, NumberStyles.None, CultureInfo.InvariantCulture, out int memberId) && memberId > 0
            ? (spaceId, memberId)
            : null;
}
