using System.Runtime.CompilerServices;

namespace Orleans.Coord.Grains;

/// <summary>Streams of changes over grains, from Orleans clients and silos alike.</summary>
public static class ZnodeWatch
{
    private static readonly TimeSpan _firstPause = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan _longestPause = TimeSpan.FromSeconds(2);

    /// <summary>
    /// Returns every change of a znode, or of its whole subtree, after the given zxid, in order. No change is lost or
    /// comes twice, even if connections break, the leader fails or silos leave. Does not end by itself.
    /// </summary>
    /// <param name="znode">The znode, which need not be there.</param>
    /// <param name="scope">How far to watch.</param>
    /// <param name="since">
    /// Where to begin. To continue from a read, pass its <c>Zxid</c>. With null, the stream begins with the first write
    /// that was not acknowledged before this call. To continue later, even in another process, keep the zxid of the
    /// last write whose changes you have all handled.
    /// </param>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <exception cref="ZnodeHistoryLostException">
    /// The replica no longer has all of these changes: they are too old, or there were too many since. Read again, and
    /// watch from there.
    /// </exception>
    /// <exception cref="ZnodeException">An argument or a credential was refused.</exception>
    public static async IAsyncEnumerable<ZnodeChange> WatchAsync(
        this IZnodeGrain znode,
        ZnodeScope scope = ZnodeScope.Znode,
        long? since = null,
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(znode);
        await using var reader = new Reader(znode, scope, since, cancellationToken);
        while (true)
        {
            foreach (ZnodeChange change in await reader.ReadAsync().ConfigureAwait(false))
            {
                yield return change;
            }
        }
    }

    /// <summary>Whether another attempt, perhaps at another silo, may succeed.</summary>
    internal static bool IsPassing(Exception e) => e switch
    {
        ZnodeException refusal => refusal.Code is CoordErrorCode.ConnectionLoss or CoordErrorCode.ThrottledOp,
        ReplicaRefusedException or OrleansException or EnumerationAbortedException or TimeoutException => true,
        OperationCanceledException or IOException => true,
        _ => false,
    };

    /// <summary>A stream that continues from where it was each time it breaks.</summary>
    private sealed class Reader(IZnodeGrain znode, ZnodeScope scope, long? since, CancellationToken cancellationToken)
        : IAsyncDisposable
    {
        private IAsyncEnumerator<ZnodeChanges>? _stream;
        private TimeSpan _pause = _firstPause;
        private long? _since = since;

        public async Task<ZnodeChange[]> ReadAsync()
        {
            while (true)
            {
                cancellationToken.ThrowIfCancellationRequested();
                try
                {
                    _since ??= await znode.SyncAsync().ConfigureAwait(false);
                    _stream ??= await OpenAsync(_since.Value).ConfigureAwait(false);
                    if (await _stream.MoveNextAsync().ConfigureAwait(false))
                    {
                        _pause = _firstPause;
                        ZnodeChanges next = _stream.Current;
                        _since = Math.Max(_since.Value, next.UpTo);
                        return next.Changes;
                    }
                }
                catch (Exception e) when (IsPassing(e) && !cancellationToken.IsCancellationRequested)
                {
                    // Continues through another grain.
                }

                await LetGoAsync().ConfigureAwait(false);
                await Task.Delay(_pause, cancellationToken).ConfigureAwait(false);
                _pause = TimeSpan.FromTicks(Math.Min(2 * _pause.Ticks, _longestPause.Ticks));
            }
        }

        public async ValueTask DisposeAsync() => await LetGoAsync().ConfigureAwait(false);

        private async Task<IAsyncEnumerator<ZnodeChanges>> OpenAsync(long from)
        {
            IZnodeWatchGrain grain = await znode.GetWatchAsync(Guid.NewGuid()).ConfigureAwait(false);
            return grain.ReadAsync(znode.GetPrimaryKeyString(), scope, from, cancellationToken)
                .GetAsyncEnumerator(cancellationToken);
        }

        private async ValueTask LetGoAsync()
        {
            IAsyncEnumerator<ZnodeChanges>? broken = _stream;
            _stream = null;
            try
            {
                if (broken is not null)
                {
                    await broken.DisposeAsync().ConfigureAwait(false);
                }
            }
            catch (Exception)
            {
                // An error does no harm here: the silo drops a stream that nobody reads.
                // Nothing is left to let go of.
            }
        }
    }
}
