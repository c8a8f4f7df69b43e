namespace Orleans.Coord;

/// <summary>
/// Limits the log lines of each second, so that nobody can fill the disk. A flood of one reason does not hide another
/// reason: the last quarter of the lines is for reasons that are new in this second.
/// </summary>
/// <param name="perSecond">The limit.</param>
internal sealed class LogLines(int perSecond)
{
    private readonly HashSet<string> _reasons = [];
    private int _written;
    private int _leftOut;

    /// <summary>Whether a line with this reason may be written now. Counts it either way.</summary>
    public bool MayWrite(string reason)
    {
        lock (_reasons)
        {
            bool isNew = _written < perSecond && _reasons.Add(WithoutNumbers(reason));
            if (isNew || _written < perSecond - (perSecond / 4))
            {
                _written++;
                return true;
            }

            _leftOut++;
            return false;
        }
    }

    /// <summary>Begins a new second. Returns the number of lines that were left out in the last one.</summary>
    public int NextSecond()
    {
        lock (_reasons)
        {
            int leftOut = _leftOut;
            _reasons.Clear();
            (_written, _leftOut) = (0, 0);
            return leftOut;
        }
    }

    // A client can choose the lengths in a reason.
    private static string WithoutNumbers(string reason) => string.Concat(reason.Where(static c => !char.IsDigit(c)));
}
