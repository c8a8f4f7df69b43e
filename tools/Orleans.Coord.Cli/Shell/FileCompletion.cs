using System.CommandLine;
using System.CommandLine.Parsing;

namespace Orleans.Coord.Cli;

/// <summary>Tells where a command line takes the name of a file or a folder, rather than a znode's path.</summary>
internal static class FileCompletion
{
    /// <summary>Whether the word that is being typed at the end of a line is such a name.</summary>
    public static bool IsWanted(Command root, string line, ParserConfiguration parser)
    {
        string word = Words.Last(line);
        if (word.StartsWith('-') && !word.Contains('=', StringComparison.Ordinal))
        {
            return false;
        }

        // The parser tells which option or argument would take a word in this place.
        const string Probe = "\u2400";
        int equals = word.StartsWith('-') ? word.IndexOf('=', StringComparison.Ordinal) + 1 : 0;
        ParseResult parsed = root.Parse(line[..^(word.Length - equals)] + Probe, parser);
        for (SymbolResult? level = parsed.CommandResult; level is CommandResult command; level = level.Parent)
        {
            switch (command.Children.FirstOrDefault(static one => one.Tokens is [.., { Value: Probe }]))
            {
                case OptionResult option:
                    return option.Option.HelpName is { } name && (name.Contains("FILE") || name.Contains("FOLDER"));
                case ArgumentResult argument:
                    return argument.Argument.Name is "file" or "folder";
            }
        }

        return false;
    }
}
