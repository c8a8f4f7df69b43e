namespace Orleans.Coord.Migration.Import;

/// <summary>Shows how far an import is, on one line of the terminal if there is one.</summary>
internal sealed class ProgressBar(TextWriter output)
{
    private const int Width = 30;
    private const long ShowEveryMs = 200;

    private readonly bool _isTerminal = output == Console.Error && !Console.IsErrorRedirected;

    private long _shownMs;
    private bool _onLine;

    /// <summary>Reports progress.</summary>
    /// <param name="znodes">How many znodes were read.</param>
    /// <param name="done">How much of the work is done.</param>
    /// <param name="whole">The amount of work; 0 if it is unknown.</param>
    public void Show(long znodes, long done, long whole)
    {
        long now = Environment.TickCount64;
        if (!_isTerminal || now - _shownMs < ShowEveryMs)
        {
            return;
        }

        _shownMs = now;
        _onLine = true;
        int filled = whole > 0 ? (int)(Math.Min(done, whole) * Width / whole) : 0;
        string bar = new string('#', filled).PadRight(Width, '.');
        output.Write($"\r[{bar}] {znodes} znodes ");
    }

    /// <summary>Prints a line of its own.</summary>
    public void Say(string line)
    {
        if (_onLine)
        {
            output.WriteLine();
            _onLine = false;
        }

        output.WriteLine("coord: " + line);
    }
}
