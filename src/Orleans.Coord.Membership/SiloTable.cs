using System.Text.Json;

namespace Orleans.Coord.Grains.Clustering;

/// <summary>The table as stored, in JSON. Every change raises the version, except signs of life.</summary>
internal sealed class SiloTable
{
    /// <summary>How many rows of ended silos stay when another silo joins. Orleans keeps 25 in the end.</summary>
    public const int MaxDefunctRows = 100;

    /// <summary>Number of changes; also the table's etag.</summary>
    public int Version { get; set; }

    /// <summary>The silos, dead ones too.</summary>
    public List<SiloRow> Silos { get; init; } = [];

    /// <summary>Reads a table. No bytes give an empty one.</summary>
    /// <exception cref="JsonException">The bytes are not a table.</exception>
    public static SiloTable Parse(ReadOnlySpan<byte> json)
    {
        SiloTable table = json.IsEmpty ? new() : JsonSerializer.Deserialize<SiloTable>(json) ?? new();
        return table.Silos?.TrueForAll(IsValid) == true ? table : throw new JsonException("A silo's row is not valid.");
    }

    /// <summary>Declares silos dead whose processes are gone.</summary>
    /// <param name="isGone">Whether a silo's process is gone. Called for silos that are not dead in the table.</param>
    /// <returns>Whether there was any.</returns>
    public bool DeclareDead(Func<SiloRow, bool> isGone)
    {
        List<SiloRow> gone = [.. Silos.Where(row => row.Status != SiloStatus.Dead && isGone(row))];
        Version += gone.Count > 0 ? 1 : 0;
        foreach (SiloRow row in gone)
        {
            row.Status = SiloStatus.Dead;
            row.Changed = Version;
            // Orleans takes the newest vote for the time of death.
            row.Suspects.Add(new(row.Address, DateTime.UtcNow));
        }

        return gone.Count > 0;
    }

    /// <summary>
    /// Removes the oldest rows of ended silos beyond <see cref="MaxDefunctRows"/>. Orleans keeps each for an hour, and
    /// cleans up only while a silo is active, so a crash loop would fill the table. A silo that still runs takes its
    /// missing row for its death.
    /// </summary>
    public void TrimDefunctRows(DateTime now)
    {
        HashSet<SiloRow> excess = [.. Silos.Where(row => row.HasEnded(now))
            .OrderByDescending(static row => row.LastUpdate()).Skip(MaxDefunctRows)];
        Silos.RemoveAll(excess.Contains);
    }

    /// <summary>The table in JSON.</summary>
    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this);

    // JSON may have null anywhere.
    private static bool IsValid(SiloRow? row) =>
        row is { Name: not null, Suspects: not null, GatewayPort: >= 0 and <= ushort.MaxValue }
        && IsAddress(row.Address) && row.Suspects.TrueForAll(static vote => IsAddress(vote?.By));

    /// <summary>Whether a text is a silo's address and generation.</summary>
    public static bool IsAddress(string? text)
    {
        try
        {
            return text is not null && SiloAddress.FromParsableString(text) is not null;
        }
        catch (Exception e) when (e is FormatException or OverflowException or ArgumentException)
        {
            return false;
        }
    }
}

/// <summary>One silo of the table.</summary>
internal sealed class SiloRow
{
    // Twice as long as Orleans tries to join.
    private static readonly TimeSpan _longestJoin = TimeSpan.FromMinutes(10);

    /// <summary>Address and generation, as Orleans writes them.</summary>
    public required string Address { get; init; }

    /// <summary>The silo's name.</summary>
    public required string Name { get; set; }

    /// <summary>The machine's name.</summary>
    public string? HostName { get; set; }

    /// <summary>Its state in the cluster.</summary>
    public required SiloStatus Status { get; set; }

    /// <summary>Port for Orleans clients; 0 for none.</summary>
    public int GatewayPort { get; set; }

    /// <summary>When it started, UTC.</summary>
    public DateTime Started { get; set; }

    /// <summary>Its last sign of life, UTC.</summary>
    public DateTime Alive { get; set; }

    /// <summary>The silos that suspect it to be dead.</summary>
    public List<Suspicion> Suspects { get; set; } = [];

    /// <summary>The table's version after this row last changed. It is the row's etag.</summary>
    public int Changed { get; set; }

    /// <summary>The newest of its start, its last sign of life, and the votes against it.</summary>
    public DateTime LastUpdate() => Suspects.Select(static vote => vote.At).Append(Started).Append(Alive).Max();

    /// <summary>Whether the silo is dead, or has been starting or stopping for longer than any silo does.</summary>
    public bool HasEnded(DateTime now) =>
        Status == SiloStatus.Dead || (Status != SiloStatus.Active && now - LastUpdate() > _longestJoin);
}

/// <summary>One silo's vote against another.</summary>
/// <param name="By">The voter's address.</param>
/// <param name="At">When, UTC.</param>
internal sealed record Suspicion(string By, DateTime At);
