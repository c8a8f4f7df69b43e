using Orleans.Coord.Replication;
using Orleans.Coord.Wal;

namespace Orleans.Coord.SiloHost.Tests;

/// <summary>A silo that is given ZooKeeper's own data folder.</summary>
public sealed class ZooKeeperFolderTests
{
    [Theory]
    [InlineData("")]
    [InlineData("version-2/")]
    public void It_is_refused_with_the_command_that_imports_it_and_stays_as_it_is(string below)
    {
        using var folder = new DataFolder();
        folder.With("snapshot.0", new SnapshotBuilder());
        StorageException refusal = Assert.Throws<StorageException>(() => Open(Path.Combine(folder.Path, below)));
        Assert.Contains($"coord import --from-data {folder.Path} --data", refusal.Message, StringComparison.Ordinal);
        Assert.Equal(2, Directory.GetFileSystemEntries(folder.Path, "*", SearchOption.AllDirectories).Length);
    }

    [Fact]
    public void A_folder_that_has_our_data_too_still_opens()
    {
        using var folder = new DataFolder();
        Directory.Delete(folder.Inner);
        Open(folder.Path).Dispose();
        Directory.CreateDirectory(folder.Inner);
        using DataDirectory again = Open(folder.Path);
        Assert.Equal(2, again.Generation);
    }

    private static DataDirectory Open(string path) => DataDirectory.Open(path, new WalOptions(), new NativeDisk());
}
