using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Orleans.Coord.Simulation;

/// <summary>What the command line asks for.</summary>
internal sealed record Options
{
    private const string Usage = """
        usage: ./coord sim [--seeds N] [--from S] [--threads T] [--bug NAME] [--hunt] [--hostile] [--grid]
                           [--store] [--keep-going] [--lines L] [--hashes]

          --seeds N     number of seeds (default 500); with --hunt, the most seeds for each bug (default 1200)
          --from S      the first seed (default 1)
          --threads T   seeds that run at the same time (default one for each processor)
          --bug NAME    plant a bug, and show which seeds find it
          --hunt        find the first seed for each bug that can be planted
          --hostile     add hostile clients, and lower the limits on what one entry may do
          --grid        run 2 to 4 namespaces on 4 to 6 silos, placed and healed by the planner
          --store       run silos that take turns as the owner of a log in grain storage
          --keep-going  continue after a failure, and print one line for each
          --lines L     number of the newest events to show after a failure; above 80, each seed runs only once
          --hashes      print a hash of each seed's events; two builds that behave the same print the same hashes
        """;

    public long Seeds { get; init; } = 500;

    public ulong From { get; init; } = 1;

    public int Threads { get; init; } = Environment.ProcessorCount;

    public PlantedBug Bug { get; init; }

    public int Lines { get; init; } = SimWorld.DefaultTraceLines;

    public bool Hashes { get; init; }

    public bool Hunt { get; init; }

    public bool Hostile { get; init; }

    public bool Grid { get; init; }

    public bool Store { get; init; }

    public bool KeepGoing { get; init; }

    public static int Refuse(string? complaint)
    {
        if (complaint is null)
        {
            Console.WriteLine(Usage);
            return 0;
        }

        Console.Error.WriteLine($"coord sim: {complaint}");
        Console.Error.WriteLine(Usage);
        return 2;
    }

    public static bool TryParse(string[] args, [NotNullWhen(true)] out Options? options, out string? complaint)
    {
        options = null;
        complaint = null;
        var read = new Options();
        bool seedsNamed = false;
        for (int i = 0; i < args.Length; i++)
        {
            string value = i + 1 < args.Length ? args[i + 1] : "";
            switch (args[i])
            {
                case "--hunt":
                    read = read with { Hunt = true, Seeds = seedsNamed ? read.Seeds : 1200 };
                    continue;
                case "--hashes":
                    read = read with { Hashes = true };
                    continue;
                case "--hostile":
                    read = read with { Hostile = true };
                    continue;
                case "--grid":
                    read = read with { Grid = true };
                    continue;
                case "--store":
                    read = read with { Store = true };
                    continue;
                case "--keep-going":
                    read = read with { KeepGoing = true };
                    continue;
                case "--seeds" when long.TryParse(value, CultureInfo.InvariantCulture, out long n) && n > 0:
                    read = read with { Seeds = n };
                    seedsNamed = true;
                    break;
                case "--from" when ulong.TryParse(value, CultureInfo.InvariantCulture, out ulong s):
                    read = read with { From = s };
                    break;
                case "--threads" when byte.TryParse(value, CultureInfo.InvariantCulture, out byte t) && t > 0:
                    read = read with { Threads = t };
                    break;
                case "--lines" when int.TryParse(value, CultureInfo.InvariantCulture, out int l) && l > 0:
                    read = read with { Lines = l };
                    break;
                case "--bug" when Enum.TryParse(value, ignoreCase: true, out PlantedBug bug):
                    read = read with { Bug = bug };
                    break;
                case "--help" or "-h" or "help":
                    return false;
                default:
                    complaint = $"'{args[i]}{(value.Length > 0 ? " " + value : "")}' is not understood";
                    return false;
            }

            i++;
        }

        options = read;
        return true;
    }
}
