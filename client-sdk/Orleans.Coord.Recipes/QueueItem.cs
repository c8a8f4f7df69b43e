namespace Orleans.Coord.Recipes;

/// <summary>
/// An entry of a queue that this consumer has taken. Others cannot take it until it is disposed without
/// <see cref="CompleteAsync(Action{CoordTransaction}, CancellationToken)"/>, or the session is lost.
/// </summary>
public abstract class QueueItem : IAsyncDisposable
{
    /// <summary>For tests that replace it. Queues create their own.</summary>
    protected QueueItem()
    {
    }

    /// <summary>The entry's data.</summary>
    public abstract ReadOnlyMemory<byte> Data { get; }

    /// <summary>How often the entry has been taken, including this time. kazoo's consumers do not count.</summary>
    public virtual int Attempt => 1;

    /// <summary>
    /// Rises each time an entry is taken, even if it is the same entry. Other stores can use it to refuse a late write.
    /// </summary>
    public abstract long FencingToken { get; }

    /// <summary>
    /// Cancelled when the entry is lost to other consumers. Completing the entry or returning it to the queue does not
    /// cancel the token.
    /// </summary>
    public abstract CancellationToken HandleLostToken { get; }

    /// <summary>False once the entry is completed, returned to the queue, or known to be lost.</summary>
    public abstract bool IsHeld { get; }

    /// <summary>
    /// Removes the entry for good, if it is still held. This happens once, even if a connection breaks.
    /// </summary>
    /// <param name="with">Adds writes that either happen with the removal or not at all. It may run several times, but
    /// only one run counts.</param>
    /// <param name="cancellationToken">Stops waiting. The entry may still be removed.</param>
    /// <exception cref="TransactionFailedException">It was no longer held, or an added write was refused.</exception>
    /// <exception cref="SessionLostException">The session has expired. Another consumer may get the entry.</exception>
    /// <exception cref="InvalidOperationException">It was already completed or returned to the queue.</exception>
    public abstract Task CompleteAsync(
        Action<CoordTransaction>? with = null, CancellationToken cancellationToken = default);

    /// <summary>Removes the entry for good, like the other overload.</summary>
    /// <param name="cancellationToken">Stops waiting. The entry may still be removed.</param>
    public Task CompleteAsync(CancellationToken cancellationToken) => CompleteAsync(null, cancellationToken);

    /// <summary>
    /// Returns the entry to the queue, unless it was completed. It keeps its place there, and can be taken again after
    /// <see cref="CoordQueueOptions.RetryDelay"/>. After its last attempt it moves to
    /// <see cref="CoordQueueOptions.DeadLetterPath"/> instead.
    /// </summary>
    public abstract ValueTask DisposeAsync();
}
