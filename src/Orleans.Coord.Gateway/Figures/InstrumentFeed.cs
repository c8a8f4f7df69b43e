using System.Diagnostics;
using System.Diagnostics.Metrics;

namespace Orleans.Coord.Gateway;

/// <summary>
/// Passes times on to an instrument's listeners. If many come in a row, the listeners hear of them together: their code
/// is not in the processor's cache, so the first takes ten times as long as each of the others.
/// </summary>
/// <param name="instrument">The instrument.</param>
/// <param name="kind">Its tag <c>kind</c>; null for none.</param>
internal sealed class InstrumentFeed(Histogram<double> instrument, string? kind)
{
    private const int MostHeld = 128;
    private static readonly TimeSpan _longestHeld = TimeSpan.FromMilliseconds(250);

    private readonly Lock _gate = new();
    private readonly long[] _held = new long[MostHeld];
    private int _count;

    // Whether TellRestAsync runs. Then times may wait for it.
    private bool _holds;

    /// <summary>Adds a time in ticks of <see cref="Stopwatch"/>.</summary>
    public void Add(long ticks)
    {
        lock (_gate)
        {
            _held[_count++] = ticks;
            if (_holds && _count < MostHeld)
            {
                return;
            }

            Tell(_held.AsSpan(0, _count));
            _count = 0;
            if (_holds)
            {
                return;
            }

            _holds = true;
        }

        _ = TellRestAsync();
    }

    // Ends when no more times come.
    private async Task TellRestAsync()
    {
        long[] rest;
        do
        {
            // A grain's thread may have added the time. The rest must not wait for that grain.
            await Task.Delay(_longestHeld).ConfigureAwait(false);
            lock (_gate)
            {
                rest = _held[.._count];
                _count = 0;
                _holds = rest.Length > 0;
            }

            // Whoever adds a time does not wait for this.
            Tell(rest);
        }
        while (rest.Length > 0);
    }

    private void Tell(ReadOnlySpan<long> times)
    {
        var tag = new KeyValuePair<string, object?>("kind", kind);
        foreach (long ticks in times)
        {
            double seconds = (double)ticks / Stopwatch.Frequency;
            try
            {
                instrument.Record(seconds, kind is null ? [] : new ReadOnlySpan<KeyValuePair<string, object?>>(in tag));
            }
            catch (Exception)
            {
                // An application's listener may throw anything. That must not stop the replica.
                return;
            }
        }
    }
}
