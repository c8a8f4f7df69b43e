namespace Orleans.Coord.Testing;

/// <summary>
/// Inputs for fuzzing that are kept. Each line of Corpus/*.txt is a kind and bytes in base 64, taken from a healthy run
/// or from a failure that was mended. With COORD_UPDATE_CORPUS=1 the lines from healthy runs are written anew. Those of
/// failures stand in a file of their own, and stay.
/// </summary>
public static class Corpus
{
    /// <summary>All inputs of this test project.</summary>
    public static IEnumerable<(string Kind, byte[] Bytes)> All => Directory
        .EnumerateFiles(Path.Combine(AppContext.BaseDirectory, "Corpus"), "*.txt").Order()
        .SelectMany(File.ReadLines)
        .Select(static line => line.Split(' '))
        .Select(static parts => (parts[0], Convert.FromBase64String(parts[1])));

    /// <summary>The inputs of one kind.</summary>
    public static byte[][] Of(string kind) => [.. All.Where(one => one.Kind == kind).Select(static one => one.Bytes)];

    /// <summary>Replaces the inputs from healthy runs, if the environment asks for that.</summary>
    public static void Update(IEnumerable<(string Kind, byte[] Bytes)> healthy)
    {
        if (Environment.GetEnvironmentVariable("COORD_UPDATE_CORPUS") != "1")
        {
            return;
        }

        DirectoryInfo project = new(AppContext.BaseDirectory);
        while (project.GetFiles("*.csproj").Length == 0)
        {
            project = project.Parent!;
        }

        File.WriteAllLines(
            Path.Combine(project.FullName, "Corpus", "healthy.txt"),
            healthy.Select(static one => $"{one.Kind} {Convert.ToBase64String(one.Bytes)}"));
    }

    /// <summary>A copy with a few wrong bytes. Some copies are cut, too.</summary>
    public static byte[] Damage(SplitMix64 random, byte[] bytes)
    {
        byte[] copy = (byte[])bytes.Clone();
        Damage(random, copy.AsSpan());
        return random.Below(8) == 0 ? copy[..random.Below(copy.Length)] : copy;
    }

    /// <summary>Changes a few of the bytes.</summary>
    public static void Damage(SplitMix64 random, Span<byte> bytes)
    {
        for (int hits = 1 + random.Below(3); hits > 0 && bytes.Length > 0; hits--)
        {
            // Small numbers, as most lengths and kinds are; a single bit; or anything.
            int at = random.Below(bytes.Length);
            bytes[at] = random.Below(3) switch
            {
                0 => (byte)random.Below(4),
                1 => (byte)(bytes[at] ^ (1 << random.Below(8))),
                _ => (byte)random.Next(),
            };
        }
    }
}
