using Orleans.Coord.Consensus;

namespace Orleans.Coord.Wal.Tests;

/// <summary>The whole store with its threads on the machine's own disk.</summary>
public abstract class RealDiskTests(IDisk disk) : IDisposable
{
    private static readonly WalOptions Options = Make.SmallOptions with { OwnThreads = true, LargeSnapshotBytes = 1 };
    private readonly TempFolder _folder = new();

    private protected Recorder Recorder { get; } = new();

    public void Dispose()
    {
        _folder.Dispose();
        GC.SuppressFinalize(this);
    }

    [Fact]
    public void Entries_and_hard_state_survive_a_restart()
    {
        Entry[] entries = Make.Entries(1, 2000);
        using (DataDirectory directory = Open())
        {
            for (int i = 0; i < entries.Length; i += 10)
            {
                directory.Log.Append(entries.AsSpan(i, 10), i == 0 ? Make.HardState(3, 2) : null, i);
            }

            Recorder.WaitFor(() => Recorder.Token == 1990);
            Make.AssertEqual(entries, Make.ReadAll(directory.Log));
        }

        using DataDirectory again = Open();
        Assert.Equal(Make.HardState(3, 2), again.Log.HardState);
        Assert.Equal((1, 2000), (again.Log.FirstIndex.Value, again.Log.LastIndex.Value));
        Make.AssertEqual(entries, Make.ReadAll(again.Log));
        Assert.Empty(again.Notes);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_borrowed_writer_leaves_nothing_unwritten(bool writeFirst)
    {
        using (DataDirectory directory = Open())
        {
            for (int i = 1; i <= 100; i++)
            {
                Assert.True(SpinWait.SpinUntil(directory.TryBorrowWriter, Eventually.Patience));
                directory.Log.Append([Make.Entry(i)], null, i);
                long before = Recorder.Token;
                directory.ReturnWriter(writeFirst);
                Assert.True(before < i && (!writeFirst || Recorder.Token == i));
                Recorder.WaitFor(() => Recorder.Token == i);
            }
        }

        using DataDirectory again = Open();
        Make.AssertEqual(Make.Entries(1, 100), Make.ReadAll(again.Log));
    }

    [Fact]
    public void Entries_can_be_read_before_they_are_synced()
    {
        using DataDirectory directory = Open();
        for (int i = 1; i <= 500; i++)
        {
            directory.Log.Append([Make.Entry(i)], null, i);
            List<Entry> read = [];
            directory.Log.Read(new LogIndex(Math.Max(1, i - 5)), new LogIndex(i), int.MaxValue, read);
            Make.AssertEqual(Make.Entries(Math.Max(1, i - 5), i), read);
        }
    }

    [Fact]
    public void A_snapshot_is_read_back_chunk_by_chunk_and_lets_the_log_be_trimmed()
    {
        byte[][] chunks = [[1, 2, 3], [], new byte[300_000], [9]];
        using (DataDirectory directory = Open())
        {
            directory.Log.Append(Make.Entries(1, 3000), null, 1);
            var writer = directory.Snapshots.Create(Make.Metadata(2500));
            foreach (byte[] chunk in chunks)
            {
                writer.Write(chunk);
            }

            writer.Commit();
            Recorder.WaitFor(() => Recorder.Snapshots.Count == 1 && Recorder.Token == 1);
            directory.Log.Append(Make.Entries(3001, 3100), null, 2);
            Recorder.WaitFor(() => Recorder.Token == 2);
            directory.Log.TrimTo(new LogIndex(2500));
        }

        using DataDirectory again = Open();
        Assert.Equal(2500, again.Snapshots.Latest!.Index.Value);
        Assert.Equal([1, 2, 3], again.Snapshots.Latest.Configuration.ToArray());
        byte[][] read = [.. again.Snapshots.ReadChunks(again.Snapshots.Latest).Select(chunk => chunk.ToArray())];
        Assert.Equal(chunks, read);
        Assert.Equal(3100, again.Log.LastIndex.Value);
        Assert.True(again.Log.FirstIndex.Value <= 2501);
    }

    private protected DataDirectory Open()
    {
        DataDirectory directory = DataDirectory.Open(_folder.Path, Options, disk);
        directory.Start(Recorder);
        return directory;
    }
}

/// <summary>The same with .NET's file API.</summary>
public sealed class PortableStoreTests() : RealDiskTests(new PortableDisk());

/// <summary>The same with the system calls of Linux, and what only they can do.</summary>
public sealed class LinuxStoreTests() : RealDiskTests(new LinuxDisk())
{
    [Fact]
    public void A_full_segment_keeps_only_one_descriptor()
    {
        using DataDirectory directory = Open();
        for (int i = 1; Directory.GetFiles(directory.Path, "*.wal").Length < 3; i++)
        {
            directory.Log.Append([Make.Entry(i)], null, i);
            Recorder.WaitFor(() => Recorder.Token == i);
        }

        // The check for lost files opens it too, for a moment.
        string first = Path.Combine(Path.GetFileName(directory.Path), FileNames.Segment(1));
        Assert.True(SpinWait.SpinUntil(
            () => Directory.GetFiles("/proc/self/fd").Count(
                link => new FileInfo(link).LinkTarget?.EndsWith(first, StringComparison.Ordinal) == true) == 1,
            Eventually.Patience));
    }

    [Fact]
    public void The_older_snapshot_goes_once_the_newest_was_read_back()
    {
        using DataDirectory directory = Open();
        for (int index = 1; index <= 2; index++)
        {
            var writer = directory.Snapshots.Create(Make.Metadata(index));
            writer.Write(new byte[1 << 20]);
            writer.Commit();
        }

        Recorder.WaitFor(() => Recorder.Snapshots.Count == 2);
        Assert.False(directory.Snapshots.TryPrepare(out _));
        Assert.True(SpinWait.SpinUntil(
            () => !File.Exists(directory.FileOf(Make.Metadata(1))), TimeSpan.FromMinutes(3)));
        Assert.True(File.Exists(directory.FileOf(Make.Metadata(2))));
    }
}
