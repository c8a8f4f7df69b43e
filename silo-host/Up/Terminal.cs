namespace Orleans.Coord.SiloHost;

/// <summary>Prints without waiting. A silo must restart or end even if nobody reads its output.</summary>
internal static class Terminal
{
    private static readonly OutputQueue _queue =
        new(static lost => Console.WriteLine($"coord: {lost} lines were lost, because the output was blocked"));

    /// <summary>Prints a line to standard output.</summary>
    public static void Print(string line) => _queue.Add(() => Console.WriteLine(line));

    /// <summary>Prints a line to standard error.</summary>
    public static void PrintError(string line) => _queue.Add(() => Console.Error.WriteLine(line));

    /// <inheritdoc cref="OutputQueue.FlushAsync"/>
    public static Task FlushAsync() => _queue.FlushAsync();
}
