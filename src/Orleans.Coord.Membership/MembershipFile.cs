using System.Diagnostics;
using System.Text.Json;

namespace Orleans.Coord.Grains.Clustering;

/// <summary>
/// The silos of one machine, in a folder that they share. A JSON file holds the table; the silo that holds the lock of
/// the file beside it replaces the whole file. Each running silo also keeps a locked file of its own. The operating
/// system releases locks when a process ends, however it ends, so no silo matters more than another.
/// </summary>
internal sealed class MembershipFile(string folder) : ISiloTableStore, IDisposable
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(10);

    private readonly string _file = Path.Combine(folder, "silos.json");

    private FileStream? _alive;

    // The lock, if this silo has read the table and may change it next.
    private FileStream? _kept;

    /// <summary>How long others wait for that change.</summary>
    internal TimeSpan KeepsLockFor { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// When a silo starts, it declares all silos dead whose processes have ended. So it need not wait for their
    /// answers.
    /// </summary>
    public async Task InitializeAsync() =>
        await ChangeAsync(table => table.DeclareDead(row => IsGone(row.Address)));

    /// <exception cref="IOException">The folder cannot be used, or the file cannot be read.</exception>
    public async Task<SiloTable> ReadAsync()
    {
        await using FileStream gate = await LockAsync();
        return Load();
    }

    /// <exception cref="IOException">The folder cannot be used, or what the file holds cannot be read.</exception>
    public async Task<SiloTable> ReadToChangeAsync()
    {
        FileStream gate = await LockAsync();
        try
        {
            return Load();
        }
        finally
        {
            _kept = gate;
            _ = ReleaseAsync(gate);
        }
    }

    /// <exception cref="IOException">The folder cannot be used, or the file cannot be read.</exception>
    public async Task<bool> ChangeAsync(Func<SiloTable, bool> change)
    {
        await using FileStream gate = await LockAsync();
        SiloTable table = Load();
        if (!change(table))
        {
            return false;
        }

        Save(table);
        return true;
    }

    public void ShowAlive(string silo) => _alive ??= new FileStream(
        AliveFile(silo), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, 1, FileOptions.DeleteOnClose);

    public void Dispose()
    {
        _alive?.Dispose();
        Interlocked.Exchange(ref _kept, null)?.Dispose();
    }

    private bool IsGone(string silo)
    {
        try
        {
            using FileStream stream = new(
                AliveFile(silo), FileMode.Open, FileAccess.ReadWrite, FileShare.None, 1, FileOptions.DeleteOnClose);
            return true;
        }
        catch (FileNotFoundException)
        {
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }

    private string AliveFile(string silo) => Path.Combine(folder, silo.Replace(':', '-') + ".alive");

    private async Task<FileStream> LockAsync()
    {
        Directory.CreateDirectory(folder);
        string path = Path.Combine(folder, "silos.lock");
        long began = Stopwatch.GetTimestamp();
        while (true)
        {
            if (Interlocked.Exchange(ref _kept, null) is { } kept)
            {
                return kept;
            }

            try
            {
                return new FileStream(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None);
            }
            catch (IOException) when (Stopwatch.GetElapsedTime(began) < _patience)
            {
                await Task.Delay(_pause);
            }
        }
    }

    private async Task ReleaseAsync(FileStream gate)
    {
        await Task.Delay(KeepsLockFor);
        if (Interlocked.CompareExchange(ref _kept, null, gate) == gate)
        {
            await gate.DisposeAsync();
        }
    }

    private SiloTable Load()
    {
        if (!File.Exists(_file))
        {
            return new SiloTable();
        }

        try
        {
            return SiloTable.Parse(File.ReadAllBytes(_file));
        }
        catch (JsonException e)
        {
            throw new IOException(
                $"The list of silos in {_file} cannot be read ({e.Message}). Stop all silos of this folder, delete the "
                + "file and start them again. It contains nothing but the list of running silos.", e);
        }
    }

    private void Save(SiloTable table)
    {
        string aside = _file + ".new";
        using (FileStream stream = File.Create(aside))
        {
            stream.Write(table.ToBytes());
            stream.Flush(flushToDisk: true);
        }

        File.Move(aside, _file, overwrite: true);
    }
}
