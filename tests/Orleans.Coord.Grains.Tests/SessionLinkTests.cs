using System.Threading.Channels;

namespace Orleans.Coord.Grains.Tests;

/// <summary>The caller's end of a connection, against a grain whose answers and stream the test decides.</summary>
public sealed class SessionLinkTests
{
    private readonly ScriptedGrain _grain = new();
    private readonly Channel<byte[]?> _batches = Channel.CreateUnbounded<byte[]?>();
    private readonly Channel<byte> _taken = Channel.CreateUnbounded<byte>();
    private readonly Task _running;

    public SessionLinkTests() => _running = new SessionLink(_grain).RunAsync(
        () => _batches.Reader.ReadAsync(), frames => _taken.Writer.WriteAsync(frames[0]), CancellationToken.None);

    [Fact]
    public async Task An_event_that_overtakes_an_answer_waits_for_it()
    {
        Call call = await SendAsync();
        await _grain.StreamAsync(new(2, [2]));

        call.Answer.SetResult(new(1, [1]));

        Assert.Equal([1, 2], await TakeAsync(2));
    }

    [Fact]
    public async Task The_end_of_the_stream_waits_for_the_last_answer()
    {
        Call call = await SendAsync();
        await _grain.StreamAsync(new(1, []));
        _grain.End();

        call.Answer.SetResult(new(1, [1]));

        await _running.Soon();
        Assert.Equal([1], await TakeAsync(1));
    }

    [Fact]
    public async Task A_lost_answer_is_asked_for_again()
    {
        Call call = await SendAsync();
        await _grain.StreamAsync(new(2, [2]));

        call.Answer.SetException(new TimeoutException());
        Call again = await _grain.NextCallAsync();
        again.Answer.SetResult(new(1, [1]));

        Assert.Equal((1, true), (again.Number, again.WantsOutput));
        Assert.Equal([1, 2], await TakeAsync(2));
    }

    [Fact]
    public async Task A_batch_that_has_queued_up_does_not_wait_for_its_reply()
    {
        Call first = await SendAsync();
        _batches.Writer.TryWrite([0]);

        first.Answer.SetResult(new(1, [1]));

        Call second = await _grain.NextCallAsync();
        Assert.Equal((true, false, 1), (first.WantsOutput, second.WantsOutput, second.Received));
    }

    [Fact]
    public async Task A_silo_whose_answers_have_no_result_sends_all_in_its_stream()
    {
        (await SendAsync()).Answer.SetResult(default);

        await _grain.StreamAsync(new(1, [1]));

        Assert.Equal([1], await TakeAsync(1));
        Assert.Equal(2, (await SendAsync()).Number);
    }

    private Task<Call> SendAsync()
    {
        _batches.Writer.TryWrite([0]);
        return _grain.NextCallAsync();
    }

    private Task<byte[]> TakeAsync(int count) =>
        _taken.Reader.ReadAllAsync().Take(count).ToArrayAsync().AsTask().Soon();

    private sealed record Call(long Number, long Received, bool WantsOutput)
    {
        public TaskCompletionSource<SessionOutput> Answer { get; } = new();
    }

    private sealed class ScriptedGrain : ISessionGrain
    {
        private readonly Channel<Call> _calls = Channel.CreateUnbounded<Call>();

        // The link reads on the writer's thread, so it has seen an output when the write returns.
        private readonly Channel<SessionOutput> _stream =
            Channel.CreateUnbounded<SessionOutput>(new() { AllowSynchronousContinuations = true });

        public Task<Call> NextCallAsync() => _calls.Reader.ReadAsync().AsTask().Soon();

        public Task<bool> StreamAsync(SessionOutput output) => Task.Run(() => _stream.Writer.TryWrite(output));

        public void End() => _stream.Writer.Complete();

        public Task<SessionOutput> SendAsync(long number, long received, byte[] frames, bool wantsOutput)
        {
            var call = new Call(number, received, wantsOutput);
            _calls.Writer.TryWrite(call);
            return call.Answer.Task;
        }

        // A token would make the channel's continuations asynchronous.
        public IAsyncEnumerable<SessionOutput> ReceiveAsync(long after, CancellationToken cancellationToken) =>
            _stream.Reader.ReadAllAsync(CancellationToken.None);

        public Task CloseAsync() => Task.CompletedTask;
    }
}
