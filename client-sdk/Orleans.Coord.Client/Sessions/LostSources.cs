namespace Orleans.Coord.Client;

/// <summary>
/// Cancellation sources that are cancelled with the session. A source linked to the session's token would be one of
/// that token's callbacks, and would wait for any other that blocks.
/// </summary>
/// <param name="session">The source of the session's own token, which is cancelled first.</param>
internal sealed class LostSources(CancellationTokenSource session)
{
    private readonly Lock _gate = new();
    private readonly HashSet<Source> _sources = [];
    private long _made;
    private bool _ended;

    public CancellationToken Token { get; } = session.Token;

    /// <summary>Whether no source is in use. Each handle has one until it is released.</summary>
    public bool IsEmpty
    {
        get
        {
            lock (_gate)
            {
                return _sources.Count == 0;
            }
        }
    }

    public CancellationTokenSource New()
    {
        var source = new Source(this, Interlocked.Increment(ref _made));
        lock (_gate)
        {
            if (_ended)
            {
                source.Cancel();
            }
            else
            {
                _sources.Add(source);
            }
        }

        return source;
    }

    /// <summary>Cancels all tokens now. The task waits for the callbacks of those that this call cancels.</summary>
    public Task CancelAllAsync()
    {
        CancellationTokenSource[] all;
        lock (_gate)
        {
            _ended = true;
            // A work's source is newer than that of its handle, and follows that too. It comes first, so that its
            // callbacks do not run among those of the handle's token.
            all = [session, .. _sources.OrderByDescending(static source => source.Number)];
        }

        return TokenThreads.CancelAsync(all);
    }

    private void Remove(Source source)
    {
        lock (_gate)
        {
            _sources.Remove(source);
        }
    }

    private sealed class Source(LostSources owner, long number) : CancellationTokenSource
    {
        public long Number => number;

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                owner.Remove(this);
            }

            base.Dispose(disposing);
        }
    }
}
