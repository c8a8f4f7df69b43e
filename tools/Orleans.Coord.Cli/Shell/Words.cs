using System.Text;

namespace Orleans.Coord.Cli;

/// <summary>Splits a line into words as a POSIX shell does, with quotes and backslashes.</summary>
internal static class Words
{
    /// <summary>The words; null if a quote is not closed.</summary>
    public static List<string>? Split(string line)
    {
        var words = new List<string>();
        var word = new StringBuilder();
        bool inWord = false;
        char quote = '\0';
        for (int i = 0; i < line.Length; i++)
        {
            char c = line[i];
            // In double quotes, a backslash before anything else is text: "C:\temp".
            if (c == '\\' && quote != '\'' && i + 1 < line.Length && (quote == '\0' || "\"\\$`".Contains(line[i + 1])))
            {
                word.Append(line[++i]);
                inWord = true;
            }
            else if (quote != '\0' && c == quote)
            {
                quote = '\0';
            }
            else if (quote != '\0')
            {
                word.Append(c);
            }
            else if (c is '"' or '\'')
            {
                quote = c;
                inWord = true;
            }
            else if (c is ' ' or '\t')
            {
                End();
            }
            else if (c == '#' && !inWord)
            {
                break;
            }
            else
            {
                word.Append(c);
                inWord = true;
            }
        }

        End();
        return quote == '\0' ? words : null;

        void End()
        {
            if (inWord)
            {
                words.Add(word.ToString());
                word.Clear();
                inWord = false;
            }
        }
    }

    /// <summary>Whether a line ends with a backslash that joins it with the next one.</summary>
    public static bool GoesOn(string line) =>
        (line.Length - line.TrimEnd('\\').Length) % 2 == 1 && Split(line) is [.., [.., '\\']];

    /// <summary>The last word of a line that is being typed; empty after a blank.</summary>
    public static string Last(string line) => line[(line.LastIndexOfAny([' ', '\t']) + 1)..];
}
