namespace Orleans.Coord.Recipes;

/// <summary>
/// Waits until a place in the line has its turn. Later contenders stand behind the place. So the first answer after the
/// place was taken counts every contender that it will ever wait for. The lock is granted when the last of them is
/// deleted and no earlier one is left. No earlier one is left if there was only one, or if this session has held the
/// lock after them (<see cref="LineFront"/>). If the waiter does not know, it asks again. It does so as soon as the
/// last but one is deleted, while the last one still holds the lock, so that it knows in time.
/// </summary>
/// <remarks>
/// If the last of them is a holder of the same session, the waiter need not wait for the delete. That holder excludes
/// all others, so nobody is before it, and nobody can come between the two. It hands the lock over when it releases.
/// </remarks>
internal sealed class Turn(ICoordClient client, LookAhead ahead, CreatedZnode own, LineFront front, bool takesOver)
{
    private readonly string _name = Paths.NameOf(own.Path);

    /// <summary>The place's znode.</summary>
    public CreatedZnode Own => own;

    /// <summary>The last watch on the place; null if it never waited.</summary>
    public Task<WatchEvent>? OwnChanged { get; private set; }

    /// <summary>
    /// Returns true if the lock is granted, false if others come first, and null if somebody else deleted the place.
    /// </summary>
    /// <param name="asked">The first question, if it was sent together with the create. The answer may not know the
    /// place yet.</param>
    /// <param name="wait">How long to wait for others.</param>
    public async Task<bool?> WaitAsync(Task<PlaceInLine?>? asked, WaitLimit wait)
    {
        PlaceInLine? place = asked is null ? null : await asked.ConfigureAwait(false);
        while (true)
        {
            place ??= await ahead.AskAsync(_name, wait.MayWait, wait.Token).ConfigureAwait(false);
            if (place is null)
            {
                return null;
            }

            if (place.Ahead == 0)
            {
                return Granted();
            }

            if (!wait.MayWait)
            {
                return false;
            }

            if (place.Last is { } last && await IsFreeAfterAsync(place, last, wait).ConfigureAwait(false))
            {
                return Granted();
            }

            place = null;
        }
    }

    private bool Granted()
    {
        if (!Contender.Parse(_name).IsShared)
        {
            // No earlier contender is left. That is not certain when a reader gets the lock.
            front.Advance(own.Stat.Czxid);
        }

        return true;
    }

    /// <summary>Waits for a change. Returns true if it grants the lock, and false if it must ask again.</summary>
    private async Task<bool> IsFreeAfterAsync(PlaceInLine place, Watched<Stat> last, WaitLimit wait)
    {
        OwnChanged = place.Own.Changed;
        bool isOfSession = last.Value.EphemeralOwner == own.Stat.EphemeralOwner;
        Task? handOver = takesOver && isOfSession ? front.WaitForHandOver(last.Value.Czxid) : null;
        try
        {
            await wait.UntilAsync(Task.WhenAny(
                place.Own.Changed, last.Changed, place.LastButOne?.Changed ?? last.Changed, handOver ?? last.Changed))
                .ConfigureAwait(false);
        }
        finally
        {
            if (handOver is not null)
            {
                front.StopWaiting(last.Value.Czxid);
            }
        }

        // The state checks the clock, so a process that wakes from a pause takes nothing over.
        if (handOver is { IsCompleted: true } && !place.Own.Changed.IsCompleted
            && client.State == SessionState.Connected)
        {
            return true;
        }

        // The end of this session also deletes its holder, and the event for this place may come second.
        if (!last.Changed.IsCompleted || (isOfSession && front.Released != last.Value.Czxid))
        {
            return false;
        }

        // Events come in the order of the writes. If the place had been deleted earlier, that would be known by now.
        // Events that are delivered after a reconnect have no zxid and no order.
        WatchEvent change = await last.Changed.ConfigureAwait(false);
        return change is { Kind: WatchEventKind.Deleted, Zxid: > 0 }
            && !place.Own.Changed.IsCompleted
            && (place.Ahead == 1 || front.Zxid >= last.Value.Czxid);
    }
}
