using System.Runtime.CompilerServices;
using Orleans.Coord.Gateway;
using Orleans.Coord.Server.Grid;

namespace Orleans.Coord.Grains.Tests;

public sealed class ConnectionCarrierTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(4)]
    public async Task A_stop_does_not_wait_for_calls_that_were_lost(int bytesRead)
    {
        using var wire = new ClosedWire();
        using var ending = new CancellationTokenSource();
        var grain = new SilentGrain();
        Task passing = ConnectionCarrier.PassAsync(wire, new SessionLink(grain), new byte[16], bytesRead, ending);

        await ending.CancelAsync();

        await passing.WaitAsync(Eventually.Patience);
        Assert.True(grain.IsClosed);
    }

    private sealed class SilentGrain : ISessionGrain
    {
        public bool IsClosed { get; private set; }

        public Task<SessionOutput> SendAsync(long number, long received, byte[] frames, bool wantsOutput) =>
            new TaskCompletionSource<SessionOutput>().Task;

        public async IAsyncEnumerable<SessionOutput> ReceiveAsync(
            long after, [EnumeratorCancellation] CancellationToken cancellationToken = default)
        {
            yield return await new TaskCompletionSource<SessionOutput>().Task;
        }

        public Task CloseAsync() => Task.FromResult(IsClosed = true);
    }

    private sealed class ClosedWire : ClientWire
    {
        public override long Delivered => 0;

        public override ValueTask<int> ReceiveAsync(Memory<byte> room) => ValueTask.FromResult(0);

        public override ValueTask SendAsync(ReadOnlyMemory<byte> bytes) => ValueTask.CompletedTask;

        public override void EndSending()
        {
        }

        public override void Abort()
        {
        }

        public override void Dispose()
        {
        }
    }
}
