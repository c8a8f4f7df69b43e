using Orleans.Coord.Replication;

namespace Orleans.Coord.Wal.Tests;

public sealed class DirectoryOwnerTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("coord-owner-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Who_opens_a_directory_first_owns_it()
    {
        Settle(2, "coord");
        Settle(2, "coord");
    }

    [Theory]
    [InlineData(1, "coord", "belongs to member 2 of the ensemble 'coord', but this silo is member 1")]
    [InlineData(2, "other", "this silo is set to run in the ensemble 'other'")]
    public void Anybody_else_is_told_whose_it_is(byte member, string ensemble, string sentence)
    {
        Settle(2, "coord");
        StorageException e = Assert.Throws<StorageException>(() => Settle(member, ensemble));
        Assert.Contains(sentence, e.Message, StringComparison.Ordinal);
        Assert.Contains("Nothing is lost or changed", e.Message, StringComparison.Ordinal);
        Settle(2, "coord");
    }

    [Fact]
    public void A_directory_from_before_that_knows_the_member_as_another_one_is_not_its_own()
    {
        new PeerRegistry(_folder, new NativeDisk()).Judge(new ReplicaId(3), new PeerIdentity(7, 1, 2, 3));
        StorageException e = Assert.Throws<StorageException>(() => Settle(3, "coord"));
        Assert.Contains("knows member 3 as another one", e.Message, StringComparison.Ordinal);
        Settle(1, "coord");
    }

    [Theory]
    [InlineData("member 2\n")]
    [InlineData("member 0\nensemble coord\n")]
    [InlineData("member x\nensemble coord\n")]
    [InlineData("member 2\nensemble co ord\n")]
    [InlineData("")]
    public void A_damaged_file_is_named(string text)
    {
        TextFile.Write(new NativeDisk(), _folder, "MEMBER", text);
        StorageException e = Assert.Throws<StorageException>(() => Settle(2, "coord"));
        Assert.Contains("MEMBER", e.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_release_spares_a_disk_that_was_mounted_in_the_place_of_the_empty_directory(bool isMounted)
    {
        (string empty, string mounted) = (Path.Combine(_folder, "empty"), Path.Combine(_folder, "mounted"));
        ulong incarnation = Make(empty);
        Make(mounted);
        string found = isMounted ? mounted : empty;
        string[] before = Directory.GetFiles(found);

        DirectoryOwner.Release(found, new NativeDisk(), incarnation);

        Assert.Equal(isMounted, DataDirectory.Exists(found));
        Assert.Equal(isMounted, before.All(File.Exists));

        static ulong Make(string path)
        {
            using var directory = DataDirectory.Open(path, new WalOptions { OwnThreads = false }, new NativeDisk());
            return directory.Incarnation;
        }
    }

    private void Settle(byte member, string ensemble) =>
        DirectoryOwner.Settle(_folder, new NativeDisk(), new ReplicaId(member), ensemble);
}
