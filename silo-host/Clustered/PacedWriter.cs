using System.IO.Pipelines;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// Writes the answers to an Orleans client, and tells whether the client reads them. Orleans would keep the answers of
/// a client that does not, without a limit.
/// </summary>
/// <param name="inner">Lets a flush wait while too much is not sent yet.</param>
/// <param name="waits">Called with each flush that waits.</param>
internal sealed class PacedWriter(PipeWriter inner, Func<Task, Task> waits) : PipeWriter
{
    /// <summary>Completes when there is room for more answers.</summary>
    public Task Written { get; private set; } = Task.CompletedTask;

    /// <summary>Changes with each flush.</summary>
    public int Flushes { get; private set; }

    public override bool CanGetUnflushedBytes => inner.CanGetUnflushedBytes;

    public override long UnflushedBytes => inner.UnflushedBytes;

    public override void Advance(int bytes) => inner.Advance(bytes);

    public override Memory<byte> GetMemory(int sizeHint = 0) => inner.GetMemory(sizeHint);

    public override Span<byte> GetSpan(int sizeHint = 0) => inner.GetSpan(sizeHint);

    public override void CancelPendingFlush() => inner.CancelPendingFlush();

    public override void Complete(Exception? exception = null) => inner.Complete(exception);

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        Flushes++;
        ValueTask<FlushResult> flush = inner.FlushAsync(cancellationToken);
        if (flush.IsCompleted)
        {
            return flush;
        }

        Task<FlushResult> written = flush.AsTask();
        Written = written;
        _ = waits(written);
        return new ValueTask<FlushResult>(written);
    }
}
