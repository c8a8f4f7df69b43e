using System.ComponentModel;

namespace Orleans.Coord;

/// <summary>
/// Fits limits to a silo's memory. Below <see cref="AmpleBytes"/>, they shrink in proportion. Members may have
/// different amounts of memory, so no such limit may decide what an entry does.
/// </summary>
/// <param name="bytes">The memory for the silo's objects.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class MemoryScale(long bytes)
{
    /// <summary>The memory for the full limits. .NET allows this much in a container of 8 GiB.</summary>
    public const long AmpleBytes = 6L << 30;

    private const int Steps = 1024;

    // Lower limits would refuse what clients do every day.
    private const int LeastSteps = Steps / 32;

    private readonly long _steps = Math.Clamp(bytes / (AmpleBytes / Steps), LeastSteps, Steps);

    /// <summary>Leaves all limits as they are.</summary>
    public static MemoryScale Ample { get; } = new(AmpleBytes);

    /// <summary>The memory for the silo's objects.</summary>
    public long Bytes { get; } = bytes;

    /// <summary>Whether limits are lower than their full values.</summary>
    public bool IsSmall => _steps < Steps;

    /// <summary>The value of a limit for this memory.</summary>
    /// <param name="full">Its value with ample memory. The result is never higher.</param>
    /// <param name="least">It does not shrink below this.</param>
    public long Fit(long full, long least = 0) => Math.Min(full, Math.Max(least, full * _steps / Steps));
}
