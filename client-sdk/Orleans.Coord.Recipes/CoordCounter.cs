using System.Globalization;
using System.Text;

namespace Orleans.Coord.Recipes;

/// <summary>
/// A 64-bit number that many clients can change at the same time without losing a change. It is decimal text in one
/// znode, like kazoo's counter. Additions at the same time through one client or data source share a write.
/// </summary>
/// <remarks>
/// If a connection breaks during a change and the server cannot tell what became of it, the change ends with
/// <see cref="OutcomeUnknownException"/>. If you only need fresh numbers, <see cref="CoordSequence"/> is faster.
/// </remarks>
public sealed class CoordCounter : ICoordCounter
{
    private readonly CoordValue _value;

    /// <summary>Prepares a counter. Sends nothing yet.</summary>
    /// <param name="client">The session to read and write with.</param>
    /// <param name="path">The znode that holds the counter. If it does not exist, the counter is 0.</param>
    public CoordCounter(ICoordClient client, string path) => _value = new CoordValue(client, path);

    /// <summary>
    /// Like the other constructor, but uses the sessions of a data source. If one is lost, it uses the next.
    /// </summary>
    /// <param name="source">The sessions to use, one after the other.</param>
    /// <param name="path">The znode that holds the counter. If it does not exist, the counter is 0.</param>
    public CoordCounter(CoordDataSource source, string path) => _value = new CoordValue(source, path);

    /// <summary>The znode that holds the counter.</summary>
    public string Path => _value.Path;

    /// <summary>Reads the counter.</summary>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <exception cref="FormatException">The znode holds no number.</exception>
    public async Task<long> GetAsync(CancellationToken cancellationToken = default) =>
        Read((await _value.GetAsync(cancellationToken).ConfigureAwait(false))?.Data);

    /// <summary>Adds 1 and returns the sum.</summary>
    /// <param name="cancellationToken">Stops waiting. The change may still happen.</param>
    /// <exception cref="OutcomeUnknownException">The connection was lost before the answer came.</exception>
    public Task<long> IncrementAsync(CancellationToken cancellationToken = default) => AddAsync(1, cancellationToken);

    /// <summary>Adds a number and returns the sum.</summary>
    /// <param name="delta">What to add; may be negative.</param>
    /// <param name="cancellationToken">Stops waiting. The change may still happen.</param>
    /// <exception cref="OverflowException">The sum does not fit into 64 bits. Nothing has changed.</exception>
    /// <exception cref="FormatException">The znode holds no number.</exception>
    /// <exception cref="OutcomeUnknownException">The connection was lost before the answer came.</exception>
    public async Task<long> AddAsync(long delta, CancellationToken cancellationToken = default)
    {
        long sum = 0;
        await ValueWriters.ChangeAsync(_value, old => Write(sum = checked(Read(old?.Data) + delta)), cancellationToken)
            .ConfigureAwait(false);
        return sum;
    }

    /// <summary>Sets the counter, whatever it was.</summary>
    /// <param name="value">The new value.</param>
    /// <param name="cancellationToken">Stops waiting. The change may still happen.</param>
    /// <exception cref="OutcomeUnknownException">The connection was lost before the answer came.</exception>
    public Task SetAsync(long value, CancellationToken cancellationToken = default) =>
        _value.SetAsync(Write(value), cancellationToken);

    /// <summary>Sets the counter if it has the expected value. Returns false if it has another.</summary>
    /// <param name="value">The new value.</param>
    /// <param name="expected">The value that it must have.</param>
    /// <param name="cancellationToken">Stops waiting. The change may still happen.</param>
    /// <exception cref="FormatException">The znode holds no number.</exception>
    /// <exception cref="OutcomeUnknownException">The connection was lost before the answer came.</exception>
    public async Task<bool> TrySetAsync(long value, long expected, CancellationToken cancellationToken = default)
    {
        while (true)
        {
            ZnodeData? old = await _value.GetAsync(cancellationToken).ConfigureAwait(false);
            if (Read(old?.Data) != expected)
            {
                return false;
            }

            if (await _value.TrySetAsync(Write(value), old, cancellationToken).ConfigureAwait(false))
            {
                return true;
            }
        }
    }

    private static long Read(ReadOnlyMemory<byte>? data) => data is not { Length: > 0 } text
        ? 0
        : long.Parse(text.Span, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);

    private static byte[] Write(long value) => Encoding.UTF8.GetBytes(value.ToString(CultureInfo.InvariantCulture));
}
