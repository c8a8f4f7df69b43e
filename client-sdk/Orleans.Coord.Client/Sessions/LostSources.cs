namespace Orleans.Coord.Client;

/// <summary>
/// Cancellation sources that are cancelled with the session, and at once. A source linked to the session's token would
/// depend on a callback, which a starved thread pool runs late.
/// </summary>
/// <param name="session">The source of the session's own token, which is cancelled first.</param>
internal sealed class LostSources(CancellationTokenSource session)
{
    private readonly Lock _gate = new();
    private readonly HashSet<CancellationTokenSource> _sources = [];
    private bool _ended;

    public CancellationToken Token { get; } = session.Token;

    public CancellationTokenSource New()
    {
        var source = new Source(this);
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

    /// <summary>Cancels all tokens now. Their callbacks run on other threads, and the task waits for them.</summary>
    public Task CancelAllAsync()
    {
        lock (_gate)
        {
            _ended = true;
            Task[] callbacks = [session.CancelAsync(), .. _sources.Select(static source => source.CancelAsync())];
            _sources.Clear();
            return Task.WhenAll(callbacks);
        }
    }

    private void Remove(CancellationTokenSource source)
    {
        lock (_gate)
        {
            _sources.Remove(source);
        }
    }

    private sealed class Source(LostSources owner) : CancellationTokenSource
    {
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
