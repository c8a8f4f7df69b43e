using System.Diagnostics;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Orleans.Coord.Wal.Tests;

/// <summary>The system calls do what the port promises, and their failures are told apart.</summary>
public sealed class LinuxDiskTests : IDisposable
{
    private readonly TempFolder _folder = new();
    private readonly LinuxDisk _disk = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void What_is_written_is_read_back()
    {
        using IDiskFile file = _disk.Create(_folder["a"]);
        file.Write(100, [1, 2, 3]);
        file.Sync();
        Assert.Equal(103, file.Length);
        byte[] bytes = new byte[10];
        Assert.Equal(4, file.Read(99, bytes));
        Assert.Equal([0, 1, 2, 3], bytes[..4]);
        Assert.Equal(0, file.Read(500, bytes));
        file.Truncate(101);
        Assert.Equal(101, file.Length);
        file.Allocate(5000);
        Assert.Equal(5000, file.Length);
    }

    [Fact]
    public void A_file_knows_whether_somebody_else_uses_it()
    {
        using IDiskFile file = _disk.Create(_folder["a"]);
        Assert.False(file.IsUsedElsewhere());
        using (File.OpenRead(_folder["a"]))
        {
            Assert.True(file.IsUsedElsewhere());
        }

        Assert.False(file.IsUsedElsewhere());
        using (var link = Process.Start("ln", [_folder["a"], _folder["b"]]))
        {
            link.WaitForExit();
        }

        Assert.True(file.IsUsedElsewhere());
    }

    [Fact]
    public void Names_are_created_listed_renamed_and_deleted()
    {
        _disk.Create(_folder["a"]).Dispose();
        _disk.Create(_folder["b"]).Dispose();
        _disk.Rename(_folder["a"], _folder["b"]);
        _disk.SyncDirectory(_folder.Path);
        Assert.Equal(["b"], _disk.List(_folder.Path));
        _disk.Delete(_folder["b"]);
        _disk.Delete(_folder["b"]);
        Assert.Empty(_disk.List(_folder.Path));
    }

