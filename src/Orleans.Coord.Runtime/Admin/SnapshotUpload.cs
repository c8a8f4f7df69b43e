using Orleans.Coord.Wal;

namespace Orleans.Coord.Runtime.Admin;

/// <summary>Stores a snapshot that an operator sends, so that nothing else has to wait for a slow client.</summary>
/// <param name="disk">The disk of the file.</param>
/// <param name="reserveBytes">What must stay free there.</param>
/// <param name="patience">How long to wait for the next mebibyte.</param>
internal sealed class SnapshotUpload(IDisk disk, long reserveBytes, TimeSpan patience)
{
    private const int CopyBytes = 1 << 20;

    /// <summary>Copies it into a file. Returns why that has failed, or null.</summary>
    public async Task<string?> ReceiveAsync(Stream snapshot, string copy, CancellationToken cancellationToken)
    {
        await using FileStream file = File.Create(copy);
        byte[] buffer = new byte[CopyBytes];
        int? read;
        while ((read = await TryReadAsync(snapshot, buffer, cancellationToken)) > 0)
        {
            // The snapshot needs its space twice: here and in the log.
            if (disk.FreeBytes(Path.GetDirectoryName(copy)!) < reserveBytes + file.Length + CopyBytes)
            {
                return "The disk does not have enough space for the snapshot and its copy in the log.";
            }

            await file.WriteAsync(buffer.AsMemory(0, read.Value), cancellationToken);
        }

        return read is null ? "The upload has stalled. Nothing was restored. Try again." : null;
    }

    // Returns null if it takes too long. Kestrel's least rate is an average, so a large upload could stall for days.
    private async Task<int?> TryReadAsync(Stream snapshot, byte[] buffer, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(patience);
        try
        {
            return await snapshot.ReadAtLeastAsync(buffer, buffer.Length, throwOnEndOfStream: false, deadline.Token);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return null;
        }
    }
}
