using System.Buffers;
using System.IO.Pipelines;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>Hands an Orleans client's messages over only after <see cref="CallJudge"/> has read them.</summary>
/// <param name="inner">The client's greeting, and then its messages.</param>
/// <param name="types">The types that it may name.</param>
/// <param name="gateways">The silos that it may name.</param>
/// <param name="refused">Learns what was wrong. The input then ends.</param>
internal sealed class JudgedReader(PipeReader inner, CallTypes types, NamedGateways gateways, Action<string> refused)
    : PipeReader, IDisposable
{
    // What Orleans keeps for a new client.
    private const int ClientBytes = 64 << 10;

    private readonly ClientClaims _claims = new(gateways) { HeapBytes = ClientBytes };
    private ReadOnlySequence<byte> _given;

    // The bytes at the start of the input that are judged. Orleans decodes a message only when all of it is there.
    private long _judged;
    private bool _hasGreeted;

    /// <summary>Counts the client's bytes, and holds its calls back while the heap is full.</summary>
    public CallIntake? Intake { get; init; }

    /// <summary>The names of all clients.</summary>
    public ClientNames? Names { get; init; }

    /// <summary>The connection has ended.</summary>
    public void Dispose()
    {
        if (_hasGreeted)
        {
            Names?.Leave(_claims.Name);
        }
    }

    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        ReadResult read = Judge(await inner.ReadAsync(cancellationToken));
        (long heapBytes, _claims.HeapBytes) = (_claims.HeapBytes, 0);
        return Intake is null || read.Buffer.IsEmpty || await Intake.AdmitAsync(_given.Length, _judged, heapBytes)
            ? read
            : End();
    }

    // Calls may have to wait for room.
    public override bool TryRead(out ReadResult result)
    {
        result = default;
        return false;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        _judged -= _given.Slice(0, consumed).Length;
        Intake?.Decoded();
        inner.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => inner.CancelPendingRead();

    public override void Complete(Exception? exception = null) => inner.Complete(exception);

    private ReadResult Judge(in ReadResult read)
    {
        _given = read.Buffer;

        // The inner reader may give less than it gave before.
        var reader = new SequenceReader<byte>(_given.Slice(Math.Min(_judged, _given.Length)));
        int header = 0;
        while ((!_hasGreeted || reader.TryReadLittleEndian(out header))
            && reader.TryReadLittleEndian(out int body) && (long)header + body <= reader.Remaining)
        {
            if (FaultOf(reader.UnreadSequence, header, body) is { } fault)
            {
                refused(fault);
                return End();
            }

            reader.Advance((long)header + body);
            _judged += (_hasGreeted ? 2 : 1) * sizeof(int) + (long)header + body;
            _hasGreeted = true;
        }

        return read;
    }

    private ReadResult End() => new(_given = _given.Slice(0, 0), isCanceled: false, isCompleted: true);

    private string? TakeName() =>
        Names?.TryEnter(_claims.Name) == false ? "its name has the same hash as those of several other clients" : null;

    private string? FaultOf(in ReadOnlySequence<byte> message, int header, int body) =>
        header < 0 || body < 0 ? "its message has a negative length"
        : !_hasGreeted ? CallJudge.FaultOfGreeting(types, message.Slice(0, body), _claims) ?? TakeName()
        : CallJudge.FaultOfHeader(types, message.Slice(0, header), _claims)
            ?? CallJudge.FaultOfBody(types, message.Slice(header, body), _claims);
}
