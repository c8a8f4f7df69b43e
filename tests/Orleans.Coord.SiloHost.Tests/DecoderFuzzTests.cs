using System.Buffers.Binary;
using System.IO.Compression;
using Orleans.Coord.Consensus;
using Orleans.Coord.Gateway;
using Orleans.Coord.Server.Backup;
using Orleans.Coord.Server.Figures;
using Orleans.Coord.Server.Requests;
using Orleans.Coord.Server.Silo;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>Notes of other members, and pieces of backups, with damage that no checksum shows.</summary>
public sealed class DecoderFuzzTests
{
    private const int Rounds = 3_000;

    private readonly SplitMix64 _random = new(13);

    [Fact]
    public void A_damaged_note_is_taken_or_refused_and_what_was_taken_can_be_passed_on()
    {
        var election = new ElectionReport(DateTimeOffset.UnixEpoch.AddYears(56), 7, 1, 2, IsOwn: true)
        {
            LeaderElection = TimeSpan.FromMilliseconds(250),
            Propagation = TimeSpan.FromMilliseconds(30),
        };
        var traces = new LeaderTraces();
        traces.Add(5, default);
        byte[][] whole =
            [[1, .. ElectionNote.Write([election, election with { Term = 8 }])], [2, .. traces.TakeNews().Span]];
        var notes = new MemberNotes(new ElectionWatch(), new RequestWitness(null, null));
        Assert.All(whole, note => Assert.True(notes.Take(note)));

        int taken = Enumerable.Range(0, Rounds).Count(i => notes.Take(Damage(whole[i % 2])));
        Assert.InRange(taken, Rounds / 10, Rounds * 9 / 10);
        Assert.True(new MemberNotes(new ElectionWatch(), new RequestWitness(null, null)).Take(notes.Greeting.Span));
    }

    [Fact]
    public async Task A_damaged_piece_of_a_backup_is_read_or_refused_with_a_reason()
    {
        Entry entry = new(new LogIndex(7), new Term(2), EntryKind.Command, new byte[20]);
        using var content = new MemoryStream();
        await using (var zip = new GZipStream(new LogPiece(7, [entry], []).Encode(), CompressionMode.Decompress))
        {
            await zip.CopyToAsync(content);
        }

        byte[] whole = content.ToArray()[..^sizeof(uint)];
        // Jute has −1 for a list that is missing. Random damage hardly ever makes one.
        IEnumerable<byte[]> missing = Enumerable.Range(0, whole.Length - sizeof(int))
            .Select(at => (byte[])[.. whole[..at], 0xFF, 0xFF, 0xFF, 0xFF, .. whole[(at + sizeof(int))..]]);
        int refused = 0;
        foreach (byte[] damaged in Enumerable.Repeat(whole, Rounds).Select(Damage).Concat(missing))
        {
            try
            {
                await LogPiece.DecodeAsync(Seal(damaged), CancellationToken.None);
            }
            catch (InvalidDataException)
            {
                refused++;
            }
        }

        Assert.InRange(refused, Rounds / 10, Rounds * 9 / 10);
    }

    private byte[] Damage(byte[] bytes) => Corpus.Damage(_random, bytes);

    private static MemoryStream Seal(byte[] content)
    {
        byte[] checksum = new byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32BigEndian(checksum, Crc32C.Compute(0, content));
        var file = new MemoryStream();
        using (var zip = new GZipStream(file, CompressionLevel.NoCompression, leaveOpen: true))
        {
            zip.Write([.. content, .. checksum]);
        }

        file.Position = 0;
        return file;
    }
}
