#if !NET9_0_OR_GREATER
namespace System;

/// <summary>Gives .NET 8 what <see cref="Convert"/> has since .NET 9.</summary>
internal static class LowerHex
{
    extension(Convert)
    {
        public static string ToHexStringLower(ReadOnlySpan<byte> bytes) =>
            Convert.ToHexString(bytes).ToLowerInvariant();
    }
}
#endif
