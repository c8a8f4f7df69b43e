using System.Runtime.CompilerServices;

namespace Orleans.Coord.Gateway.Tests;

/// <summary>A test that needs Linux's options for sockets. Other systems skip it.</summary>
public sealed class LinuxFactAttribute : FactAttribute
{
    public LinuxFactAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line) => Skip = OperatingSystem.IsLinux() ? null : "it needs Linux";
}
