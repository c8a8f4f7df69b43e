namespace Orleans.Coord.Wal.Tests;

/// <summary>The directory of a namespace begins small, and needs no thread while it is idle.</summary>
public sealed class IdleDirectoryTests : IDisposable
{
    private static readonly WalOptions _options =
        Make.SmallOptions with { OwnThreads = true, ParksThreads = true, FirstSegmentBytes = 1024 };

    private readonly TempFolder _folder = new();
    private readonly Recorder _recorder = new();

    public void Dispose() => _folder.Dispose();

    [Fact]
    public void Segments_grow_before_there_is_a_spare_one()
    {
        using (DataDirectory directory = Open(_options with { OwnThreads = false }))
        {
            List<long> sizes = [directory.LogBytes];
            for (int i = 1; !File.Exists(_folder["data/spare.tmp"]); i++)
            {
                directory.Log.Append([Make.Entry(i)], null, i);
                while (directory.RunOnce())
                {
                }

                sizes.Add(directory.LogBytes);
            }

            Assert.Equal([1024, 1024 + 4096, 1024 + 4096 + 16_384], sizes.Distinct());
        }

        using DataDirectory again = Open(_options);
        Make.AssertEqual(Make.Entries(1, _recorder.Token), Make.ReadAll(again.Log));
    }

    [Fact]
    public async Task A_parked_directory_replaces_a_lost_file_and_writes_again()
    {
        using DataDirectory directory = Open(_options);
        await Eventually.TrueAsync(() => directory.IsParked, "its threads to end");
        File.Delete(_folder["data/MANIFEST"]);
        _recorder.WaitFor(() => _recorder.Replacements == 1);
        await Eventually.TrueAsync(() => directory.IsParked, "its threads to end again");
        directory.Log.Append([Make.Entry(1)], null, 1);
        _recorder.WaitFor(() => _recorder.Token == 1);
    }

    private DataDirectory Open(WalOptions options)
    {
        DataDirectory directory = DataDirectory.Open(_folder["data"], options, new NativeDisk());
        directory.Start(_recorder);
        return directory;
    }
}
