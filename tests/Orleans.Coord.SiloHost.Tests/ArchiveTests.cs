using Orleans.Coord.Consensus;
using Orleans.Coord.Migration.Backup;
using Orleans.Coord.Runtime.Backup;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>The files of a backup, and what their names say.</summary>
public sealed class ArchiveTests
{
    private static readonly DateTimeOffset _time = new(2026, 12, 18, 14, 5, 6, 789, TimeSpan.Zero);

    [Fact]
    public void A_name_says_all_that_is_to_be_known()
    {
        var piece = new ArchiveFile("a", 0x1a, 0x2b, _time, 0xfeed);
        Assert.Equal(
            "a/log-000000000000001a-000000000000002b-20261218T140506789Z-0000feed.log", piece.Name);
        ArchiveFile snapshot = piece with { First = 0 };
        Assert.Equal("a/snapshot-000000000000002b-20261218T140506789Z-0000feed.snap", snapshot.Name);
        Assert.Equal((piece, snapshot), (ArchiveFile.TryParse(piece.Name), ArchiveFile.TryParse(snapshot.Name)));
        Assert.Null(ArchiveFile.TryParse("a/notes.txt"));
        Assert.Null(ArchiveFile.TryParse(snapshot.Name.Replace("20261218", "20261318", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData(long.MinValue, 1970)]
    [InlineData(long.MaxValue, 9999)]
    public void An_entry_with_an_impossible_time_still_gets_a_name(long ms, int year)
    {
        var piece = new ArchiveFile("a", 1, 2, LogMark.TimeOf(ms), 0xfeed);
        Assert.Equal(year, piece.Time.Year);
        Assert.Equal(piece, ArchiveFile.TryParse(piece.Name));
    }

    [Fact]
    public void A_piece_of_the_log_reads_back_as_it_was_or_not_at_all()
    {
        Entry[] entries =
        [
            new(new LogIndex(7), new Term(2), EntryKind.Command, "first"u8.ToArray()),
            new(new LogIndex(8), new Term(3), EntryKind.NoOp, ReadOnlyMemory<byte>.Empty),
            new(new LogIndex(9), new Term(3), EntryKind.Command, new byte[100_000]),
        ];
        byte[] bytes = new LogPiece(7, entries, [new(9, ulong.MaxValue)]).Encode().ToArray();
        LogPiece read = Decode(bytes);
        Assert.Equal((7, 3), (read.First, read.Entries.Count));
        Assert.Equal([new(9, ulong.MaxValue)], read.Digests);
        Assert.All(entries.Zip(read.Entries), pair => Assert.Equal(
            (pair.First.Index, pair.First.Term, pair.First.Kind, Convert.ToHexString(pair.First.Payload.Span)),
            (pair.Second.Index, pair.Second.Term, pair.Second.Kind, Convert.ToHexString(pair.Second.Payload.Span))));
        // What gzip itself has at the end is not needed.
        for (int at = 0; at < bytes.Length - 16; at += 7)
        {
            byte[] cut = bytes[..at];
            Assert.Throws<InvalidDataException>(() => Decode(cut));
        }

        bytes[bytes.Length / 2] ^= 1;
        Assert.Throws<InvalidDataException>(() => Decode(bytes));

        static LogPiece Decode(byte[] file) =>
            LogPiece.DecodeAsync(new MemoryStream(file), CancellationToken.None).GetAwaiter().GetResult();
    }

    [Fact]
    public void A_line_finds_the_way_on_and_names_what_is_missing()
    {
        ArchiveFile snapshot = new("a", 0, 10, _time, 1);
        ArchiveFile[] files =
        [
            snapshot, new("a", 1, 12, _time, 1), new("a", 12, 20, _time, 1), new("a", 13, 15, _time, 1),
            new("a", 31, 40, _time, 1), new("a", 0, 50, _time, 1),
        ];
        ArchiveLine line = Assert.Single(ArchiveLine.Of(files.Select(file => file.Name).Append("b/other")));
        Assert.Equal((12, 20, null), (line.After(10)?.Last, line.After(12)?.Last, line.After(20)?.Last));
        Assert.Equal([(21, 30), (41, 50)], line.Gaps());
        // The log goes on where it ended, not behind the snapshot that reaches further.
        Assert.Equal((50, 40), (line.Tip.Last, line.LogEnd));
    }

    [Fact]
    public void What_is_kept_begins_with_the_last_snapshot_before_the_time()
    {
        ArchiveFile[] files =
        [
            new("a", 0, 10, _time, 1), new("a", 1, 20, _time.AddHours(1), 1), new("a", 0, 20, _time.AddHours(1), 1),
            new("a", 21, 30, _time.AddHours(2), 1), new("a", 0, 30, _time.AddHours(2), 1),
        ];
        ArchiveLine line = Assert.Single(ArchiveLine.Of(files.Select(file => file.Name)));
        Assert.Empty(line.NotNeededSince(_time.AddMinutes(-1)));
        Assert.Empty(line.NotNeededSince(_time.AddMinutes(59)));
        Assert.Equal(files[..2], line.NotNeededSince(_time.AddMinutes(90)));
        Assert.Equal(files[..4], line.NotNeededSince(_time.AddDays(9)));
    }

    [Fact]
    public void A_member_keeps_few_names_of_a_large_archive_and_can_continue_and_prune_it()
    {
        const int Count = 2 * ArchiveOutline.MostOld;
        ArchiveFile[] files =
        [
            new("a", 0, Count - 5, _time, 1),
            .. Enumerable.Range(1, Count).Select(static i => new ArchiveFile("a", i, i, _time, 1)),
            .. Enumerable.Range(1, 100).Select(static i => new ArchiveFile("dead", i, i, _time, 1)),
        ];
        new Random(1).Shuffle(files);
        var outline = new ArchiveOutline("a");
        Array.ForEach(files, file => outline.Add(file.Name));
        IReadOnlyList<ArchiveLine> lines = outline.ToLines();
        Assert.Equal((Count, ArchiveOutline.MostOld + 2), (lines[0].LogEnd, lines[0].Files.Count));
        Assert.Equal(
            Enumerable.Range(1, ArchiveOutline.MostOld),
            lines[0].NotNeededSince(_time).Select(static file => (int)file.Last).Order());
        Assert.Equal(100, Assert.Single(lines[1].Files).Last);
    }

    [Fact]
    public void The_way_on_is_the_piece_that_reaches_furthest_however_pieces_overlap()
    {
        var random = new Random(1);
        ArchiveLine line = ArchiveLine.OfFiles(Enumerable.Range(0, 300).Select(_ => random.Next(1, 1_000))
            .Select(first => new ArchiveFile("a", first, first + random.Next(15), _time, 1)))[0];
        Assert.All(Enumerable.Range(0, 1_020), entry => Assert.Equal(
            line.Pieces.LastOrDefault(piece => piece.First <= entry + 1 && piece.Last > entry), line.After(entry)));
    }

    [Fact]
    public void A_plain_restore_takes_the_history_of_a_recovered_group_but_not_that_of_an_empty_one()
    {
        ArchiveFile old = new("a", 0, 500, _time, 1);
        ArchiveFile recovered = new("b", 0, 500 + (1L << 32), _time.AddHours(1), 1);
        ArchiveFile empty = new("c", 0, 5, _time.AddHours(2), 1);

        Assert.Equal("b", Choose(old, recovered).Name);
        Assert.Contains(
            "Choose one with --line", Assert.Throws<StartupException>(() => Choose(old, empty)).Message,
            StringComparison.Ordinal);

        static ArchiveLine Choose(params ArchiveFile[] files) =>
            BackupCommand.Choose(ArchiveLine.OfFiles(files), null, RestorePoint.Newest);
    }

    [Fact]
    public void A_state_that_no_history_or_more_than_one_contains_is_refused_with_the_reason()
    {
        ArchiveFile[] files =
        [
            new("a", 0, 10, _time, 1), new("a", 11, 20, _time, 1),
            new("b", 0, 15, _time, 1), new("b", 16, 30, _time, 1),
        ];
        IReadOnlyList<ArchiveLine> lines = ArchiveLine.Of(files.Select(file => file.Name));
        Assert.Equal("a", Choose(12).Name);
        Assert.Equal("b", Choose(25).Name);
        Assert.StartsWith("The backup has several histories", Refused(18), StringComparison.Ordinal);
        Assert.StartsWith("The backup does not contain this state", Refused(5), StringComparison.Ordinal);

        ArchiveLine Choose(long zxid) =>
            BackupCommand.Choose(lines, null, RestorePoint.Newest with { Zxid = zxid });

        string Refused(long zxid) => Assert.Throws<StartupException>(() => Choose(zxid)).Message;
    }

    [Theory]
    [InlineData("0x1f", null, null, 31)]
    [InlineData("31", null, null, 31)]
    [InlineData(null, "0x20", null, 31)]
    public void A_point_is_a_zxid(string? to, string? before, string? time, long expected) =>
        Assert.Equal(expected, RestorePoint.Parse(to, before, time).Zxid);

    [Theory]
    [InlineData("2026-12-18T14:05:06.789Z")]
    [InlineData("2026-12-18T15:05:06.789+01:00")]
    [InlineData("2026-12-18T12:05:06.789-02:00")]
    public void A_point_is_a_time_with_its_zone(string text) =>
        Assert.Equal(_time, RestorePoint.Parse(null, null, text).Time);

    [Theory]
    [InlineData("x", null, null, "--to-zxid x must be a zxid")]
    [InlineData(null, null, "2026-12-18T14:05:06", "must be a time with its zone")]
    [InlineData(null, null, "2026-12-18", "must be a time with its zone")]
    [InlineData("1", "2", null, "only one of")]
    public void What_is_unclear_is_refused(string? to, string? before, string? time, string why) => Assert.Contains(
        why, Assert.Throws<StartupException>(() => RestorePoint.Parse(to, before, time)).Message,
        StringComparison.Ordinal);
}
