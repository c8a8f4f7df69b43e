using Orleans.Coord.Cli;

namespace Orleans.Coord.Migration.Import;

/// <summary>Shows how far an import is, on a terminal if there is one, and prints lines in between.</summary>
internal sealed class ProgressBar(TextWriter output) : IDisposable
{
    private readonly bool _isTerminal = output == Console.Error && !Console.IsErrorRedirected;
    private readonly Lock _gate = new();
    private ProgressLine? _line;

    /// <summary>Reports progress.</summary>
    /// <param name="znodes">How many znodes were read.</param>
    /// <param name="done">How much of the work is done.</param>
    /// <param name="whole">The amount of work; 0 if it is unknown.</param>
    public void Show(long znodes, long done, long whole)
    {
        if (!_isTerminal)
        {
            return;
        }

        lock (_gate)
        {
            _line ??= new ProgressLine(Cli.Terminal.OfProcess().RichError, "reading znodes");
            _line.Show(znodes, done, whole);
        }
    }

    /// <summary>Prints a line of its own.</summary>
    public void Say(string line)
    {
        Dispose();
        output.WriteLine("coord: " + line);
    }

    /// <summary>Removes the bar, until there is progress again.</summary>
    public void Dispose()
    {
        lock (_gate)
        {
            _line?.Dispose();
            _line = null;
        }
    }
}
