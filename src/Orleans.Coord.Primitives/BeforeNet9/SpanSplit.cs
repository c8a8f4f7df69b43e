#if !NET9_0_OR_GREATER
namespace System;

/// <summary>Gives .NET 8 what spans have since .NET 9.</summary>
internal static class SpanSplit
{
    public static List<Range> Split<T>(this ReadOnlySpan<T> text, T separator)
        where T : IEquatable<T>
    {
        var parts = new List<Range>();
        int start = 0;
        for (int length; (length = text[start..].IndexOf(separator)) >= 0; start += length + 1)
        {
            parts.Add(start..(start + length));
        }

        parts.Add(start..text.Length);
        return parts;
    }
}
#endif
