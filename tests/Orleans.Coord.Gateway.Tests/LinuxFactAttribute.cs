namespace Orleans.Coord.Gateway.Tests;

/// <summary>A test that needs Linux's options for sockets. Other systems skip it.</summary>
public sealed class LinuxFactAttribute : FactAttribute
{
    public LinuxFactAttribute() => Skip = OperatingSystem.IsLinux() ? null : "it needs Linux";
}
