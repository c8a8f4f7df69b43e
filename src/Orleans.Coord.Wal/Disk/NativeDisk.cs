using System.Runtime.InteropServices;

namespace Orleans.Coord.Wal;

/// <summary>
/// The machine's own file system. On Linux for x64 and arm64 it makes the system calls itself. Elsewhere it uses .NET's
/// file API, with the strongest flush that the system has. The environment variable <c>COORD_PORTABLE_DISK=1</c>
/// chooses that way on Linux too.
/// </summary>
public sealed class NativeDisk : IDisk
{
    private readonly IDisk _disk = IsPortable ? new PortableDisk() : new LinuxDisk();

    /// <summary>Whether this process uses <see cref="PortableDisk"/>.</summary>
    internal static bool IsPortable { get; } = !OperatingSystem.IsLinux()
        || RuntimeInformation.ProcessArchitecture is not (Architecture.X64 or Architecture.Arm64)
        || Environment.GetEnvironmentVariable("COORD_PORTABLE_DISK") == "1";

    /// <inheritdoc/>
    public void CreateDirectory(string path) => _disk.CreateDirectory(path);

    /// <inheritdoc/>
    public IDiskFile Create(string path) => _disk.Create(path);

    /// <inheritdoc/>
    public IDiskFile Open(string path) => _disk.Open(path);

    /// <inheritdoc/>
    public IDiskFile OpenRead(string path) => _disk.OpenRead(path);

    /// <inheritdoc/>
    public IReadOnlyList<string> List(string directory) => _disk.List(directory);

    /// <inheritdoc/>
    public void Rename(string from, string to) => _disk.Rename(from, to);

    /// <inheritdoc/>
    public void Delete(string path) => _disk.Delete(path);

    /// <inheritdoc/>
    public void SyncDirectory(string path) => _disk.SyncDirectory(path);

    /// <inheritdoc/>
    public long FreeBytes(string directory) => _disk.FreeBytes(directory);

    /// <inheritdoc/>
    public IDisposable? TryLock(string path, out string owner) => _disk.TryLock(path, out owner);
}
