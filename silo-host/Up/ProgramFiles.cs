using System.Runtime.Loader;

namespace Orleans.Coord.SiloHost;

/// <summary>The files of the running program.</summary>
internal static class ProgramFiles
{
    /// <summary>
    /// Maps all of the program's libraries into memory. .NET would open each at its first use, perhaps days later. By
    /// then a deployment may have removed the folder, or put another version there.
    /// </summary>
    public static void Hold()
    {
        // A program that is a single file lists none here, and is mapped already.
        string paths = AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES") as string ?? "";
        foreach (string path in paths.Split(Path.PathSeparator))
        {
            if (path.StartsWith(AppContext.BaseDirectory, StringComparison.Ordinal))
            {
                AssemblyLoadContext.Default.LoadFromAssemblyName(new(Path.GetFileNameWithoutExtension(path)));
            }
        }
    }
}
