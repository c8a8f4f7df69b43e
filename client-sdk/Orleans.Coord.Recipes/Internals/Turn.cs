namespace Orleans.Coord.Recipes;

/// <summary>
/// Waits until a place in the line has its turn. Later contenders stand behind the place. So the first answer after the
/// place was taken counts every contender that it will ever wait for. The lock is granted when the last of them is
/// deleted and no earlier one is left. No earlier one is left if there was only one, or if this session has held the
/// lock after them (<see cref="LineFront"/>). If the waiter does not know, it asks again. It does so as soon as the
/// last but one is deleted, while the last one still holds the lock, so that it knows in time.
/// </summary>
internal sealed class Turn(LookAhead ahead, CreatedZnode own, LineFront front)
{
    private readonly string _name = Paths.NameOf(own.Path);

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
        await wait.UntilAsync(Task.WhenAny(place.Own.Changed, last.Changed, place.LastButOne?.Changed ?? last.Changed))
            .ConfigureAwait(false);
        if (!last.Changed.IsCompleted)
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
