namespace Orleans.Coord.Gateway;

/// <summary>
/// A connection that somebody else has accepted: the port for members, or a silo that carries it here. This object owns
/// the streams.
/// </summary>
/// <param name="input">The client's bytes.</param>
/// <param name="output">Takes the replies. It may be the same stream.</param>
/// <param name="identities">What the client has proved there.</param>
/// <param name="broken">Cancelled when the connection ends by another cause than its client.</param>
internal sealed class StreamWire(
    Stream input, Stream output, IReadOnlyList<(string Scheme, string Id)> identities, CancellationToken broken)
    : ClientWire
{
    // A stream may copy all that it is given, and no budget would count that copy.
    private const int SliceBytes = 64 << 10;

    private readonly CancellationTokenSource _over = CancellationTokenSource.CreateLinkedTokenSource(broken);
    private long _delivered;

    public override IReadOnlyList<(string Scheme, string Id)> Identities => identities;

    public override long Delivered => Volatile.Read(ref _delivered);

    public override ValueTask<int> ReceiveAsync(Memory<byte> room) => input.ReadAsync(room, _over.Token);

    public override async ValueTask SendAsync(ReadOnlyMemory<byte> bytes)
    {
        try
        {
            for (int count; !bytes.IsEmpty; bytes = bytes[count..])
            {
                count = Math.Min(SliceBytes, bytes.Length);
                await output.WriteAsync(bytes[..count], _over.Token);
                Interlocked.Add(ref _delivered, count);
            }
        }
        catch (Exception e) when (e is OperationCanceledException or InvalidOperationException)
        {
            throw new IOException("the connection has ended", e);
        }
    }

    // Everything is sent. The read ends, and with it the connection.
    public override void EndSending() => Abort();

    // The caller may run a turn, so the read must not continue on its thread.
    public override void Abort()
    {
        try
        {
            _ = _over.CancelAsync();
        }
        catch (ObjectDisposedException)
        {
            // It has ended already.
        }
    }

    public override void Dispose()
    {
        _over.Cancel();
        _over.Dispose();
        input.Dispose();
        output.Dispose();
    }
}
