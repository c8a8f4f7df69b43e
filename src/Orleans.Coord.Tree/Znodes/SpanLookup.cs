#if !NET9_0_OR_GREATER
using System.Diagnostics.CodeAnalysis;

#endif
namespace Orleans.Coord.Tree;

/// <summary>
/// Searches dictionaries of byte strings for spans. The dictionaries must use a <see cref="BytesComparer"/>.
/// </summary>
internal static class SpanLookup
{
#if NET9_0_OR_GREATER
    public static Dictionary<byte[], T>.AlternateLookup<ReadOnlySpan<byte>> BySpan<T>(this Dictionary<byte[], T> map) =>
        map.GetAlternateLookup<ReadOnlySpan<byte>>();
#else
    public static Copying<T> BySpan<T>(this Dictionary<byte[], T> map) => new(map);

    /// <summary>Before .NET 9 a dictionary of arrays takes only an array, so each look-up copies its bytes.</summary>
    public readonly struct Copying<T>(Dictionary<byte[], T> map)
    {
        public bool TryGetValue(ReadOnlySpan<byte> key, [MaybeNullWhen(false)] out T value) =>
            map.TryGetValue(key.ToArray(), out value);
    }
#endif
}
