using System.IO.Pipelines;

namespace Orleans.Coord.Grains.Links;

/// <summary>A connection's transport that counts how often bytes have arrived.</summary>
internal sealed class HeardTransport(IDuplexPipe inner) : PipeReader, IDuplexPipe
{
    private readonly PipeReader _input = inner.Input;
    private long _reads;

    /// <summary>Changes whenever bytes arrive. It is 0 before the first ones. Any thread may read it.</summary>
    public long Reads => Volatile.Read(ref _reads);

    public PipeReader Input => this;

    public PipeWriter Output => inner.Output;

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
        _reads > 0 ? _input.ReadAsync(cancellationToken) : ReadFirstAsync(cancellationToken);

    public override bool TryRead(out ReadResult result) => _input.TryRead(out result);

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    // The reader calls this once after each read, so counting here needs no continuation.
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        Volatile.Write(ref _reads, _reads == 0 ? 0 : _reads + 1);
        _input.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => _input.CancelPendingRead();

    public override void Complete(Exception? exception = null) => _input.Complete(exception);

    public override ValueTask CompleteAsync(Exception? exception = null) => _input.CompleteAsync(exception);

    // A connection that ends without a byte has one read too.
    private async ValueTask<ReadResult> ReadFirstAsync(CancellationToken cancellationToken)
    {
        ReadResult read = await _input.ReadAsync(cancellationToken);
        Volatile.Write(ref _reads, read.Buffer.IsEmpty ? 0 : 1);
        return read;
    }
}
