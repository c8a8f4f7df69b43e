using System.Globalization;

namespace Orleans.Coord.Wal.Tests;

/// <summary>The disk on .NET's file API does what the port promises, on every system.</summary>
public sealed class PortableDiskTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly PortableDisk _disk = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void An_open_file_is_read_renamed_and_synced()
    {
        using IDiskFile file = _disk.Create(_folder["a"]);
        file.Write(100, [1, 2, 3]);
        _disk.Create(_folder["b"]).Dispose();
        _disk.Rename(_folder["a"], _folder["b"]);
        file.Sync();
        _disk.SyncDirectory(_folder.Path);
        Assert.Equal(["b"], _disk.List(_folder.Path));

        using IDiskFile again = _disk.OpenRead(_folder["b"]);
        byte[] bytes = new byte[10];
        Assert.Equal([0, 1, 2, 3], bytes[..again.Read(99, bytes)]);
        file.Allocate(5000);
        Assert.Equal(5000, again.Length);
        file.Truncate(101);
        Assert.Equal(0, again.Read(101, bytes));
    }

    [Fact]
    public void Deleting_what_is_not_there_does_nothing()
    {
        _disk.Delete(_folder["none"]);
        _disk.Delete(_folder["no/such"]);
        Assert.Empty(_disk.List(_folder.Path));
        Assert.True(_disk.FreeBytes(_folder.Path) > 0);
    }

    [Fact]
    public void A_lock_keeps_out_every_kind_of_disk_and_names_its_owner()
    {
        using (IDisposable? held = _disk.TryLock(_folder["LOCK"], out _))
        {
            Assert.NotNull(held);
            Assert.Null(new NativeDisk().TryLock(_folder["LOCK"], out _));
            Assert.Null(new PortableDisk().TryLock(_folder["LOCK"], out string owner));
            Assert.Equal(Environment.ProcessId.ToString(CultureInfo.InvariantCulture), owner);
        }

        using IDisposable? next = new NativeDisk().TryLock(_folder["LOCK"], out _);
        Assert.NotNull(next);
        Assert.Null(_disk.TryLock(_folder["LOCK"], out _));
    }

    [Fact]
    public void Failures_are_told_apart()
    {
        _disk.Create(_folder["a"]).Dispose();
        Assert.Equal(DiskError.NotFound, ErrorOf(() => _disk.Open(_folder["none"])));
        Assert.Equal(DiskError.NotFound, ErrorOf(() => _disk.Rename(_folder["none"], _folder["b"])));
        Assert.Equal(DiskError.NotFound, ErrorOf(() => _disk.FreeBytes(_folder["none"])));
        Assert.Equal(DiskError.Io, ErrorOf(() => _disk.Create(_folder["a"])));
        Assert.Equal(DiskError.NotADirectory, ErrorOf(() => _disk.CreateDirectory(_folder["a/b"])));
    }

    [Fact]
    public void Nothing_is_synced_in_a_directory_that_was_moved_away()
    {
        _disk.CreateDirectory(_folder["data"]);
        using IDisposable? held = _disk.TryLock(Path.Combine(_folder["data"], "LOCK"), out _);
        using IDiskFile file = _disk.Create(Path.Combine(_folder["data"], "a"));
        // Windows refuses the move itself.
        Assert.ThrowsAny<IOException>(() =>
        {
            Directory.Move(_folder["data"], _folder["old"]);
            file.Sync();
        });
    }

    [SmallDiskFact]
    public void A_full_disk_is_a_shortage()
    {
        using SmallDisk small = new(_folder.Path, "64k");
        using IDiskFile file = _disk.Create(_folder["a"]);
        Assert.Equal(DiskError.NoSpace, ErrorOf(() => file.Write(0, new byte[1 << 20])));
    }

    private static DiskError ErrorOf(Action action) => Assert.Throws<DiskException>(action).Error;
}
