using System.IO.Pipelines;

namespace Orleans.Coord.Tcp;

/// <summary>Looks at the beginning of a connection that Orleans has accepted.</summary>
internal static class FirstByte
{
    // As long as Orleans waits for a TLS handshake.
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(10);

    /// <summary>The first byte, which stays unread. Null if the other side hangs up or stays silent.</summary>
    public static async Task<byte?> PeekAsync(PipeReader input)
    {
        try
        {
            using var timeout = new CancellationTokenSource(_timeout);
            ReadResult read = await input.ReadAsync(timeout.Token);
            byte? first = read.Buffer.IsEmpty ? null : read.Buffer.FirstSpan[0];
            input.AdvanceTo(read.Buffer.Start);
            return first;
        }
        catch (Exception e) when (e is OperationCanceledException or IOException)
        {
            return null;
        }
    }
}
