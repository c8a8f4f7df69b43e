using System.Runtime.CompilerServices;
using System.Text;

namespace Orleans.Coord.Recipes;

internal static class Paths
{
    public static string Join(string parent, string name) => parent.Length == 1 ? "/" + name : $"{parent}/{name}";

    public static string NameOf(string path) => path[(path.LastIndexOf('/') + 1)..];

    public static string ParentOf(string path) => path[..Math.Max(1, path.LastIndexOf('/'))];

    /// <summary>Refuses an invalid path where it is given, not when it is first used.</summary>
    /// <exception cref="ArgumentException">It is null, relative, or not valid for another reason.</exception>
    public static string Checked(
        string path, [CallerArgumentExpression(nameof(path))] string? parameter = null)
    {
        ArgumentNullException.ThrowIfNull(path, parameter);
        return ZnodePath.IsValid(Encoding.UTF8.GetBytes(path)) ? path : throw ZnodeName.InvalidPath(path, parameter);
    }

    /// <summary>Refuses text that cannot name one znode.</summary>
    /// <exception cref="ArgumentException">It is null or empty, has a slash, or is not valid for another
    /// reason.</exception>
    public static string CheckedName(
        string name, [CallerArgumentExpression(nameof(name))] string? parameter = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(name, parameter);
        return !name.Contains('/', StringComparison.Ordinal) && ZnodePath.IsValid(Encoding.UTF8.GetBytes("/" + name))
            ? name
            : throw new ArgumentException($"'{name}' is not a valid name. {ZnodeName.FaultOf(name)}", parameter);
    }

    /// <summary>A name that no other call will ever use.</summary>
    public static string Unique() => NewId().ToString("N");

    /// <summary>
    /// A random UUID of version 8, where other libraries have version 4. So tools can tell our holders, which notice
    /// when their znode is deleted, from those that would go on working.
    /// </summary>
    public static Guid NewId()
    {
        const int VersionByte = 7;
        Span<byte> id = stackalloc byte[16];
        _ = Guid.NewGuid().TryWriteBytes(id);
        id[VersionByte] = (byte)(0x80 | (id[VersionByte] & 0x0F));
        return new(id);
    }
}
