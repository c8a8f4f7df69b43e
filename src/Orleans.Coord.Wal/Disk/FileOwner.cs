using System.Runtime.InteropServices;

namespace Orleans.Coord.Wal;

/// <summary>A user and a group of Linux. Root's commands must leave a data directory usable for its silo.</summary>
internal readonly record struct FileOwner(uint User, uint Group)
{
    /// <summary>The owner of a file, if this process is root's on Linux; null otherwise.</summary>
    public static FileOwner? IfRoot(string file)
    {
        const int Words = 64;
        const int UserWord = 5;
        Span<uint> words = stackalloc uint[Words];
        return OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess
            && Libc.Status(Libc.CurrentDirectory, file, 0, Libc.UserAndGroup, ref words[0]) == 0
                ? new(words[UserWord], words[UserWord + 1])
                : null;
    }

    /// <summary>Gives the log, the snapshots and the manifest of a data directory to this owner.</summary>
    /// <exception cref="IOException">The system refuses it.</exception>
    public void Take(string directory)
    {
        foreach (string file in Directory.GetFiles(directory))
        {
            string name = Path.GetFileName(file);
            bool isData = name == FileNames.Manifest || name.EndsWith(FileNames.Temporary, StringComparison.Ordinal)
                || FileNames.IsSegment(name, out _) || FileNames.IsSnapshot(name, out _, out _);
            if (isData && Libc.SetOwner(file, User, Group) != 0)
            {
                throw new IOException($"Cannot give {file} to user {User}: {Marshal.GetLastPInvokeErrorMessage()}");
            }
        }
    }
}
