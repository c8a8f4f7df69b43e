using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>What TLS reads at one of Orleans' ports. Limits its handshake, and refuses a second one.</summary>
/// <param name="inner">What the other side sends.</param>
/// <param name="limits">The limits of its handshake.</param>
/// <param name="closed">Cancelled when the connection ends, so that it leaves the line for a turn.</param>
internal sealed class HandshakeReader(PipeReader inner, HandshakePace limits, CancellationToken closed) : PipeReader
{
    // OpenSSL keeps 27 bytes for each key update until the next write. Updates look like any other record.
    private const int MaxUnansweredRecords = 32_768;

    private readonly TlsRecords _records = new();

    // Null after the handshake.
    private HandshakePace? _pace = limits;
    private ReadOnlySequence<byte> _given;
    private long _taken;
    private (int Flush, int Records) _unanswered;

    /// <summary>The answers to a client. Null for another silo, which may get its answers on another link.</summary>
    public PacedWriter? Answers { get; init; }

    /// <summary>The handshake is over, or has failed. Its limits no longer apply.</summary>
    public void EndHandshake()
    {
        _records.EndHandshake();
        _pace?.End();
        _pace = null;
    }

    public override ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default) =>
        _pace is { } pace ? ReadInTurnAsync(pace, cancellationToken) : ReadRecordsAsync(cancellationToken);

    public override bool TryRead(out ReadResult result)
    {
        result = default;
        bool hasRead = _pace is null && inner.TryRead(out result);
        _given = result.Buffer;
        return hasRead;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        (ReadOnlySequence<byte> taken, _given) = (_given.Slice(0, consumed), default);
        _taken = taken.Length;
        foreach (ReadOnlyMemory<byte> bytes in taken)
        {
            Count(_records.Follow(bytes.Span));
        }

        inner.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => inner.CancelPendingRead();

    public override void Complete(Exception? exception = null) => inner.Complete(exception);

    private void Count(int records)
    {
        if (Answers?.Flushes is not { } flush)
        {
            return;
        }

        _unanswered = (flush, records + (flush == _unanswered.Flush ? _unanswered.Records : 0));
        if (_unanswered.Records > MaxUnansweredRecords)
        {
            throw new IOException("it sends too many TLS records that need no answer");
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<ReadResult> ReadRecordsAsync(CancellationToken cancellationToken)
    {
        ReadResult read = await inner.ReadAsync(cancellationToken);
        _given = read.Buffer;
        return read;
    }

    // Only what TLS has taken counts, because a trusted client may send large calls right behind its handshake.
    private async ValueTask<ReadResult> ReadInTurnAsync(HandshakePace pace, CancellationToken cancellationToken)
    {
        pace.EndTurn();
        pace.Count(_taken);
        ReadResult read = await inner.ReadAsync(cancellationToken);
        using var patience = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, closed);
        await pace.BeginTurnAsync(read.Buffer.Length, patience.Token);
        _given = read.Buffer;
        return read;
    }
}
