using Orleans.Coord.Replication;

namespace Orleans.Coord.Gateway;

/// <summary>
/// The outputs that one turn wrote to, for a host's pump:
/// <code>
/// ICoordFrontend.FlushLater(output) => _outputs.Add(output);      // called within the turn
///
/// ...the turn's work...
/// List&lt;ITurnOutput&gt;? written = _outputs.EndTurn();               // the turn's last act
/// ...let the next turn begin...
/// _outputs.Flush(written);                                        // outside of the turn
/// </code>
/// </summary>
public sealed class TurnOutputs
{
    // The outputs that one thread sends at once.
    private const int Piece = 128;

    private readonly EventSender _events = new(Environment.ProcessorCount);
    private List<ITurnOutput> _current = [];
    private List<ITurnOutput>? _spare = [];

    /// <summary>How many outputs the turn has written to. Part of the turn.</summary>
    public int Count => _current.Count;

    /// <summary>Records an output that the turn wrote to. Part of the turn.</summary>
    public void Add(ITurnOutput output) => _current.Add(output);

    /// <summary>Ends the turn for all recorded outputs.</summary>
    /// <returns>What to give to <see cref="Flush"/>; null if the turn wrote nothing.</returns>
    public List<ITurnOutput>? EndTurn()
    {
        if (_current.Count == 0)
        {
            return null;
        }

        List<ITurnOutput> written = _current;
        _current = Interlocked.Exchange(ref _spare, null) ?? [];
        if (written.Count > Piece)
        {
            written.RemoveAll(TryEndAsWatcher);
        }

        foreach (ITurnOutput output in written)
        {
            output.EndTurn();
        }

        return written;
    }

    /// <summary>Sends what the turn wrote. Called outside the turn, while the next one may run.</summary>
    public void Flush(List<ITurnOutput>? written)
    {
        if (written is null)
        {
            return;
        }

        if (written.Count > Piece)
        {
            // Each one takes a system call, and this thread may have other sockets to read.
            for (int first = 0; first < written.Count; first += Piece)
            {
                ITurnOutput[] piece = [.. written[first..Math.Min(written.Count, first + Piece)]];
                ThreadPool.UnsafeQueueUserWorkItem(Send, piece, preferLocal: false);
            }
        }
        else
        {
            foreach (ITurnOutput output in written)
            {
                output.Flush();
            }
        }

        written.Clear();
        Volatile.Write(ref _spare, written);
    }

    // Replies must not wait until thousands of watchers have their events.
    private bool TryEndAsWatcher(ITurnOutput output)
    {
        if (!output.HasOnlyEvents)
        {
            return false;
        }

        output.EndTurn();
        _events.Add(output);
        return true;
    }

    private static void Send(ITurnOutput[] outputs)
    {
        foreach (ITurnOutput output in outputs)
        {
            output.Flush();
        }
    }
}
