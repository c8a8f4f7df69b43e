using System.Runtime.InteropServices;

namespace Orleans.Coord.Migration.Import;

/// <summary>The operator's signal to finish the import: a line on the terminal, or SIGUSR1.</summary>
internal sealed class FinishSignal : IDisposable
{
    // SIGUSR1, which has different numbers.
    private static readonly int _number = OperatingSystem.IsMacOS() ? 30 : 10;

    private readonly ManualResetEventSlim _given = new();
    private readonly PosixSignalRegistration? _signal;

    /// <summary>Begins to listen.</summary>
    public FinishSignal()
    {
        if (!OperatingSystem.IsWindows())
        {
            _signal = PosixSignalRegistration.Create((PosixSignal)_number, context =>
            {
                context.Cancel = true;
                _given.Set();
            });
        }

        // Nothing waits for this thread, because reading from a terminal cannot be cancelled.
        new Thread(ReadLine) { IsBackground = true, Name = "finish" }.Start();
    }

    /// <summary>Whether the signal was given.</summary>
    public bool IsGiven => _given.IsSet;

    /// <summary>What the operator has to do.</summary>
    public static string HowTo => OperatingSystem.IsWindows()
        ? "press Enter to finish"
        : $"press Enter, or kill -USR1 {Environment.ProcessId}, to finish";

    /// <summary>Waits for the signal, up to a time limit.</summary>
    public void Wait(TimeSpan atMost) => _given.Wait(atMost);

    /// <summary>Waits for the signal again.</summary>
    public void Reset() => _given.Reset();

    /// <summary>Stops listening.</summary>
    public void Dispose() => _signal?.Dispose();

    private void ReadLine()
    {
        // Without a terminal there is no line, and only the signal counts.
        while (Console.In.ReadLine() is not null)
        {
            _given.Set();
        }
    }
}
