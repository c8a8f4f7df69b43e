using System.CommandLine;
using System.Text;
using Orleans.Coord.Tcp;
using Orleans.Coord.Wal;

namespace Orleans.Coord.SiloHost;

/// <summary>
/// <c>./coord key new FILE</c>: creates the key with which the members of an ensemble authenticate each other.
/// </summary>
internal static class KeyCommand
{
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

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

    /// <summary>Writes a new key into a new file that only its owner may read.</summary>
    /// <exception cref="IOException">The file exists already, or cannot be created.</exception>
    /// <exception cref="UnauthorizedAccessException">The folder may not be written.</exception>
    public static void Write(string file)
    {
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = OwnerOnly;
        }

        using var stream = new FileStream(file, options);
        stream.Write(Encoding.ASCII.GetBytes(EnsembleKey.NewText() + "\n"));
        DurableFile.Sync(stream);
        DurableFile.SyncName(file);
    }

    private static int Run(string file)
    {
        try
        {
            Write(file);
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
