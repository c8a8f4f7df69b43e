using Orleans.Coord.Runtime.Backup;

namespace Orleans.Coord.Runtime.Tests;

/// <summary>A folder for backups that several members share.</summary>
public sealed class FolderStoreTests : IDisposable
{
    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("coord-folder-");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task The_folder_that_only_root_may_read_is_not_listed()
    {
        await File.WriteAllTextAsync(Path.Combine(_folder.CreateSubdirectory("lost+found").FullName, "#12"), "");
        using var store = new FolderStore(_folder.FullName);
        Assert.Empty(await store.ListAsync(CancellationToken.None));
    }

    [Fact]
    public async Task A_member_that_fails_to_write_a_file_does_not_damage_the_same_file_of_another_one()
    {
        using var store = new FolderStore(_folder.FullName);
        var slow = new System.IO.Pipelines.Pipe();
        Task failing = store.PutAsync("line/file", slow.Reader.AsStream(), CancellationToken.None);
        await Eventually.TrueAsync(() => _folder.GetFiles("*", SearchOption.AllDirectories).Length > 0, "its start");
        await store.PutAsync("line/file", new MemoryStream([1, 2, 3]), CancellationToken.None);
        await slow.Writer.WriteAsync(new byte[100_000]);
        await slow.Writer.CompleteAsync(new IOException("The member stops"));
        await Assert.ThrowsAsync<BackupException>(() => failing.Soon());
        FileInfo only = Assert.Single(_folder.GetFiles("*", SearchOption.AllDirectories));
        Assert.Equal([1, 2, 3], await File.ReadAllBytesAsync(only.FullName));
    }

    [Fact]
    public async Task A_folder_that_hangs_gets_only_a_few_calls_and_is_used_again_when_it_answers()
    {
        using var store = new FolderStore(_folder.FullName);
        System.IO.Pipelines.Pipe[] hanging = [.. Enumerable.Range(0, 16).Select(_ => new System.IO.Pipelines.Pipe())];
        Task[] calls = [.. hanging.Select(pipe => store.PutAsync("a/b", pipe.Reader.AsStream(), default))];
        var refusal = await Assert.ThrowsAsync<BackupException>(() => store.ListAsync(default));
        Assert.Contains("has not answered 16 earlier calls", refusal.Message, StringComparison.Ordinal);
        Array.ForEach(hanging, static pipe => pipe.Writer.Complete());
        await Task.WhenAll(calls).Soon();
        Assert.Equal(["a/b"], await store.ListAsync(default));
    }

    [Fact]
    public async Task A_writer_deletes_the_unfinished_files_of_old_crashes_and_nothing_else()
    {
        using var store = new FolderStore(_folder.FullName);
        string Leave(string name, int daysAgo)
        {
            string path = Path.Combine(_folder.FullName, name);
            File.WriteAllText(path, "");
            File.SetLastWriteTimeUtc(path, DateTime.UtcNow.AddDays(-daysAgo));
            return path;
        }

        string[] files =
            [Leave($"a.{Guid.NewGuid():N}.part", 2), Leave($"b.{Guid.NewGuid():N}.part", 0), Leave("film.part", 2)];
        await store.ListAsync(default);
        Assert.Equal([true, true, true], files.Select(File.Exists));
        await store.PutAsync("line/file", new MemoryStream([1]), default);
        Assert.Equal(["line/file"], await store.ListAsync(default));
        Assert.Equal([false, true, true], files.Select(File.Exists));
    }
}
