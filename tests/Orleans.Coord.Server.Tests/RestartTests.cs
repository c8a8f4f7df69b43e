namespace Orleans.Coord.Server.Tests;

public sealed class RestartTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("coord-restart-").FullName;

    private string[] Snapshots => [.. Directory.GetFiles(_folder, "*.snap").OrderDescending(StringComparer.Ordinal)];

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(2, 0)]
    [InlineData(2, 1)]
    [InlineData(1, 1)]
    public async Task A_start_finds_all_writes_even_if_the_newest_snapshot_is_damaged(int taken, int damaged)
    {
        var options = new CoordServerOptions { DataDirectory = _folder };
        await using (CoordServer server = await CoordServer.StartAsync(options))
        {
            await using CoordClient writer = await PatientClient.ConnectAsync(server.ConnectionString);
            for (int count = 1; count <= taken; count++)
            {
                // At first, that is the empty tree.
                string newest = Snapshots[0];
                await writer.CreateAsync($"/{count}", new byte[1000]);
                server.Silo.Replica.Pump.Inspect(static replica => replica.SnapshotSoon());
                await Eventually.TrueAsync(() => Snapshots[0] != newest, "a snapshot");
            }
        }

        foreach (string path in Snapshots[..damaged])
        {
            byte[] bytes = await File.ReadAllBytesAsync(path);
            bytes[bytes.Length / 2] ^= 1;
            await File.WriteAllBytesAsync(path, bytes);
        }

        await using CoordServer again = await CoordServer.StartAsync(options);
        await using CoordClient reader = await PatientClient.ConnectAsync(again.ConnectionString);
        Assert.Equal(damaged, again.Silo.Notes.Count);
        Assert.NotNull(await reader.ExistsAsync("/1"));
        Assert.NotNull(await reader.ExistsAsync($"/{taken}"));
    }
}
