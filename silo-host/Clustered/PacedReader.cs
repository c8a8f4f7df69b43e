using System.Buffers;
using System.Diagnostics;
using System.IO.Pipelines;

namespace Orleans.Coord.SiloHost.Clustered;

/// <summary>
/// Hands an Orleans client's calls over in small portions. Orleans would take in all calls that a client has sent, and
/// they would wait in the thread pool, which serves all other clients too. A portion waits until the thread pool has
/// done what waited before it, and until the client has read enough of its answers. While the replica has much to do,
/// a client with many calls waits a little longer: a call that Orleans has taken in cannot be refused without its work.
/// </summary>
/// <param name="inner">The client's calls.</param>
/// <param name="answers">The answers to them.</param>
/// <param name="isBusy">Whether the replica has much to do for Orleans clients.</param>
internal sealed class PacedReader(PipeReader inner, PacedWriter answers, Func<bool> isBusy) : PipeReader
{
    // Some calls must pass all the time, for instance those that keep a session alive.
    private const int LongestDelayMs = 200;

    // About twenty calls. Each lets the thread pool do several things.
    private const int PortionBytes = 4 << 10;

    // A portion usually takes a fraction of a millisecond.
    private const int SlowPortionMs = 3;

    private ReadOnlySequence<byte> _given;
    private long _givenAt;

    // What was given before and not taken, because it is a part of a larger call.
    private long _left;

    // Whether more calls wait than were given. The rest of a single large call does not count.
    private bool _hasMore;

    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        long asked = Stopwatch.GetTimestamp();
        for (int delay = 0; _hasMore && isBusy() && delay < LongestDelayMs; delay++)
        {
            await Task.Delay(1, CancellationToken.None);
        }

        await answers.Written.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        TimeSpan waited = Stopwatch.GetElapsedTime(asked);
        if (_left < PortionBytes && ThreadPool.PendingWorkItemCount > 0)
        {
            await Task.Yield();
        }

        // The last portion was slow: it made new grains, or the processors are busy. Others get twice that time.
        double tookMs = (Stopwatch.GetElapsedTime(_givenAt) - waited).TotalMilliseconds;
        if (_hasMore && tookMs > SlowPortionMs)
        {
            await Task.Delay((int)Math.Min(2 * tookMs, LongestDelayMs), CancellationToken.None);
        }

        return Portion(await inner.ReadAsync(cancellationToken));
    }

    public override bool TryRead(out ReadResult result)
    {
        bool isThere = inner.TryRead(out result);
        result = isThere ? Portion(result) : result;
        return isThere;
    }

    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        _left = _given.Slice(consumed).Length;
        _hasMore &= _left < _given.Length;
        inner.AdvanceTo(consumed, examined);
    }

    public override void CancelPendingRead() => inner.CancelPendingRead();

    public override void Complete(Exception? exception = null) => inner.Complete(exception);

    private ReadResult Portion(in ReadResult read)
    {
        long most = _left + Math.Max(_left, PortionBytes);
        bool isAll = read.Buffer.Length <= most;
        _hasMore = !isAll;
        _givenAt = Stopwatch.GetTimestamp();
        _given = isAll ? read.Buffer : read.Buffer.Slice(0, most);
        return new ReadResult(_given, read.IsCanceled, read.IsCompleted && isAll);
    }
}