    [Fact]
    public void A_file_that_was_deleted_is_not_synced()
    {
        using IDiskFile file = _disk.Create(_folder["a"]);
        file.Write(0, [1]);
        file.Sync();
        File.Delete(_folder["a"]);
        file.Write(1, [2]);
        DiskException e = Assert.Throws<DiskException>(file.Sync);
        Assert.Contains("was deleted while this process wrote to it", e.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Nothing_is_synced_in_a_locked_directory_that_another_one_has_replaced()
    {
        string directory = _folder["data"];
        _disk.CreateDirectory(directory);
        using IDisposable? owned = _disk.TryLock(Path.Combine(directory, "LOCK"), out _);
        using IDiskFile file = _disk.Create(Path.Combine(directory, "a"));
        file.Sync();
        Directory.Move(directory, _folder["data.old"]);
        Directory.CreateDirectory(directory);
        using IDiskFile later = _disk.Create(Path.Combine(directory, "b"));
        Action[] uses = [file.Sync, later.Sync, () => _disk.FreeBytes(directory + "/")];
        Assert.All(uses, static use => Assert.Contains(
            "was moved or replaced", Assert.Throws<DiskException>(use).Message, StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("mkdir other; mv data/* other", true)]
    [InlineData("cp -al data other; rm data/*", true)]
    [InlineData("cp -al data other; mv data old; mv other data", true)]
    [InlineData("cp -al data other; touch data/*; chmod -R o= data", false)]
    public void A_sync_fails_once_the_files_have_left_their_directory(string mistake, bool fails)
    {
        Directory.CreateDirectory(_folder["data"]);
        using IDisposable? owned = _disk.TryLock(_folder["data/LOCK"], out _);
        using IDiskFile file = _disk.Create(_folder["data/a"]);
        using var shell = Process.Start("/bin/sh", ["-ec", "cd \"$0\"; " + mistake, _folder["."]]);
        shell.WaitForExit();
        Assert.Equal((0, fails), (shell.ExitCode, Record.Exception(file.Sync) is DiskException));
    }

    [Theory]
    [InlineData("rm -r data", "was deleted while")]
    [InlineData("rm data/LOCK", "was deleted while")]
    [InlineData("rm data/*", "was deleted while")]
    [InlineData("mv data old", "was moved or replaced while")]
    [InlineData("mv data old; mkdir data", "was moved or replaced while")]
    public void Every_call_that_meets_a_lost_directory_says_what_happened_to_it(string mistake, string sentence)
    {
        Directory.CreateDirectory(_folder["data"]);
        using IDisposable? owned = _disk.TryLock(_folder["data/LOCK"], out _);
        using IDiskFile file = _disk.Create(_folder["data/a"]);
        using var shell = Process.Start("/bin/sh", ["-ec", "cd \"$0\"; " + mistake, _folder["."]]);
        shell.WaitForExit();
        List<Action> uses =
        [
            file.Sync, () => _disk.FreeBytes(_folder["data"]), () => _disk.Open(_folder["data/b"]),
            () => _disk.Rename(_folder["data/b"], _folder["data/c"]),
        ];
        if (!Directory.Exists(_folder["data"]))
        {
            uses.AddRange(() => _disk.List(_folder["data"]), () => _disk.SyncDirectory(_folder["data"]));
        }

        Assert.All(uses, use => Assert.Contains(
            sentence, Assert.Throws<DiskException>(use).Message, StringComparison.Ordinal));
    }

    [Fact]
    public void What_is_written_through_is_there_and_what_is_refused_is_not()
    {
        using IDiskFile file = _disk.Create(_folder["a"]);
        file.Write(0, new byte[3 * Sector.Bytes]);
        file.Sync();
        byte[] array = GC.AllocateArray<byte>(2 * 4096, pinned: true);
        int start = (int)(-Marshal.UnsafeAddrOfPinnedArrayElement(array, 0) & 4095);
        Span<byte> sector = array.AsSpan(start, Sector.Bytes);
        sector.Fill(7);

        // Not every file system can do it.
        bool isWritten = file.TryWriteThrough(Sector.Bytes, sector);
        byte[] read = new byte[Sector.Bytes];
        file.Read(Sector.Bytes, read);
        Assert.Equal(isWritten ? sector.ToArray() : new byte[Sector.Bytes], read);

        // None can write half a sector.
        Assert.False(file.TryWriteThrough(2 * Sector.Bytes, sector[..100]));
        file.Read(2 * Sector.Bytes, read);
        Assert.Equal(new byte[Sector.Bytes], read);
    }

    [Fact]
    public void An_open_file_that_was_renamed_is_not_taken_for_a_deleted_one()
    {
        using IDiskFile file = _disk.Create(_folder["a"]);
        _disk.Rename(_folder["a"], _folder["b"]);
        file.Write(0, [1]);
        file.Sync();
        Assert.Equal([1], File.ReadAllBytes(_folder["b"]));
    }

    [Fact]
    public void Directories_are_made_with_their_parents()
    {
        _disk.CreateDirectory(_folder["x/y/z"]);
        _disk.CreateDirectory(_folder["x/y/z"]);
        Assert.True(Directory.Exists(_folder["x/y/z"]));
    }

    [Fact]
    public void Failures_name_the_call_the_file_and_the_cause()
    {
        AssertFails(DiskError.NotFound, "open", () => _disk.Open(_folder["none"]));
        AssertFails(DiskError.NotFound, "rename", () => _disk.Rename(_folder["none"], _folder["b"]));
        AssertFails(DiskError.NotFound, "statvfs", () => _disk.FreeBytes(_folder["none"]));
        AssertFails(DiskError.Io, "list", () => _disk.List(_folder["none"]));
        _disk.Create(_folder["a"]).Dispose();
        AssertFails(DiskError.Io, "open", () => _disk.Create(_folder["a"]));
        AssertFails(DiskError.NotADirectory, "open", () => _disk.Open(_folder["a/b"]));
    }

    [Fact]
    public void A_sync_that_the_system_refuses_is_an_error()
    {
        // The managed flush calls this a success.
        using IDiskFile file = _disk.Open("/dev/null");
        Assert.Throws<DiskException>(file.Sync);
    }

    [Fact]
    public void A_closed_file_is_not_used()
    {
        IDiskFile file = _disk.Create(_folder["a"]);
        file.Dispose();
        file.Dispose();
        Assert.Throws<ObjectDisposedException>(() => file.Sync());
    }

    [Fact]
    public void Free_space_is_a_plausible_number() => Assert.True(_disk.FreeBytes(_folder.Path) > 0);

    [SmallDiskFact]
    public void A_full_real_disk_refuses_and_heals()
    {
        _disk.CreateDirectory(_folder["small"]);
        using SmallDisk small = new(_folder["small"], "200k");
        string ballast = Path.Combine(small.Path, "ballast");
        File.WriteAllBytes(ballast, new byte[80 << 10]);
        Recorder recorder = new();
        using DataDirectory directory = DataDirectory.Open(small.Path, Make.SmallOptions, _disk);
        directory.Start(recorder);
        long index = 0;
        while (recorder.Token == index || index == 0)
        {
            index++;
            directory.Log.Append([Make.Entry(index, bytes: 400)], null, index);
            while (directory.RunOnce())
            {
            }
        }

        Assert.Equal([true], recorder.Low);
        File.Delete(ballast);
        directory.CheckSpace();
        directory.RunOnce();
        Assert.Equal(index, recorder.Token);
        Make.AssertEqual(Make.Entries(1, index, bytes: 400), Make.ReadAll(directory.Log));
    }

    private static void AssertFails(DiskError error, string operation, Action action)
    {
        DiskException exception = Assert.Throws<DiskException>(action);
        Assert.Equal(error, exception.Error);
        Assert.StartsWith(operation + " " + exception.Path, exception.Message, StringComparison.Ordinal);
    }
}

/// <summary>A test that needs to mount a file system; skipped where that is not allowed.</summary>
public sealed class SmallDiskFactAttribute : FactAttribute
{
    public SmallDiskFactAttribute([CallerFilePath] string? file = null, [CallerLineNumber] int line = -1)
        : base(file, line)
    {
        using TempFolder folder = new();
        if (SmallDisk.Run("mount", "-t", "tmpfs", "-o", "size=64k", "tmpfs", folder.Path))
        {
            SmallDisk.Run("umount", folder.Path);
        }
        else
        {
            Skip = "mounting a small tmpfs is not permitted here";
        }
    }
}

/// <summary>A tmpfs of a given size.</summary>
internal sealed class SmallDisk : IDisposable
{
    internal SmallDisk(string path, string size)
    {
        Path = path;
        Assert.True(Run("mount", "-t", "tmpfs", "-o", "size=" + size, "tmpfs", path));
    }

    internal string Path { get; }

    public void Dispose() => Run("umount", Path);

    internal static bool Run(string command, params string[] arguments)
    {
        try
        {
            ProcessStartInfo start = new(command, arguments) { RedirectStandardError = true };
            using Process process = Process.Start(start)!;
            process.WaitForExit();
            return process.ExitCode == 0;
        }
        catch (System.ComponentModel.Win32Exception)
        {
            return false;
        }
    }
}
