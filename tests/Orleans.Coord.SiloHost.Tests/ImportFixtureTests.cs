using System.Buffers.Binary;
using System.IO.Hashing;
using Orleans.Coord.Migration.Import;
using Orleans.Coord.Tree;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>Files that others wrote, see ZooKeeperFiles/README.md.</summary>
public sealed class ImportFixtureTests
{
    [Fact]
    public void The_children_of_a_znode_that_looks_ephemeral_are_not_lost_in_silence()
    {
        const long OldTtl = long.MinValue | 60_000;
        var tree = new TreeImport();
        Assert.True(tree.Put("/ttl"u8, new() { Owner = ZooKeeperOwner.Of(OldTtl) }));
        Assert.True(tree.Put("/ttl/kept"u8, new()));
        var refusal = Assert.Throws<StartupException>(() => new ImportedTree(tree, leastZxid: 1, digest: ""));
        Assert.Contains("/ttl looks ephemeral", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_compressed_snapshot_is_read_and_the_log_after_it()
    {
        using DataFolder folder = DataFolder.Copy("gz");
        string digits = string.Concat(Enumerable.Repeat("0123456789", 20));
        Assert.Equal(
            [$"/app 0 {digits}", "/app/a 0 hello", "/app/b 0", "/app/newest 0 n"], folder.Read().Lines());
    }

    [Fact]
    public void A_log_that_begins_late_is_refused()
    {
        using DataFolder folder = DataFolder.Copy("log-from-500");
        Assert.Contains("log.500 continues with zxid 0x500, but there is no snapshot", folder.Refusal());
    }

    [Fact]
    public void A_list_that_the_snapshot_lacks_is_taken_from_the_log()
    {
        using DataFolder folder = DataFolder.Copy("list-in-the-log");
        Assert.Equal(Lists.Digest("super:D/InIHSb7yEEbrWz8b9l71RjZJU="), folder.Read().AclOf("/secret"));
    }

    [Fact]
    public void Without_the_log_the_list_is_missing_and_the_znode_is_not_opened()
    {
        using DataFolder folder = DataFolder.Copy("list-in-the-log");
        File.Delete(folder.FileOf("log.101"));
        Assert.Contains("snapshot.100 has changes up to zxid 0x101", folder.Refusal());
    }

    [Fact]
    public void A_flipped_bit_is_seen()
    {
        using DataFolder folder = DataFolder.Copy("flipped-bit");
        Assert.Contains("snapshot.100: its content does not match the checksum", folder.Refusal());
    }

    [Fact]
    public void Negative_versions_are_kept()
    {
        using DataFolder folder = DataFolder.Copy("negative-versions");
        Assert.Equal(["/v1 -1", "/v2 -2", "/v5 -5", "/vmax 2147483647"], folder.Read().Lines());
    }

    [Fact]
    public void The_zxid_of_the_name_counts()
    {
        using DataFolder folder = DataFolder.Copy("zxid-in-the-name");
        Assert.Equal(0x100, folder.Read().Machine.LastApplied);
    }

    [Theory]
    [InlineData("gz")]
    [InlineData("list-in-the-log")]
    [InlineData("negative-versions")]
    public void Damaged_files_are_imported_or_refused_with_a_sentence(string fixture)
    {
        var random = new SplitMix64(13);
        using DataFolder folder = DataFolder.Copy(fixture);
        string[] names = [.. Directory.GetFiles(folder.Inner).Select(static file => Path.GetFileName(file)).Order()];
        int refused = 0;
        for (int round = 0; round < 1_000; round++)
        {
            string name = names[random.Below(names.Length)];
            byte[] whole = File.ReadAllBytes(folder.FileOf(name));
            bool isLog = name.StartsWith("log.", StringComparison.Ordinal);
            folder.With(name, isLog && round % 4 > 0 ? Forge(random, whole) : Corpus.Damage(random, whole));
            try
            {
                folder.Read();
            }
            catch (StartupException)
            {
                refused++;
            }

            folder.With(name, whole);
        }

        Assert.InRange(refused, 100, 1_000);
    }

    // Damages a log's first transaction, and gives it the right checksum.
    private static byte[] Forge(SplitMix64 random, byte[] log)
    {
        const int Checksum = 20;
        const int Length = 24;
        byte[] copy = [.. log];
        Span<byte> record = copy.AsSpan(Length + sizeof(int), BinaryPrimitives.ReadInt32BigEndian(log.AsSpan(Length)));
        Corpus.Damage(random, record);
        BinaryPrimitives.WriteUInt32BigEndian(copy.AsSpan(Checksum), Adler32.HashToUInt32(record));
        return copy;
    }
}
