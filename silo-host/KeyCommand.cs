using System.CommandLine;

namespace Orleans.Coord.SiloHost;

/// <summary>
/// <c>./coord key new FILE</c>: creates the key with which the members of an ensemble authenticate each other.
/// </summary>
internal static class KeyCommand
{
    private static readonly Argument<string> _file = new("FILE")
    {
        Description = "A new file that only its owner can read",
    };

    /// <summary>The command.</summary>
    public static Command Create()
    {
        var make = new Command("new", "Create a key for an ensemble; all members need the same one") { _file };
        make.SetAction(parsed => Run(parsed.GetValue(_file)!));
        return new Command("key", "The key that members use to authenticate each other "
            + "(Coord:EnsembleKeyFile)") { make };
    }

    private static int Run(string file)
    {
        try
        {
            OwnKey.Write(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            Console.Error.WriteLine($"coord: the key cannot be written: {e.Message}");
            return 1;
        }

        Console.WriteLine(
            $"coord: {file} contains a new key. Copy it to all members, and start each with --key {file} "
            + "(Coord:EnsembleKeyFile). Keep it secret: anybody who has it can pose as a member.");
        return 0;
    }
}
