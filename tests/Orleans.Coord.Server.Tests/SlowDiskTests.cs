using Microsoft.Extensions.Logging.Abstractions;
using Orleans.Coord.Runtime.Silo;
using Orleans.Coord.Server.Composition;
using Orleans.Coord.Wal;

namespace Orleans.Coord.Server.Tests;

public sealed class SlowDiskTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("coord-slow-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public async Task The_thread_that_reads_a_single_write_syncs_it_and_other_clients_do_not_wait_for_that()
    {
        var disk = new WatchedDisk(new MemoryDisk());
        CoordSettings settings = new CoordServerOptions { DataDirectory = _folder }.ToSettings();
        await using SiloComposition silo = await SiloComposition.OpenAsync(
            SiloDescription.Of(settings, new() { IsEmbedded = true }, new(disk, "/coord"), way: Ways.CoordServer),
            NullLoggerFactory.Instance);
        await silo.ServeAsync(CancellationToken.None).Soon();
        await using CoordClient writer = await PatientClient.ConnectAsync($"{silo.Root.ClientEndPoint}");
        await using CoordClient reader = await PatientClient.ConnectAsync($"{silo.Root.ClientEndPoint}");

        var hanging = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var released = new TaskCompletionSource();
        disk.Syncing = () =>
        {
            if (Thread.CurrentThread.Name == "coord sockets" && hanging.TrySetResult())
            {
                released.Task.Wait();
            }
        };

        int number = 0;
        Task write = Task.CompletedTask;
        try
        {
            // The log's own thread takes a write if it happens to be awake.
            await Eventually.TrueAsync(
                async () =>
                {
                    write = writer.CreateAsync($"/{++number}", new byte[1]);
                    return await Task.WhenAny(hanging.Task, write) != write;
                },
                "a sync on a thread that polls");
            for (int reads = 0; reads < 10; reads++)
            {
                Assert.Null(await reader.ExistsAsync($"/{number}"));
            }

            Assert.False(write.IsCompleted);
        }
        finally
        {
            released.SetResult();
        }

        await write;
        Assert.NotNull(await reader.ExistsAsync($"/{number}"));
    }

    private sealed class WatchedDisk(MemoryDisk disk) : IDisk
    {
        public Action? Syncing { get; set; }

        public void CreateDirectory(string path) => disk.CreateDirectory(path);

        public IDiskFile Create(string path) => disk.Create(path);

        public IDiskFile Open(string path) => new WatchedFile(disk.Open(path), this);

        public IReadOnlyList<string> List(string directory) => disk.List(directory);

        public void Rename(string from, string to) => disk.Rename(from, to);

        public void Delete(string path) => disk.Delete(path);

        public void SyncDirectory(string path) => disk.SyncDirectory(path);

        public long FreeBytes(string directory) => disk.FreeBytes(directory);

        public IDisposable? TryLock(string path, out string owner) => disk.TryLock(path, out owner);
    }

    private sealed class WatchedFile(IDiskFile file, WatchedDisk disk) : IDiskFile
    {
        public long Length => file.Length;

        public int Read(long offset, Span<byte> buffer) => file.Read(offset, buffer);

        public void Write(long offset, ReadOnlySpan<byte> bytes) => file.Write(offset, bytes);

        public void Sync() => disk.Syncing?.Invoke();

        public void Truncate(long length) => file.Truncate(length);

        public void Allocate(long length) => file.Allocate(length);

        public void Dispose() => file.Dispose();
    }
}
