using System.Buffers.Binary;
using System.IO.Compression;
using System.Text;
using Orleans.Coord.Consensus;
using Orleans.Coord.Jute;
using Orleans.Coord.Migration.Backup;
using Orleans.Coord.Runtime.Backup;
using Orleans.Coord.Tree;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>Backups with mistakes that no checksum shows. A restore gives the right state, or names the file.</summary>
public sealed class ArchiveReaderTests : IDisposable
{
    private const int Rounds = 3_000;

    private static readonly ArchiveFile _snapshot = new("line", 0, 6, DateTimeOffset.UnixEpoch, 0);
    private static readonly ArchiveFile _piece = _snapshot with { First = 7, Last = 9 };

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("coord-archive-");
    private readonly SplitMix64 _random = new(13);

    public ArchiveReaderTests()
    {
        ImportTarget.Write(PathOf("line"), [new ReplicaId(1)], new TreeImport().Finish(_snapshot.Last));
        File.Move(Directory.GetFiles(PathOf("line"), "*.snap").Single(), PathOf(_snapshot.Name));
    }

    public void Dispose() => _folder.Delete(recursive: true);

    [Theory]
    [InlineData(4, 3)]
    [InlineData(7, 2)]
    [InlineData(7, 4)]
    [InlineData(8, 2)]
    public async Task A_piece_with_other_entries_than_its_name_says_is_refused(long first, int count)
    {
        var refusal = await Assert.ThrowsAsync<StartupException>(() => RestoreAsync(Content(Piece(first, count))));
        Assert.Contains($"{_piece.Name} is damaged", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_newer_snapshot_under_an_older_name_is_not_taken_for_the_older_state()
    {
        ArchiveFile older = _snapshot with { Last = 3 };
        File.Move(PathOf(_snapshot.Name), PathOf(older.Name));
        var refusal = await Assert.ThrowsAsync<StartupException>(() => RestoreAsync(older));
        Assert.Contains("no undamaged snapshot", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_damaged_piece_is_replayed_to_its_end_or_refused_with_a_reason()
    {
        byte[] whole = Content(Piece(7, 3) with { Digests = [new(1, 0), new(2, 0)] });
        Assert.Equal(3, (await RestoreAsync(whole)).Sessions.Count);

        // Jute has −1 for a list that is missing. Random damage hardly ever makes one.
        IEnumerable<byte[]> missing = Enumerable.Range(0, whole.Length - sizeof(int))
            .Select(at => (byte[])[.. whole[..at], 0xFF, 0xFF, 0xFF, 0xFF, .. whole[(at + sizeof(int))..]]);
        byte[] twice = Content(Piece(7, 3) with { Digests = [new(1, 0), new(1, 0)] });
        int refused = 0;
        foreach (byte[] damaged in Enumerable.Repeat(whole, Rounds).Select(Damage).Concat(missing).Append(twice))
        {
            try
            {
                Assert.Equal(_piece.Last, (await RestoreAsync(damaged)).LastApplied);
            }
            catch (StartupException)
            {
                refused++;
            }
        }

        Assert.InRange(refused, Rounds / 10, Rounds * 9 / 10);
    }

    [Fact]
    public void A_damaged_name_is_ignored_or_names_its_own_file()
    {
        string[] names =
        [
            _piece.Name + "\n", _piece.Name.Replace("07-", "00-", StringComparison.Ordinal),
            .. Enumerable.Range(0, 10 * Rounds).Select(static i => (i % 2 == 0 ? _piece : _snapshot).Name)
                .Select(name => Encoding.Latin1.GetString(Damage(Encoding.Latin1.GetBytes(name)))),
        ];
        Assert.All(names, static name => Assert.Equal(name, ArchiveFile.TryParse(name)?.Name ?? name));
        Assert.NotEmpty(ArchiveLine.Of(names).SelectMany(static line => line.Gaps()));
    }

    private static LogPiece Piece(long first, int count) =>
        new(first, [.. Enumerable.Range(0, count).Select(i => NewSession(first + i))], []);

    private static Entry NewSession(long index)
    {
        var command = new JuteWriter();
        CommandCodec.WriteCreateSession(command, 1_000, index, 1, new byte[SessionTable.PasswordHashBytes], 4_000);
        return new(new LogIndex(index), new Term(2), EntryKind.Command, command.WrittenMemory);
    }

    // Without compression and checksum.
    private static byte[] Content(LogPiece piece)
    {
        using var content = new MemoryStream();
        using var zip = new GZipStream(piece.Encode(), CompressionMode.Decompress);
        zip.CopyTo(content);
        return content.ToArray()[..^sizeof(uint)];
    }

    private byte[] Damage(byte[] bytes) => Corpus.Damage(_random, bytes);

    private string PathOf(string name) => Path.Combine(_folder.FullName, name);

    private Task<CoordStateMachine> RestoreAsync(byte[] content)
    {
        byte[] checksum = new byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32BigEndian(checksum, Crc32C.Compute(0, content));
        File.Delete(PathOf(_piece.Name));
        using (var zip = new GZipStream(File.OpenWrite(PathOf(_piece.Name)), CompressionLevel.NoCompression))
        {
            zip.Write([.. content, .. checksum]);
        }

        return RestoreAsync(_snapshot, _piece);
    }

    private async Task<CoordStateMachine> RestoreAsync(params ArchiveFile[] files)
    {
        using var store = new FolderStore(_folder.FullName);
        ArchiveLine line = ArchiveLine.Of(files.Select(static file => file.Name))[0];
        return await new ArchiveReader(store, line, PathOf("scratch"), static _ => { })
            .ReadAsync(RestorePoint.Newest, CancellationToken.None).Soon();
    }
}
