using System.Buffers.Binary;
using System.Text;

namespace Orleans.Coord.Gateway;

/// <summary>
/// ZooKeeper's four-letter words. A client sends one instead of its first frame. Read as a length, the four letters
/// would be enormous, so the two cannot be confused.
/// </summary>
internal static class FourLetterWord
{
    /// <summary>All words that ZooKeeper 3.9 knows, and our own for health.</summary>
    public static readonly IReadOnlyList<string> All = [.. AllReports.ByWord.Keys.Order(StringComparer.Ordinal)];

    /// <summary>Reads a word's argument. Missing bytes count as zeros.</summary>
    public static long ReadArgument(string word, ReadOnlySpan<byte> buffer)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        bytes.Clear();
        buffer[..Math.Min(buffer.Length, ArgumentBytes(word))].CopyTo(bytes);
        return BinaryPrimitives.ReadInt64BigEndian(bytes);
    }

    /// <summary>Bytes that follow the letters: <c>stmk</c> is followed by a mask.</summary>
    public static int ArgumentBytes(string word) => word == "stmk" ? sizeof(long) : 0;

    private static readonly Dictionary<int, string> _byCode = All.ToDictionary(Code);

    /// <summary>The word whose letters, read as a length, are <paramref name="code"/>; null for none.</summary>
    public static string? Find(int code) => _byCode.GetValueOrDefault(code);

    /// <summary>The words that a setting allows.</summary>
    /// <exception cref="ArgumentException">The setting names a word that does not exist.</exception>
    public static HashSet<string> Parse(IReadOnlyList<string> setting)
    {
        var allowed = new HashSet<string>(StringComparer.Ordinal);
        foreach (string item in setting)
        {
            string word = item.Trim();
            if (word == "*")
            {
                allowed.UnionWith(All);
            }
            else if (All.Contains(word))
            {
                allowed.Add(word);
            }
            else
            {
                throw new ArgumentException(
                    $"FourLetterWords: there is no word '{word}'. Use {string.Join(' ', All)}, or * for all.");
            }
        }

        return allowed;
    }

    private static int Code(string word) => BinaryPrimitives.ReadInt32BigEndian(Encoding.ASCII.GetBytes(word));
}
