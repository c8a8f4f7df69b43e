using System.Text;

namespace Orleans.Coord.Cli;

/// <summary>The encoding of the process's standard streams.</summary>
internal static class ConsoleText
{
    /// <summary>
    /// Reads and writes UTF-8 wherever a stream is a file or a pipe, and on the console of Windows. By default .NET
    /// uses the locale's encoding or the console's code page, and writes a question mark for a character that it lacks.
    /// </summary>
    public static void UseUtf8()
    {
        var utf8 = new UTF8Encoding(encoderShouldEmitUTF8Identifier: false);
        if (OperatingSystem.IsWindows() && !Console.IsOutputRedirected && Console.OutputEncoding is var usual)
        {
            // The code page belongs to the window, and would outlive this process.
            Console.OutputEncoding = utf8;
            AppDomain.CurrentDomain.ProcessExit += (_, _) => Console.OutputEncoding = usual;
        }

        if (Console.IsOutputRedirected)
        {
            // Git's bash on Windows would take a carriage return for a part of a completed word.
            Console.SetOut(new StreamWriter(Console.OpenStandardOutput(), utf8) { AutoFlush = true, NewLine = "\n" });
        }

        if (Console.IsErrorRedirected)
        {
            Console.SetError(new StreamWriter(Console.OpenStandardError(), utf8) { AutoFlush = true });
        }

        if (Console.IsInputRedirected)
        {
            Console.SetIn(new StreamReader(Console.OpenStandardInput(), utf8));
        }
    }
}
